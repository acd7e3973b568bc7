package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

// eventSite is three clusters of one process each, which share nothing but an issuer. The first sends its revocations
// to the second by push, and to the third by poll.
type eventSite struct {
	workspace
	addrs []string
	nodes [3]*launch.Process
}

const thirdsToken = "the-token-with-which-the-third-polls"

func newEventSite(t *testing.T) *eventSite {
	s := &eventSite{workspace: newWorkspace(t), addrs: freeAddrs(t, 3)}
	own := s.read("issuers.yaml")
	s.write("first.yaml", own)
	transmitter := own + fmt.Sprintf("- issuer: http://%[1]s\n  events-only: true\n  events-subjects: %[2]s\n"+
		"  jwks-url: http://%[1]s/.well-known/jwks.json\n", s.addrs[0], demoIssuer)
	s.write("second.yaml", transmitter+"  events-audience: second\n")
	s.write("third.yaml", transmitter+"  events-audience: third\n  events-poll-url: http://"+s.addrs[0]+
		"/v1/security-events/poll\n  events-poll-token-file: poll.token\n")
	s.write("poll.token", thirdsToken+"\n")
	s.write("receivers.yaml",
		"- {name: second, audience: second, push: 'http://"+s.addrs[1]+"/v1/security-events'}\n"+
			"- {name: third, audience: third, sha256: "+s.hashOf("admin", thirdsToken)+"}\n")
	return s
}

func (s *eventSite) runNode(i int) {
	s.t.Helper()
	name := []string{"first", "second", "third"}[i]
	settings := []string{
		"--node.name", name, "--data.dir", name, "--tokens.issuers", name + ".yaml", alone, firstDeployment(),
	}
	if i == 0 {
		settings = append(settings, "--oauth.key-file", "oauth.jwks", "--oauth.issuer", "http://"+s.addrs[0],
			"--events.receivers-file", "receivers.yaml")
	}
	s.expect(s.checkConfig(settings...), 0, "")
	s.nodes[i] = s.serve(s.addrs[i], settings...)
}

func (s *eventSite) logOut(token, path string) {
	s.t.Helper()
	if got := send(s.t, s.addrs[0], "DELETE "+path, token); got.Status != http.StatusOK {
		s.t.Fatalf("%s gets %d %s", path, got.Status, got.Body)
	}
}

func (s *eventSite) awaitMetric(i int, line string) {
	s.t.Helper()
	fixtures.Eventually(s.t, line, func() bool {
		return strings.Contains(send(s.t, s.addrs[i], "GET /metrics", "").Body, line+"\n")
	})
}

// A logout on one cluster ends the session on two others, by push and by poll, although they are down at the time and
// the transmitter is killed before it can deliver.
func TestEventsBetweenClusters(t *testing.T) {
	t.Parallel()
	s := newEventSite(t)
	s.runNode(0)
	session := s.mint("zoe")
	everywhere := s.mint("bob")
	kept := s.mint("carol")
	s.logOut(session, "/v1/session")
	s.logOut(everywhere, "/v1/sessions")
	for _, name := range []string{"second", "third"} {
		s.awaitMetric(0, `rescind_events_waiting{receiver="`+name+`"} 2`)
	}

	s.nodes[0].Kill()
	for i := range s.nodes {
		s.runNode(i)
	}
	receivers := s.addrs[1:]
	awaitCheck(t, http.StatusUnauthorized, session, receivers...)
	awaitCheck(t, http.StatusUnauthorized, everywhere, receivers...)
	awaitCheck(t, http.StatusOK, kept, receivers...)
	for _, name := range []string{"second", "third"} {
		s.awaitMetric(0, `rescind_event_deliveries_total{receiver="`+name+`",result="delivered"} 2`)
		s.awaitMetric(0, `rescind_events_waiting{receiver="`+name+`"} 0`)
	}
	s.awaitMetric(2, `rescind_events_polled_total{result="taken",transmitter="http://`+s.addrs[0]+`"} 2`)

	// One receiver does not wait for the other, which gets the logout after its restart.
	late := s.mint("dave")
	s.nodes[1].Kill()
	s.logOut(late, "/v1/session")
	awaitCheck(t, http.StatusUnauthorized, late, s.addrs[2])
	s.runNode(1)
	awaitCheck(t, http.StatusUnauthorized, late, s.addrs[1])

	if got := postJSON(s.addrs[0], "/v1/security-events/poll", "", "{}").send(t); got.Status != http.StatusUnauthorized {
		t.Errorf("a poll without a token gets %d", got.Status)
	}
	for i, n := range s.nodes {
		n.Stop()
		for _, secret := range []string{thirdsToken, "zoe", "bob"} { // None can be part of a number in hexadecimal.
			if strings.Contains(n.Log(), secret) {
				t.Errorf("the log of node %d has %q", i, secret)
			}
		}
	}
}
