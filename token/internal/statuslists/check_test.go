package statuslists

import (
	"log/slog"
	"strconv"
	"testing"
	"time"
)

func TestAListBeyondTheLimitIsNotAboutToArrive(t *testing.T) {
	s := &Lists{now: time.Now, log: slog.New(slog.DiscardHandler)}
	for i := range maxLists {
		s.add(strconv.Itoa(i), false)
	}
	if s.whyPending("excess") != errPending {
		t.Error("a list counts as kept out before it has been requested")
	}

	s.add("excess", false)
	if s.whyPending("excess") != ErrTooMany || s.whyPending("0") != errPending {
		t.Error("only the list beyond the limit must count as kept out")
	}
}
