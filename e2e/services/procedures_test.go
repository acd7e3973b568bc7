package services

import (
	"crypto/rand"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rescind"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/sqltest"
)

// These tests follow the manual's procedures for keys, leaks and backups, with one follower of each kind attached.

// newFollowers returns one follower of each kind.
func (s *shop) newFollowers(parents ...*service) []*service {
	follow := s.following(parents...)
	return []*service{
		s.newService("orders", "followguard", slices.Concat(follow, []string{"RESCIND_NODE_NAME=orders"})...),
		s.newService("chat", "auto", slices.Clone(follow)...),
		s.newServer("sidecar", slices.Clone(follow)...),
	}
}

// restart gives the services further variables, one service at a time.
func restart(services []*service, variables ...string) {
	for _, v := range services {
		v.Stop()
		v.env = slices.Concat(v.env, variables)
		serve(v)
	}
}

// wantFollowing ends a token at login, and waits until each follower refuses it.
func wantFollowing(login *service, followers []*service) {
	honest := login.logIn()
	awaitPromise(honest, followers[:2]...) // "rescind serve" does not state its promise in an answer.
	u := login.logIn()
	login.end(u, "logout")
	check(u, followers[:2]...)
	awaitRefusal(u, followers...)
	check(honest, followers...)
}

func awaitRefusal(u user, services ...*service) {
	for _, v := range services {
		v.Await(v.name+" refuses the token", func() bool {
			return v.send("GET /v1/check", u.Raw).status == http.StatusUnauthorized
		})
	}
}

func TestChangeTheStoredClusterKey(t *testing.T) {
	eachDatabase(t, changeClusterKey)
}

func TestChangeTheGivenClusterKey(t *testing.T) {
	onlyLong(t)
	eachDatabase(t, func(s *shop) {
		s.env = []string{givenKey, "RESCIND_CLUSTER_NAME=shop"}
		changeClusterKey(s)
	})
}

func changeClusterKey(s *shop) {
	isStored := len(s.env) == 0
	logins := []*service{s.newLogin("login-1"), s.newLogin("login-2")}
	serve(logins...)
	followers := s.newFollowers(logins...)
	forgotten := s.newService("forgotten", "followguard", s.following(logins...)...)
	forgotten.env = append(forgotten.env, "RESCIND_NODE_NAME=forgotten")
	serve(append(followers, forgotten)...)
	honest, before := logins[0].logIn(), logins[0].logIn()
	logins[0].end(before, "logout")

	dir := filepath.Join(s.TempDir(), "keys")
	step := func(name string, flags ...string) (clusterKey, followerKey string) {
		s.run(slices.Concat([]string{"keys", "cluster", name, "--dir", dir}, flags)...)
		read := func(file string) string {
			content, err := os.ReadFile(filepath.Join(dir, file))
			launch.Must(s, err)
			return string(content)
		}
		return "RESCIND_CLUSTER_KEY=" + read("cluster.key"), "RESCIND_FOLLOW_KEY=" + read("follower.key")
	}

	clusterKey, _ := step("add", "--database", s.db.URL())
	restart(logins, clusterKey, "RESCIND_FOLLOW_WRITES=refuse")
	wantFollowing(logins[0], followers)

	clusterKey, followerKey := step("use")
	restart(followers[:1], followerKey) // The order is free.
	restart(logins, clusterKey)
	restart(followers[1:], followerKey)
	wantFollowing(logins[1], followers)
	warnings := func(follower string) []string {
		parts := []string{"still has the old key", "follower=" + follower}
		return slices.Concat(logins[0].Logged(parts...), logins[1].Logged(parts...))
	}
	forgotten.Await("a member names the follower with the old key", func() bool { return len(warnings("forgotten")) > 0 })
	if wrong := warnings("orders"); len(wrong) > 0 {
		s.Errorf("a member warns of a follower with the new key: %s", wrong)
	}

	clusterKey, _ = step("retire")
	restart(logins, clusterKey)
	if isStored {
		_, err := s.db.Admin("DELETE FROM rescind_keys WHERE cluster = 'rescind'")
		launch.Must(s, err)
	}
	for _, login := range logins {
		login.awaitLog("the cluster key has been changed")
		wantFollowing(login, followers)
	}
	forgotten.awaitLog("does not have this cluster's key")
	check(before, followers...)
	check(logins[0].refresh(honest), followers...)

	s.env = append(s.env, clusterKey)
	printed := s.run("keys", "follower", "--database", s.db.URL())
	if !strings.Contains(followerKey, strings.TrimSpace(printed)) {
		s.Error("'rescind keys follower' prints another key than follower.key holds")
	}
}

// replaceSecret returns the variable with a new signing secret, and rewrites the secret's file of the sidecar.
func (s *shop) replaceSecret(sidecar *service) (variable string) {
	s.secret = rand.Text() + rand.Text()
	sidecar.args[len(sidecar.args)-1] = s.newServer("").args[len(sidecar.args)-1]
	return "SECRET=" + s.secret
}

