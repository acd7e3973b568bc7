package follow

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rescind"
	"rescind/internal/protocol/progress"
)

// TestReadInParts: many readers that are far behind at once, as after an outage, take no
// more memory than a part for each.
func TestReadInParts(t *testing.T) {
	f := NewFeed(FeedConfig{
		State: func() ParentState { return ParentState{} },
		Set:   newSet(),
	})
	f.Publish([]progress.Stream{{Origin: 1, At: progress.Position{Epoch: 1}, Based: true}}, true)
	read := func(after string) *Reading {
		t.Helper()
		r, err := f.Read(context.Background(), after)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(r.Close)
		return r
	}
	first := read("")
	if _, err := first.Next(); err != nil {
		t.Fatal(err)
	}
	f.Append(slices.Repeat([]rescind.Record{{ExpiresAt: rescind.Ever}}, maxSent+1)...)

	r := read(first.After)
	for _, want := range []int{maxSent, 1} {
		if got, err := r.Next(); len(got) != want || err != nil {
			t.Errorf("a part of %d records, %v; want %d", len(got), err, want)
		}
	}
	if _, err := r.Next(); !errors.Is(err, io.EOF) {
		t.Errorf("at the end: %v", err)
	}

	slow := read(first.After)
	f.Append(slices.Repeat([]rescind.Record{{ExpiresAt: rescind.Ever}}, maxRing)...)
	if _, err := slow.Next(); !errors.Is(err, ErrSlow) {
		t.Errorf("a reader that lacks what the feed has forgotten: %v", err)
	}
}

// A record that arrives while the node computes its staleness bound is in the response.
func TestReadHoldsWhatItsBoundSpeaksOf(t *testing.T) {
	var f *Feed
	f = NewFeed(FeedConfig{
		State: func() ParentState { f.Append(rescind.Record{ExpiresAt: rescind.Ever}); return ParentState{Known: true} },
		Set:   newSet(),
	})
	f.Publish(nil, true)
	all, err := f.Read(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	all.Close()
	r, err := f.Read(t.Context(), all.After)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if got, err := r.Next(); len(got) != 2 || err != nil {
		t.Errorf("%d records, %v; want one for each time that it has said so", len(got), err)
	}
}

// A reader that asks again immediately gets a single new record at once, but not a thousand responses a second when a
// thousand records arrive.
func TestReadersAskSeldomUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := NewFeed(FeedConfig{
			State: func() ParentState { return ParentState{} },
			Set:   newSet(),
		})
		f.Publish(nil, true)
		read := func(after string) string {
			r, err := f.Read(t.Context(), after)
			if err != nil {
				t.Fatal(err)
			}
			r.Close()
			return r.After
		}
		after, start := read(""), time.Now()
		come := func(every time.Duration, records int) {
			for range records {
				time.Sleep(every)
				f.Append(rescind.Record{ExpiresAt: rescind.Ever})
			}
		}
		go come(time.Second, 1)
		if after = read(after); time.Since(start) != time.Second {
			t.Errorf("a single record comes after %v, want 1s", time.Since(start))
		}
		go come(time.Millisecond, 1000)
		answers := 0
		for ; time.Since(start) < 2*time.Second; answers++ {
			after = read(after)
		}
		if answers > 250 {
			t.Errorf("%d answers in a second", answers)
		}
	})
}
