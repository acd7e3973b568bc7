package server

import (
	"testing"

	"rescind/httpapi"
	"rescind/httpapi/extauthz"
)

// TestGRPCIsPaced checks that a node paces its gRPC listener. The tests of extauthz cover the pacing itself.
func TestGRPCIsPaced(t *testing.T) {
	s := newGRPCEndpoint(nil, new(httpapi.API), nil, nil)
	defer s.server.Stop()
	if s.listener != extauthz.Paced(nil) {
		t.Errorf("the listener is a %T", s.listener)
	}
}
