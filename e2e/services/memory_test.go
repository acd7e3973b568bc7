package services

import (
	"regexp"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
)

const givenKey = "RESCIND_CLUSTER_KEY=VDRuRTh1WTJvSTZwQTFzRDVmRzloSjNrTDd6WDBjVmI="

// wrongGuess is a login service and a member in memory that share seeds. The member has started first.
type wrongGuess struct {
	login, member *service
	honest        user
	advice        string // The login service has logged this line.
}

func guessWrong(s *shop) wrongGuess {
	s.env = []string{givenKey}
	login := s.newLogin("login")
	serve(login)
	honest := login.logIn()
	login.Stop()

	seed := launch.FreeAddr(s)
	member := s.newService("member", "auto", givenKey, "RESCIND_GOSSIP_BIND="+seed, "RESCIND_GOSSIP_JOIN="+seed)
	member.args = append(member.args, "-lifetime", "1h")
	serve(member)

	login.env = append(login.env, "RESCIND_GOSSIP_JOIN="+seed)
	login.start()
	advice := login.awaitLog("make them followers", "rescind revoke")
	if login.isReady() {
		s.Fatal("the login service is ready")
	}
	return wrongGuess{login: login, member: member, honest: honest, advice: advice}
}

func TestServiceInMemoryEndsNoSession(t *testing.T) {
	eachDatabase(t, func(s *shop) {
		g := guessWrong(s)
		g.member.Stop()
		awaitReady(g.login)

		orders := s.newService("orders", "followguard", s.following(g.login)...)
		serve(orders)
		check(g.honest, g.login, orders)
		check(g.login.refresh(g.honest), g.login, orders)
	})
}

func TestAdvisedCommandEndsTheOlderTokens(t *testing.T) {
	onlyLong(t)
	eachDatabase(t, func(s *shop) {
		g := guessWrong(s)
		command := regexp.MustCompile(`'rescind (.*)'`).FindStringSubmatch(g.advice)[1]
		g.honest.Begin()
		s.run(strings.Fields(strings.Replace(command, "URL", s.db.URL(), 1))...)
		g.honest.Confirm()

		awaitReady(g.login)
		check(g.honest, g.login, g.member)
		g.login.playAll(g.member)
	})
}
