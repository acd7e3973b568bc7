package natstest

import (
	"testing"

	"rescind/internal/testing/netfault"
)

// NewLink returns a link to an address, which may be given later. It is closed with the test.
func NewLink(t testing.TB, to string) *netfault.Link {
	t.Helper()
	l, err := netfault.NewLink(netfault.Config{To: to})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}
