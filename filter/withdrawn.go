package filter

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// withdrawn indexes a set's withdrawals. A withdrawal is a record that revokes all tokens of an issuer, whenever they
// were issued. It makes that issuer's other records needless, unless they expire later (see rescind.Record.Replaces),
// so the set drops them.
//
// Sets with the same withdrawals drop the same records, in whatever order the records arrived. If one set drops a
// record earlier than another, they differ only temporarily. The zero value is ready for use.
type withdrawn struct {
	mu       sync.Mutex // held to change byIssuer
	byIssuer atomic.Pointer[map[uint32]rescind.Record]
}

// replace reports whether a withdrawal replaces r. No withdrawal replaces a legacy record, whose issuer is unknown.
func (w *withdrawn) replace(r rescind.Record) bool {
	all := w.byIssuer.Load()
	return all != nil && !recordfmt.IsLegacy(r) && (*all)[r.Digest.Issuer()].Replaces(r)
}

// add adds a withdrawal. If two issuers have the same bits by chance, the withdrawal that lasts longer applies.
func (w *withdrawn) add(r rescind.Record) {
	w.change(func(all map[uint32]rescind.Record) {
		if issuer := r.Digest.Issuer(); all[issuer].ExpiresAt < r.ExpiresAt {
			all[issuer] = r
		}
	})
}

// remove deletes a withdrawal that has expired.
func (w *withdrawn) remove(r rescind.Record) {
	w.change(func(all map[uint32]rescind.Record) {
		if issuer := r.Digest.Issuer(); all[issuer].Digest == r.Digest {
			delete(all, issuer)
		}
	})
}

func (w *withdrawn) change(f func(map[uint32]rescind.Record)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := map[uint32]rescind.Record{}
	if before := w.byIssuer.Load(); before != nil {
		maps.Copy(all, *before)
	}
	f(all)
	if len(all) == 0 {
		w.byIssuer.Store(nil)
		return
	}
	w.byIssuer.Store(&all)
}

// Withdrawals returns the records that withdraw issuers. A caller that copies only a part of the set must copy
// these too, because they replace records that the set has dropped.
func (s *Set) Withdrawals() []rescind.Record {
	all := s.withdrawn.byIssuer.Load()
	if all == nil {
		return nil
	}
	return slices.SortedFunc(maps.Values(*all), func(a, b rescind.Record) int {
		return recordfmt.PlaceOf(a).Compare(recordfmt.PlaceOf(b)) // A fixed order keeps simulations reproducible.
	})
}

// Refuses reports whether the set already rejects every token that r rejects, because it has an equal or stronger
// record for the same digest, or a withdrawal of r's issuer.
func (s *Set) Refuses(r rescind.Record) bool {
	held, ok := s.Lookup(r.Digest)
	return ok && held.Join(r) == held || s.withdrawn.replace(r)
}
