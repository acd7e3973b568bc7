package natstest

import (
	"testing"

	"rescind/internal/link"
)

// NewLink returns a link to an address, which may be given later. It is closed with the test.
func NewLink(t testing.TB, to string) *link.Link {
	t.Helper()
	l, err := link.New(link.Config{To: to})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}
