package main

import (
	"net/http"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
)

// A follower without a lifetime of its own takes the member's, and refuses that member once it is rebuilt empty.
func TestFollowerKnowsItsCluster(t *testing.T) {
	t.Parallel()
	s := newFollowerSite(t)
	member := s.serveMember("blue", "--tokens.max-lifetime", "24h")
	s.serve(s.follower, s.following()...)
	session := s.login(s.follower)
	if status, body := request(t, http.MethodDelete, "http://"+s.follower+"/v1/sessions", session.Access); status != 200 {
		t.Fatalf("a logout at the follower: %d %s", status, body)
	}
	s.awaitStatus(http.StatusUnauthorized, s.member, "/v1/check", session.Access)
	reasons := func() string {
		_, body := request(t, http.MethodGet, "http://"+s.follower+"/readyz", "")
		return body
	}
	if said := reasons(); strings.Contains(said, "lifetime") {
		t.Errorf("the default lifetime counts as a conflict: %s", said)
	}

	member.kill()
	s.serveMember("green")
	fixtures.Eventually(t, "the follower reports the last copy", func() bool {
		return strings.Contains(reasons(), "rescind backup")
	})
	if _, view := request(t, http.MethodGet, "http://"+s.follower+"/v1/cluster", s.admin); !strings.Contains(
		view, `"other-cluster"`) {
		t.Errorf("there is no finding: %s", view)
	}
}
