package sqlstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/cmd/node/internal/client"
	"rescind/cmd/node/internal/server"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/guard/sqlguard"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/internal/wiring/config"
	"rescind/token"
)

// configured returns a program that uses sqlguard, with these settings of its issuer.
func configured(issuer token.TrustedIssuer) program {
	return program{open: func(ctx context.Context, cfg guard.Config) (*guard.Guard, error) {
		cfg.Issuer = issuer
		return sqlguard.Open(ctx, cfg)
	}}
}

// served is 'rescind serve' with the issuer of a default guard.
type served struct {
	url   string
	log   *logbook
	admin operator // This operator uses the admin port.
}

func startServer(t *testing.T, d *sqltest.Database) served {
	dir := t.TempDir()
	fixtures.ReplaceFile(t, dir+"/secret", string(secret))
	fixtures.ReplaceFile(t, dir+"/admin", strings.Repeat("admin-token-", 4))
	fixtures.ReplaceFile(t, dir+"/issuers.yaml", "- {issuer: "+guard.DefaultIssuer+", allow-no-iss: true, "+
		"algorithms: [HS256], hs256-secret-file: "+dir+"/secret}\n")
	loader := config.Loader{Args: []string{
		"--store.url", d.URL(), "--tokens.issuers", dir + "/issuers.yaml", "--tokens.max-lifetime=1h",
		"--admin.token-file", dir + "/admin", "--http.addr=127.0.0.1:0", "--gossip.bind=127.0.0.1:0",
		"--shutdown.delay=0s",
	}}
	log := new(logbook)
	s := must(server.Start(t.Context(), log, server.Options{Load: loader.Load}))(t)
	done := make(chan error)
	go func() { done <- s.Run(t.Context(), nil) }()
	t.Cleanup(func() { <-done })
	<-s.Node().Ready()
	url := "http://" + s.Addr().String()
	flags := []string{"--addr", url, "--admin-token-file", dir + "/admin"}
	return served{url: url, log: log, admin: operator{flags: flags}}
}

func (s served) status(t *testing.T, raw string) int {
	request := must(http.NewRequest(http.MethodGet, s.url+"/v1/check", nil))(t)
	request.Header.Set("Authorization", "Bearer "+raw)
	answer := must(http.DefaultClient.Do(request))(t)
	defer answer.Body.Close()
	return answer.StatusCode
}

func TestCommandsReachEveryKindOfReplica(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		apps := []app{gossiping.start(t, d), light.start(t, d)}
		s := startServer(t, d)
		o := operatorOf(d.URL())
		wantEnded := func(raw string) {
			t.Helper()
			if status := s.status(t, raw); status != http.StatusUnauthorized && !s.log.reportsOverload() {
				t.Errorf("the server answers %d", status)
			}
			for _, a := range apps {
				a.wantEnded(t, raw)
			}
		}
		wantPassing := func(raw string) {
			t.Helper()
			for _, a := range apps {
				a.wantPassing(t, raw)
			}
		}

		const user = "../ann/suspend" // The user is a part of the request's path.
		laptop := sign(t, jwt.MapClaims{"sub": user, "sid": "laptop"})
		phone := sign(t, jwt.MapClaims{"sub": user, "sid": "phone"})
		bystander := tokenFor(t, "bob")
		o.succeeds(t, "revoke --scope sid --id laptop")
		wantEnded(laptop)
		wantPassing(phone)

		o.succeeds(t, "revoke --scope sub --id "+user)
		next := tokenFor(t, user)
		wantEnded(phone)
		wantPassing(next)

		o.succeeds(t, "suspend "+user)
		banned := tokenFor(t, user)
		wantEnded(next)
		wantEnded(banned)

		o.succeeds(t, "reinstate "+user)
		wantPassing(tokenFor(t, user))
		wantEnded(banned)
		wantPassing(bystander)

		o.succeeds(t, "revoke --scope iss --id app")
		wantEnded(bystander)
	})
}

// varying matches the parts of an output that differ between two runs: numbers, digests and versions.
var varying = regexp.MustCompile(`(?m)"(digest|version)":"[^"]*"|^version.*|[0-9a-f:-]{20,}|[\d.]+`)

// confirmation matches the line in which the two differ: only a command with the database knows that every replica
// enforces the change. The length of that line's label decides the padding of the others.
var (
	confirmation = regexp.MustCompile(`(?m)^(enforced|acknowledged) by .*`)
	padding      = regexp.MustCompile(` {2,}`)
)

