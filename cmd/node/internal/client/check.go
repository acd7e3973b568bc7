package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"rescind/internal/userfile"
)

// checkCommand asks a node about the token on standard input or in a file, never
// in an argument, which other users of the machine could read.
func checkCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check [FILE]",
		Short: "Ask a node whether a token is accepted",
		Args:  cobra.MaximumNArgs(1),
		Long: `Reads a token from FILE or standard input and asks a node whether it accepts the token.
With --explain, the command also prints each verification step and each revocation scope that was looked up.

Exit code: 0 valid, 1 revoked or invalid, 2 usage, 3 unreachable, 4 stale or not ready.`}
	fs := flagsOf(cmd)
	explain := fs.Bool("explain", false,
		"print the reason for the result; requires admin credentials, and uses RESCIND_ADMIN_ADDR if that is set")
	flags := addClientFlags(fs)
	cmd.RunE = action(func(ctx context.Context, e env) error {
		raw, err := readToken(e, operand(e))
		if err != nil {
			return err
		}
		if *explain && !fs.Changed("addr") {
			*flags.addr = localAddr(adminAddr)
		}
		c, err := flags.client()
		if err != nil {
			return err
		}
		if *explain {
			return c.explain(ctx, e, raw)
		}
		return c.check(ctx, e, raw)
	})
	return cmd
}

// operand returns the only operand, or "".
func operand(e env) string {
	if len(e.args) == 0 {
		return ""
	}
	return e.args[0]
}

// check prints whether the node accepts a token. The exit code is that of the verdict.
func (c *client) check(ctx context.Context, e env, raw string) error {
	damage := userfile.Damage(raw)
	if strings.ContainsFunc(raw, unicode.IsControl) { // No header can carry it.
		return usage("the token was not checked: %v", cmp.Or(damage, errors.New("the input has control characters")))
	}
	status, header, answer, err := c.exchange(ctx, http.MethodGet, "/v1/check", raw, nil)
	switch {
	case err != nil:
		return err
	case status == http.StatusUnauthorized && damage != nil: // The whole token may well be valid.
		return usage("the token was not checked: %v", damage)
	case status == http.StatusOK && len(header["X-Auth-Subject"]) == 0:
		return &exitError{
			exitUnreachable, errors.New("the server is not a Rescind node: it answered 200 without an X-Auth-Subject " +
				"header; check --addr"),
		}
	}
	code, word := exitRefused, "refused"
	switch {
	case status == http.StatusOK:
		code, word = exitOK, "valid"
	case status == http.StatusServiceUnavailable:
		code, word = exitStale, "unknown"
	case status != http.StatusUnauthorized:
		return problemOf(status, answer)
	}
	c.print(e.stdout, map[string]any{"verdict": word, "status": status}, word)
	if code == exitOK {
		return nil
	}
	return &exitError{code, problemOf(status, answer)}
}

// maxInput bounds a token or a secret in a file or on standard input, in bytes.
const maxInput = 64 << 10

// readToken returns the token in file or on standard input, without what saving or pasting has added.
func readToken(e env, file string) (string, error) {
	text, err := readInput(e, file)
	if err != nil {
		return "", err
	}
	token := userfile.Token(text)
	if token == "" {
		return "", errNoInput
	}
	return token, nil
}

var errNoInput = usage("there is no token in the input")

// readInput returns the text of file, or of standard input if file is empty or "-".
func readInput(e env, file string) (string, error) {
	var content []byte
	var err error
	if file == "" || file == "-" {
		content, err = userfile.ReadAll(e.stdin, maxInput)
	} else {
		content, err = userfile.Read(file, maxInput)
	}
	if err != nil && strings.Contains(file, "eyJ") {
		return "", usage("the argument looks like a token, not a file; put the token in a file or on standard " +
			"input, where other users of this machine cannot see it")
	}
	if err == nil {
		content, err = userfile.Text(content)
	}
	if err != nil {
		return "", usage("read the token: %v", err)
	}
	return string(content), nil
}

func healthcheckCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "healthcheck", Short: "Exit with 0 if the node is ready", Args: cobra.NoArgs}
	fresh := flagsOf(cmd).Bool("fresh", false, "also fail while the node's staleness exceeds checks.max-staleness")
	flags := addClientFlags(flagsOf(cmd))
	cmd.RunE = action(func(ctx context.Context, _ env) error {
		c, err := flags.client()
		if err != nil {
			return err
		}
		if *fresh {
			return c.healthcheck(ctx, "/readyz/fresh")
		}
		return c.healthcheck(ctx, "/readyz")
	})
	return cmd
}

// healthcheck returns an error unless the readiness probe at path succeeds.
func (c *client) healthcheck(ctx context.Context, path string) error {
	// It sends nothing that is secret, and the certificate is for the name by
	// which others know this node.
	if t, ok := c.http.Transport.(*http.Transport); ok {
		t.TLSClientConfig.InsecureSkipVerify = true // #nosec G402 -- see above
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	status, answer, err := c.do(ctx, http.MethodGet, path, "", nil)
	if err == nil && status != http.StatusOK {
		err = &exitError{exitRefused, fmt.Errorf("not ready: %s", legible(string(bytes.TrimSpace(answer))))}
	}
	return err
}
