package replica

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// TestTokensModel compares the lists with the obvious thing.
func TestTokensModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		watches := NewTokens()
		live := map[*tokenWatch][]rescind.Digest{}
		var due []*tokenWatch
		digest := rapid.Custom(func(t *rapid.T) rescind.Digest {
			scope := rapid.SampledFrom([]rescind.Scope{1, 2, 3, 4, 5, 6}).Draw(t, "scope")
			return recordfmt.MakeDigest(scope, uint64(rapid.IntRange(1, 3).Draw(t, "id")), 0)
		})
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				w := &tokenWatch{issuedAt: rescind.Millis(rapid.IntRange(0, 3).Draw(t, "issued"))}
				for _, scope := range rescind.Scopes() {
					if id := rapid.IntRange(0, 3).Draw(t, "id"); id > 0 {
						d := recordfmt.MakeDigest(scope, uint64(id), 0)
						w.links = append(w.links, watchLink{watch: w, digest: d})
						live[w] = append(live[w], d)
					}
				}
				if live[w] == nil {
					live[w] = []rescind.Digest{}
				}
				watches.add(w)
			},
			"remove": func(t *rapid.T) {
				for w := range live {
					watches.remove(w)
					delete(live, w)
					break
				}
			},
			"fire": func(t *rapid.T) {
				r := rescind.Record{
					Digest:       digest.Draw(t, "digest"),
					IssuedBefore: rescind.Millis(rapid.IntRange(0, 3).Draw(t, "before")),
				}
				watches.Fire(r)
				for w, digests := range live {
					if slices.Contains(digests, r.Digest) && r.Covers(w.issuedAt) {
						due = append(due, w)
						delete(live, w)
					}
				}
			},
			"": func(t *rapid.T) {
				if len(watches.due) != len(due) || watches.count.Load() != int64(len(live)) {
					t.Fatalf("%d due and %d live; want %d and %d", len(watches.due), watches.count.Load(), len(due), len(live))
				}
				for _, w := range due {
					if !slices.Contains(watches.due, w) {
						t.Fatal("another is due")
					}
				}
				links := 0
				for _, first := range watches.byDigest {
					for link := first; link != nil; link = link.next {
						if _, ok := live[link.watch]; !ok || link.next != nil && link.next.previous != link {
							t.Fatal("a list is broken")
						}
						links++
					}
				}
				for _, digests := range live {
					links -= len(digests)
				}
				if links != 0 {
					t.Fatalf("%d links too many", links)
				}
			},
		})
	})
}