func TestCommandsAnswerAsAnAdminPortDoes(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		s := startServer(t, d)
		s.status(t, sign(t, jwt.MapClaims{"sub": "ann", "sid": "1"})) // A server that has seen no token warns of that.
		for _, line := range []string{
			"suspend %s --until 3d",
			"reinstate %s",
			"reinstate never-%s",
			"revoke --scope sub --id %s --json",
			"revoke --scope sid --id %s --expires-in 10m",
			"revoke --scope sid --id %s --expires-in 3d",
			"suspend %s --until 2020-01-01T00:00:00Z",
			"suspend %s --iss=",
		} {
			outcome := func(o operator, user string) string {
				c := o.start(t, fmt.Sprintf(line, user))
				code := c.wait(t)
				output := varying.ReplaceAllString(c.stdout.String()+c.stderr.String(), "_")
				output = confirmation.ReplaceAllString(output, "confirmed")
				return fmt.Sprintln(code, padding.ReplaceAllString(output, "  "))
			}
			if got, want := outcome(operatorOf(d.URL()), "ann"), outcome(s.admin, "bob"); got != want {
				t.Errorf("%s gives\n%s\nand at the admin port\n%s", line, got, want)
			}
		}
	})
}

func recordsOf(t *testing.T, d *sqltest.Database) int {
	return must(open(t, d).Backup(t.Context(), io.Discard))(t)
}

// The command and the guard each get a copy of one list, and must store the same records in it.
func TestCommandsStoreWhatAGuardStores(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		variable := "RESCIND_CLUSTER_KEY=" + strings.Repeat("07", 32)
		p := configured(token.TrustedIssuer{
			Issuer: "https://shop.example", IssuerAliases: []string{"shop", "https://old.example/*"},
			AuthTime: true, SubjectClaim: "uid", SessionClaim: "device",
		}).with(variable)
		first := p.start(t, d)
		first.wantPassing(t, sign(t, jwt.MapClaims{"iss": "shop", "uid": "joe"})) // Both copies get the statement.
		first.Close()
		copied := sqltest.New(t, d.Server.Kind)
		admin(t, copied, must(d.Dump())(t))

		loggedIn := time.Now().Unix()
		o := operatorOf(d.URL(), variable)
		o.succeeds(t, "revoke --scope sub --id ann --iss shop")
		o.succeeds(t, "revoke --scope sid --id laptop --iss https://old.example/eu")
		o.succeeds(t, "suspend bob")
		o.succeeds(t, "suspend eve --iss https://shop.example")
		o.succeeds(t, "reinstate eve --iss shop")

		g := p.start(t, copied)
		repeatUntilStored(t, g.LogoutUser, "ann")
		repeatUntilStored(t, g.LogoutSession, "laptop")
		repeatUntilStored(t, g.Suspend, "bob")
		repeatUntilStored(t, g.Suspend, "eve")
		repeatUntilStored(t, g.Reinstate, "eve")
		g.Close()

		if got, want := recordsOf(t, d), recordsOf(t, copied); got != want || got == 0 {
			t.Errorf("the commands leave %d records, and the guard %d", got, want)
		}
		a := p.start(t, d)
		a.wantRefused(t,
			sign(t, jwt.MapClaims{"iss": "shop", "uid": "ann", "auth_time": loggedIn}),
			sign(t, jwt.MapClaims{"iss": "https://shop.example", "uid": "joe", "device": "laptop"}),
			sign(t, jwt.MapClaims{"iss": "https://old.example/us", "uid": "bob"}))
		a.wantPassing(t, sign(t, jwt.MapClaims{"iss": "shop", "uid": "eve"}))
	})
}

func TestCommandsEndSessions(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		a := light.start(t, d)
		s := must(sessions.New(t.Context(), a.Guard, sessions.Config{}))(t)
		o := operatorOf(d.URL())
		for _, line := range []string{"revoke --scope sid --id SESSION", "revoke --scope sub --id ann", "suspend ann"} {
			tokens := must(s.Login(t.Context(), "ann", sessions.Options{}))(t)
			o.succeeds(t, strings.Replace(line, "--id SESSION", "--id="+tokens.SessionID, 1))
			a.wantEnded(t, tokens.AccessToken)
			if _, err := s.Refresh(t.Context(), tokens.RefreshToken); token.Status(err) != http.StatusUnauthorized {
				t.Errorf("after %s, a refresh returns %v", line, err)
			}
			if live := must(s.List(t.Context(), "ann"))(t); len(live) > 0 {
				t.Errorf("after %s, the user has the sessions %v", line, live)
			}
		}
		if _, err := s.Login(t.Context(), "ann", sessions.Options{}); err == nil {
			t.Error("a suspended user logs in")
		}
		o.succeeds(t, "reinstate ann")
		a.wantPassing(t, must(s.Login(t.Context(), "ann", sessions.Options{}))(t).AccessToken)
	})
}

func TestCommandAllowsForAFastClock(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		const lead = 3 * time.Second
		variable := "RESCIND_CLUSTER_KEY=" + strings.Repeat("07", 32)
		a := light.with(variable).start(t, d)
		fast := open(t, d, func(c *cluster.Config) { c.Now = func() time.Time { return time.Now().Add(lead) } })
		fixtures.Eventually(t, "the lead is registered", func() bool {
			return nodeapi.Adapt(a.Node()).ClocksAhead() > lead*5/6
		})

		issued := rescind.MillisOf(time.Now().Add(lead * 2 / 3))
		minted := rescind.Token{Issuer: guard.DefaultIssuer, Subject: "ann", IssuedAt: issued}
		operatorOf(d.URL(), variable).succeeds(t, "revoke --scope sub --id ann")
		fixtures.Eventually(t, "the fast replica refuses its token", func() bool {
			return fast.Check(minted) == rescind.Revoked
		})
	})
}