func TestSigningSecretHasLeaked(t *testing.T) {
	onlyLong(t)
	eachDatabase(t, func(s *shop) {
		login := s.newLogin("login")
		serve(login)
		followers := s.newFollowers(login)
		serve(followers...)
		old := login.logIn()

		secret := s.replaceSecret(followers[2])
		restart(append(followers, login), secret)
		awaitRefusal(old, append(followers, login)...)

		stolen := login.logIn()
		s.run("revoke", "--scope", "iss", "--database", s.db.URL())
		awaitRefusal(stolen, append(followers, login)...)
		wantFollowing(login, followers)
	})
}

func TestClusterKeyIsLost(t *testing.T) {
	onlyLong(t)
	eachDatabase(t, func(s *shop) {
		s.env = []string{givenKey}
		login := s.newLogin("login")
		serve(login)
		followers := s.newFollowers(login)
		serve(followers...)
		old := login.logIn()

		s.env = []string{"RESCIND_CLUSTER_NAME=shop-2"}
		secret := s.replaceSecret(followers[2])
		restart([]*service{login}, secret, s.env[0], "RESCIND_CLUSTER_KEY=")
		followers[0].awaitLog("does not have this cluster's key")

		restart(followers, secret, "RESCIND_FOLLOW_KEY="+s.run("keys", "follower", "--database", s.db.URL()))
		awaitRefusal(old, append(followers, login)...)
		wantFollowing(login, followers)
	})
}

// The database is lost, and a follower has the last copy of the list.
func TestMoveFollowersToAnotherCluster(t *testing.T) {
	onlyLong(t)
	eachDatabase(t, func(s *shop) {
		s.env = []string{givenKey}
		token := s.write("admin.token", rand.Text())
		login := s.newLogin("old")
		serve(login)
		followers := s.newFollowers(login)
		sidecar := followers[2]
		sidecar.env = append(sidecar.env, "RESCIND_ADMIN_TOKEN_FILE="+token)
		serve(followers...)
		banned := login.logIn()
		login.end(banned, "ban")
		awaitRefusal(banned, followers...)
		login.Stop()

		file := filepath.Join(s.TempDir(), "list.rescind")
		s.run("backup", file, "--addr", sidecar.addr, "--admin-token-file", token)

		s.db = sqltest.New(s.T, s.kind)
		admin := launch.FreeAddr(s)
		rebuilt := s.newLogin("new", "RESCIND_ADMIN_ADDR="+admin, "RESCIND_ADMIN_TOKEN_FILE="+token)
		serve(rebuilt)
		follow := s.following(rebuilt)
		restart(followers[:1], follow...) // This follower must get the records of a restore while it is attached.
		s.run("restore", file, "--addr", admin, "--admin-token-file", token)
		restart(followers[1:], follow...)

		awaitRefusal(banned, append(followers, rebuilt)...)
		wantFollowing(rebuilt, followers)
	})
}

// Each kind of follower takes logouts as a gateway, while the login service has the longest lifetime that it accepts.
func TestGatewaysMayOnlyLogOut(t *testing.T) {
	eachDatabase(t, func(s *shop) {
		login := s.newLogin("login", "RESCIND_FOLLOW_WRITES=logouts")
		login.args = append(login.args, "-lifetime", rescind.MaxLifetimeLimit.String())
		serve(login)
		followers := s.newFollowers(login)
		guards, sidecar := followers[:2], followers[2]
		token := s.write("admin.token", rand.Text())
		sidecar.env = append(sidecar.env, "RESCIND_ADMIN_TOKEN_FILE="+token)
		if *released != "" {
			old := s.newService("old", "auto", s.following(login)...)
			old.program = *released
			guards = []*service{followers[0], followers[1], old}
			followers = append(followers, old)
		}
		serve(followers...)
		all := append([]*service{login}, followers...)
		honest, banned := login.logIn(), login.logIn()
		login.end(banned, "ban")

		for _, gateway := range guards {
			for _, action := range []string{"logout", "everywhere"} {
				u := login.logIn()
				gateway.end(u, action)
				awaitRefusal(u, all...)
			}
			for _, route := range []string{"POST /ban/" + honest.name, "POST /reinstate/" + banned.name} {
				if got := gateway.send(route, ""); !strings.Contains(got.body, "follow.writes") {
					s.Errorf("%s answers %s with %v", gateway.name, route, got)
				}
			}
		}

		u := login.logIn()
		if got := sidecar.send("DELETE /v1/session", u.Raw); got.status != http.StatusOK {
			s.Errorf("the sidecar answers a logout with %v", got)
		}
		awaitRefusal(u, all...)

		revoke := s.command("revoke", "--scope", "iss", "--addr", sidecar.addr, "--admin-token-file", token)
		if got := launch.Try(s, revoke); got.Code == 0 || !strings.Contains(got.Stderr, "follow.writes") {
			s.Errorf("the sidecar answers the revocation of the issuer with %+v", got)
		}
		check(honest, all...)
	})
}
