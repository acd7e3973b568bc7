package services

import (
	"flag"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

var older = flag.String("services.older", "",
	"a directory with one folder for each release; a folder has that release's programs rescind and service")

// TestScriptsBesideOlderReleases upgrades a login service, and rolls it back. At each stage, the scripts and commands
// of both releases ban users, and a standby of each release passes the rows on to a follower of the other.
func TestScriptsBesideOlderReleases(t *testing.T) {
	if *older == "" {
		t.Skip("the test needs -services.older")
	}
	folders, _ := filepath.Glob(filepath.Join(*older, "*"))
	if len(folders) == 0 {
		t.Fatalf("%s has no releases", *older)
	}
	for _, folder := range folders {
		old := release{service: filepath.Join(folder, "service"), rescind: filepath.Join(folder, "rescind")}
		t.Run(filepath.Base(folder), func(t *testing.T) {
			eachDatabase(t, func(s *shop) { s.upgradeAndRollBack(old) })
		})
	}
}

// release has the paths of one release's programs.
type release struct{ service, rescind string }

const namedIssuer = "ISSUER=shop"

func (s *shop) upgradeAndRollBack(old release) {
	login := s.newLogin("login", namedIssuer)
	current := release{service: login.program, rescind: launch.Rescind(s)}
	replica := s.newLogin("old replica", namedIssuer)
	replica.program = old.service
	serve(replica)
	followers := []*service{s.followStandby(old, current), s.followStandby(current, old)}

	var banned []user
	for _, stage := range []release{old, current, old} {
		login.program = stage.service
		serve(login)
		orders := s.newService("orders", "auto", s.following(login)...)
		serve(orders)
		if stage == current {
			fixtures.Eventually(s, "the row is a parent's", func() bool {
				claims, _ := s.db.Admin("SELECT claims FROM rescind_settings") // An error has no rows.
				return strings.Contains(claims, `"parent"`)
			})
		}

		all := append([]*service{login, replica, orders}, followers...)
		for _, ban := range []func(user string) *exec.Cmd{
			s.banByCommand(old),
			s.banByCommand(current),
			s.script(current, "ban"),
			s.script(old, "ban", namedIssuer),
		} {
			u := login.logIn()
			awaitStatus(u, http.StatusOK, all)
			launch.Run(s, ban(u.name))
			banned = append(banned, u)
		}

		lifted := banned[len(banned)-1].name
		launch.Run(s, s.script(current, "reinstate")(lifted))
		awaitStatus(replica.takeTokens(lifted, "POST /login/"+lifted), http.StatusOK, all)
		for _, u := range banned {
			awaitStatus(u, http.StatusUnauthorized, all)
		}
		orders.Stop()
		login.Stop()
	}
}

// followStandby starts a standby, and returns a follower of it that has only the secret.
func (s *shop) followStandby(ofStandby, ofFollower release) *service {
	standby := &service{shop: s, name: "standby", program: ofStandby.rescind}
	standby.addr = launch.FreeAddr(s)
	standby.feed = launch.FreeAddr(s)
	standby.args = []string{"serve", "--http.addr", standby.addr, "--tokens.max-lifetime", "1h"}
	standby.env = []string{
		"RESCIND_STORE_URL=" + s.db.URL(), "RESCIND_FOLLOW_LISTEN=" + standby.feed, "RESCIND_GOSSIP_BIND=127.0.0.1:0",
	}
	serve(standby)

	follower := s.newService("follower of a standby", "auto", s.following(standby)...)
	follower.program = ofFollower.service
	serve(follower)
	return follower
}

func (s *shop) script(of release, action string, env ...string) func(user string) *exec.Cmd {
	script := s.newWithDatabase("script", "sqlguard")
	script.program = of.service
	script.env = append(script.env, env...)
	return func(user string) *exec.Cmd { return script.command(action, user) }
}

func (s *shop) banByCommand(of release) func(user string) *exec.Cmd {
	return func(user string) *exec.Cmd {
		cmd := s.command("suspend", "--database="+s.db.URL(), user)
		cmd.Path = of.rescind
		return cmd
	}
}

func awaitStatus(u user, status int, services []*service) {
	for _, v := range services {
		v.Await(v.name+" answers "+http.StatusText(status), func() bool {
			return v.send("GET /v1/check", u.Raw).status == status
		})
	}
}