func TestCommandWorksOnAFullList(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		a := light.with("RESCIND_REVOCATIONS_MAX=2").start(t, d)
		sid := 0
		fixtures.Eventually(t, "a full list", func() bool {
			sid++
			return errors.Is(a.LogoutSession(t.Context(), fmt.Sprint(sid)), rescind.ErrFull)
		})
		raw := tokenFor(t, "ann")
		operatorOf(d.URL(), "RESCIND_REVOCATIONS_MAX=2").succeeds(t, "revoke --scope sub --id ann")
		a.wantEnded(t, raw)
	})
}

// A script with a short lifetime has recorded its settings last.
func TestCommandKeepsALogoutForTheLongestLifetime(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		program{open: sqlguard.Open, lifetime: 1000 * time.Hour}.start(t, d).Close()
		light.start(t, d).Close()
		tokenExpires := time.Now().Add(999 * time.Hour)
		c := operatorOf(d.URL()).succeeds(t, "revoke --scope sid --id laptop")
		until := regexp.MustCompile(`until +(\S+)`).FindStringSubmatch(c.stdout.String())[1]
		if must(time.Parse(time.RFC3339, until))(t).Before(tokenExpires) {
			t.Errorf("the logout lasts only until %s", until)
		}
	})
}

func TestCommandsOnlyAppendToTheLog(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		shop := light.with("RESCIND_CLUSTER_NAME=shop")
		shop.start(t, d).Close()
		admin(t, d, "DROP TABLE rescind_claims") // A replica would create it again.
		before := contents(t, d)
		lastRow := admin(t, d, "SELECT max(seq) FROM rescind_log")

		file := t.TempDir() + "/url"
		fixtures.ReplaceFile(t, file, "\ufeff\""+d.URL()+"\" \r\n\r\n")
		o := operator{flags: []string{"--database-file", file}, variables: shop.variables}
		c := o.succeeds(t, "suspend ann --reason chargeback")
		if audit := c.stderr.String(); !strings.Contains(audit, "reason=chargeback") || strings.Contains(audit, "=ann") {
			t.Errorf("the audit log is %q", audit)
		}
		output := c.stderr.String() + c.stdout.String()
		for words, want := range map[string]bool{"no replica logs": true, "every replica": true, "acknowledged": false} {
			if strings.Contains(output, words) != want {
				t.Errorf("the output has %q: %t, want %t:\n%s", words, !want, want, output)
			}
		}

		rows := admin(t, d, "SELECT count(*) FROM rescind_log")
		interrupted := o.start(t, "revoke --scope sub --id bob")
		fixtures.Eventually(t, "the command has joined", func() bool {
			return admin(t, d, "SELECT count(*) FROM rescind_log") != rows
		})
		_ = interrupted.Process.Signal(os.Interrupt) // The command may have ended.
		hasStopped := interrupted.wait(t) == client.ExitRefused
		if hasStopped != strings.Contains(interrupted.stderr.String(), "interrupted; nothing has changed") {
			t.Errorf("the interrupted command ends with %v: %s", interrupted.ProcessState, &interrupted.stderr)
		}

		admin(t, d, "DELETE FROM rescind_log WHERE seq > "+lastRow)
		if after := contents(t, d); !slices.Equal(before, after) {
			t.Errorf("the database has changed from\n%s\nto\n%s", before, after)
		}
	})
}

func TestOneCallGivesLogoutOnThreeReplicas(t *testing.T) {
	if !isInOwnNamespace(t) {
		return
	}
	for name, p := range map[string]program{"auto": {}, "sqlguard": light} {
		t.Run(name, func(t *testing.T) {
			eachServer(t, func(t *testing.T, d *sqltest.Database) {
				apps := []app{p.start(t, d), p.start(t, d), p.start(t, d)}
				for user, logOut := range map[string]func(user, raw string){
					"by a request": func(_, raw string) { apps[0].logOut(t, raw) },
					"by a script": func(user, _ string) {
						script := light.start(t, d)
						repeatUntilStored(t, script.LogoutUser, user)
						script.Close()
					},
					"by-the-command": func(user, _ string) {
						operatorOf(d.URL()).succeeds(t, "revoke --scope sub --id "+user)
					},
				} {
					raw := tokenFor(t, user)
					for _, a := range apps {
						a.wantPassing(t, raw)
					}
					logOut(user, raw)
					for _, a := range apps {
						a.wantEnded(t, raw)
					}
				}
			})
		})
	}
}
