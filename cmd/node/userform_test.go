package main

import "testing"

func TestSuspendingAnotherKindOfNameWarns(t *testing.T) {
	t.Parallel()
	s := startAppSite(t, "")
	const uuid = "0b7e6c1a-52d4-4f0e-9c3b-7a1d2e3f4a5b"
	s.expect(0, s.token("access", 7), "check")
	for _, line := range []string{
		"suspend alice", "reinstate alice", "suspend a@example.com", "suspend " + uuid, "revoke --scope sub --id bob",
		"check --subject carol",
	} {
		s.expect(0, "", line, "warning: ", "by a number", "user_id")
	}
	s.expect(0, "", "suspend 8", "!warning")
	s.expect(0, s.token("access", "erin"), "check")
	s.expect(0, "", "suspend dave", "!warning")
}
