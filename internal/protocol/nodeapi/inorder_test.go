package nodeapi_test

import (
	"errors"
	"testing"

	"rescind"
	"rescind/internal/protocol/nodeapi"
)

func TestInOrderGivesNoReceiptsAfterAFailedRepeat(t *testing.T) {
	first := func(ack rescind.Ack) (rescind.Receipt, error) {
		if ack != rescind.AckLocal {
			return rescind.Receipt{}, rescind.ErrUnavailable
		}
		return rescind.Receipt{Version: "a.1.1"}, nil
	}
	atAnotherMember := func(rescind.Ack) (rescind.Receipt, error) { return rescind.Receipt{Version: "b.1.1"}, nil }

	receipts, err := nodeapi.InOrder(rescind.AckMajority, first, atAnotherMember)
	if receipts != nil || !errors.Is(err, rescind.ErrUnavailable) {
		t.Errorf("got %v and %v, want only ErrUnavailable", receipts, err)
	}
}
