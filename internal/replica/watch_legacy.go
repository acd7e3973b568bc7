package replica

import (
	"strings"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// A legacy record (see package recordfmt) can arrive while a token is watched, by a restore or while
// the node loads. A follower cannot compute legacy digests before then. So a watch keeps its
// token's identifiers, and is linked under their legacy digests when such a record arrives.

// awaitsLegacy names the list of the watches that are not linked under legacy digests yet. No
// record has this digest.
var awaitsLegacy rescind.Digest

// legacyWatch is what a watch needs to compute its legacy digests.
type legacyWatch struct {
	set   WatchedSet
	token rescind.Token // with copies of the strings
}

func newLegacyWatch(set WatchedSet, t *rescind.Token) legacyWatch {
	w := legacyWatch{set: set, token: *t}
	c := &w.token
	for _, s := range [...]*string{&c.Issuer, &c.ID, &c.Session, &c.Subject, &c.ClientID, &c.KeyID} {
		*s = strings.Clone(*s)
	}
	return w
}

// linkLegacyLocked links every watch of the list awaitsLegacy under its legacy digests as well.
func (t *Tokens) linkLegacyLocked() {
	for t.byDigest[awaitsLegacy] != nil {
		w := t.byDigest[awaitsLegacy].watch
		if _, ok := w.legacy.set.LegacyDigest(rescind.Key{Scope: rescind.ScopeIss}); !ok {
			return // a parent may send expired legacy records without the key
		}
		t.unlinkLocked(w)
		var links []watchLink
		for _, current := range w.links[1:] {
			scope, token := current.digest.Scope(), &w.legacy.token
			old, _ := w.legacy.set.LegacyDigest(rescind.Key{Scope: scope, Issuer: token.Issuer, ID: token.Value(scope)})
			links = append(links, watchLink{watch: w, digest: current.digest})
			links = append(links, watchLink{watch: w, digest: recordfmt.ToLegacy(old)})
		}
		w.links, w.legacy = links, legacyWatch{}
		t.linkLocked(w)
	}
}
