package main

import (
	"os/exec"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
)

// administer runs a command against node i and returns what it printed.
func (s *site) administer(i int, args ...string) (string, error) {
	cmd := exec.Command(binary(s.t, "rescind"), args...)
	cmd.Args = append(cmd.Args, "--addr", s.http[i], "--admin-token-file", "keys/admin.token")
	cmd.Dir = s.dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// The node that removes the member answers checks again, and the other node does not.
func TestForgetADeadMember(t *testing.T) {
	t.Parallel()
	s := newSiteWith(t, "gossip", "--checks.on-stale", "reject", "--checks.max-staleness", "1s")
	token := s.mint("alice", "phone")
	answers := func(i, want int) bool {
		code, _ := request(t, "GET", "http://"+s.http[i]+"/v1/check", token)
		return code == want
	}
	for i := range 2 {
		fixtures.Eventually(t, "n2 counts", func() bool {
			out, _ := s.administer(i, "members")
			return strings.Contains(out, "n2") && !strings.Contains(out, "unknown")
		})
	}
	s.nodes[2].kill()
	fixtures.Eventually(t, "both are stale", func() bool { return answers(0, 503) && answers(1, 503) })
	if out, err := s.administer(0, "members", "forget", "n7"); err == nil || !strings.Contains(out, `"n7" is not`) {
		t.Errorf("an unknown member: %v: %s", err, out)
	}
	fixtures.Eventually(t, "n2 is removed", func() bool {
		_, err := s.administer(0, "members", "forget", "n2")
		return err == nil
	})
	fixtures.Eventually(t, "n0 answers again", func() bool { return answers(0, 200) })
	fixtures.Eventually(t, "the audit log", func() bool {
		return strings.Contains(s.nodes[0].out.String(), "member removed")
	})
	if !answers(1, 503) {
		t.Error("n1 has taken the word of n0")
	}
	s.start(2)
	fixtures.Eventually(t, "n2 is back", func() bool {
		out, _ := s.administer(0, "members")
		return strings.Contains(out, "n2")
	})
}
