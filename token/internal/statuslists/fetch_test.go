package statuslists

import (
	"testing"

	"rescind/internal/tokens/statuslist"
	"rescind/token/internal/tokentest"
)

func TestForgottenListFreesItsShareOfTheLimits(t *testing.T) {
	bits, err := statuslist.New(2, 16)
	if err != nil {
		t.Fatal(err)
	}
	lists := signedBy(t, tokentest.Issuer, nil)
	l, fetched := lists.add(listAt, false), &fetchedList{list: bits}
	if err := lists.reserveBytes(nil, fetched); err != nil {
		t.Fatal(err)
	}
	l.held.Store(fetched)
	if lists.count != 1 || lists.bytes != bits.Size() {
		t.Fatalf("one list of %d bytes counts as %d lists of %d bytes", bits.Size(), lists.count, lists.bytes)
	}

	lists.forget(l)
	if lists.count != 0 || lists.bytes != 0 {
		t.Errorf("%d lists of %d bytes are kept", lists.count, lists.bytes)
	}
}
