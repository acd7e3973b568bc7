package guard

import (
	"encoding/json"
	"slices"
	"sync/atomic"

	"rescind/guard/internal/host"
	"rescind/token"
)

// firstToken remembers the first well-signed token for the guard's audience. That token shows that the guard's settings
// describe real tokens. The methods are safe for concurrent use.
type firstToken struct {
	audience []string
	arrived  chan struct{}          // This channel is closed when that token arrives.
	issClaim atomic.Pointer[string] // The pointer is nil until then.

	// commonName is the iss that all tokens so far share and that no setting names, or "" if there is none. The pointer
	// is nil before the first token.
	commonName atomic.Pointer[string]
}

func (f *firstToken) note(t *token.Verified) {
	if t.Token.Session == host.TrialSession {
		return
	}
	isAccepted := func(audience string) bool { return slices.Contains(f.audience, audience) }
	if len(f.audience) > 0 && !slices.ContainsFunc(t.Audience, isAccepted) {
		return
	}

	f.noteName(t.FurtherName())
	if f.issClaim.Load() != nil {
		return
	}
	iss := issOf(t)
	if f.issClaim.CompareAndSwap(nil, &iss) {
		close(f.arrived)
	}
}

// noteName writes only for the first token and at a change, so that parallel checks do not contend.
func (f *firstToken) noteName(name string) {
	if f.commonName.Load() == nil {
		f.commonName.CompareAndSwap(nil, new(name))
	}
	if common := *f.commonName.Load(); common != "" && common != name {
		f.commonName.Store(new(""))
	}
}

// iss returns the token's claim iss.
func (f *firstToken) iss() (iss string, hasArrived bool) {
	if claim := f.issClaim.Load(); claim != nil {
		return *claim, true
	}
	return "", false
}

// issOf returns the claim iss, or "" if the claim is missing or is no string.
func issOf(t *token.Verified) (iss string) {
	_ = json.Unmarshal(t.Claim("iss"), &iss)
	return iss
}
