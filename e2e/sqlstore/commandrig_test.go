package sqlstore

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/spf13/cobra"

	"rescind/cmd/node/internal/client"
	"rescind/internal/testing/cleanenv"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

// commandVariable makes the test binary run a command. Each command is a process, so that it has its own variables.
const commandVariable = "TEST_RUN_COMMAND"

func runAsCommand() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	root := &cobra.Command{Use: "rescind"}
	root.AddCommand(client.RevokeCommand(), client.SuspendCommand(), client.ReinstateCommand(), client.CheckCommand())
	return client.Execute(ctx, root, os.Args[1:]...)
}

// operator runs commands.
type operator struct {
	flags     []string // These flags follow each command's own.
	variables []string
}

func operatorOf(url string, variables ...string) operator {
	return operator{flags: []string{"--database", url, "--timeout=1m"}, variables: variables}
}

// command is one run of a command.
type command struct {
	*exec.Cmd
	stdout, stderr bytes.Buffer
}

// start starts the command in line, whose arguments contain no spaces.
func (o operator) start(t *testing.T, line string) *command {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), fixtures.Patience)
	t.Cleanup(cancel)
	c := &command{Cmd: exec.CommandContext(ctx, os.Args[0], append(strings.Fields(line), o.flags...)...)}
	c.Env = append([]string{commandVariable + "=1", cleanenv.Keep}, o.variables...)
	c.Stdout = &c.stdout
	c.Stderr = &c.stderr
	return must(c, c.Start())(t)
}

// wait returns the exit code.
func (c *command) wait(t *testing.T) int {
	t.Helper()
	_ = c.Wait() // The exit code says the same.
	if strings.Contains(c.stdout.String()+c.stderr.String(), sqltest.Password) {
		t.Errorf("%s shows the password: %s", c.Args[1], &c.stderr)
	}
	return c.ProcessState.ExitCode()
}

// succeeds runs a command that must exit with 0.
func (o operator) succeeds(t *testing.T, line string) *command {
	t.Helper()
	c := o.start(t, line)
	if code := c.wait(t); code != client.ExitOK {
		t.Fatalf("%s exits with %d: %s", line, code, &c.stderr)
	}
	return c
}

// fails runs a command that must exit with this code, and name the cause.
func (o operator) fails(t *testing.T, line string, code int, cause string) {
	t.Helper()
	c := o.start(t, line)
	if got := c.wait(t); got != code || !strings.Contains(c.stderr.String(), cause) || c.stdout.Len() > 0 {
		t.Errorf("%s exits with %d, want %d and %q: %s%s", line, got, code, cause, &c.stdout, &c.stderr)
	}
}

// sign returns a token that is issued now, unless the claims say otherwise.
func sign(t *testing.T, claims jwt.MapClaims) string {
	if claims["iat"] == nil {
		claims["iat"] = time.Now().Unix()
	}
	claims["exp"] = time.Now().Add(30 * time.Minute).Unix()
	return must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret))(t)
}

func tokenFor(t *testing.T, user string) string { return sign(t, jwt.MapClaims{"sub": user}) }

// repeatUntilStored calls a method of a guard. A busy machine can delay a statement for seconds.
func repeatUntilStored(t *testing.T, method func(context.Context, string) error, id string) {
	t.Helper()
	fixtures.Eventually(t, "the guard has stored the record", func() bool { return method(t.Context(), id) == nil })
}

// reportsOverload reports whether the machine was too busy for the guarantee about the next check.
func (l *logbook) reportsOverload() bool { return strings.Contains(l.String(), "checks do not wait") }

// wantEnded expects that the next check refuses a token.
func (a app) wantEnded(t *testing.T, raw string) {
	t.Helper()
	if !a.refuses(t, raw) && !a.log.reportsOverload() {
		t.Error("a token passes after the command has succeeded")
	}
	fixtures.Eventually(t, "the token is refused", func() bool { return a.refuses(t, raw) })
}

func (a app) wantPassing(t *testing.T, raw string) {
	t.Helper()
	if _, err := a.Check(t.Context(), raw); err != nil && !a.log.reportsOverload() {
		t.Errorf("a token is refused: %v", err)
	}
}

// contents returns a dump of the database, without the lines that differ between two dumps.
func contents(t *testing.T, d *sqltest.Database) (lines []string) {
	t.Helper()
	for line := range strings.Lines(must(d.Dump())(t)) {
		if !strings.HasPrefix(line, "--") && !strings.Contains(line, "restrict ") {
			lines = append(lines, line)
		}
	}
	return lines
}
