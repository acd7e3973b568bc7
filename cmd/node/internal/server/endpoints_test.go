package server

import (
	"testing"

	"rescind/httpapi/extauthz"
)

// The tests of extauthz show what pacing withstands; this one, that a node has it.
func TestGRPCIsPaced(t *testing.T) {
	s := newGRPCEndpoint(nil, nil, nil, nil)
	defer s.server.Stop()
	if s.listener != extauthz.Paced(nil) {
		t.Errorf("the listener is a %T", s.listener)
	}
}
