package namekeeper

import (
	"context"

	"rescind/internal/tokens/filing"
)

// PrepareReload returns an error if the entries next do not match the list. Otherwise the verifier must call commit
// after it has switched to them. The caller must hold no lock of the verifier.
func (k *Keeper) PrepareReload(next []filing.Entry) (commit func(), err error) {
	if !k.isRequired.Load() {
		return func() {}, nil
	}

	defer k.acquire()()
	before, reloaded := k.issuers.Entries(), noChange
	if len(next) == len(before) && len(filing.Changed(next, before)) == 0 { // Only keys or dates have changed.
		return func() {}, nil
	}
	if k.refusal != nil || !k.wasAdmitted { // The reload counts as a start.
		before = nil
	}
	if k.wasAdmitted || k.refusal != nil { // Until then, the list may be incomplete.
		if reloaded, err = k.admitLocked(context.Background(), next, before, false); err != nil {
			return nil, err
		}
	}

	return func() {
		defer k.acquire()()
		if k.before == nil {
			k.before = before
		}
		k.change = max(k.change, reloaded)
		k.loadedAt.Store(k.now().Unix())
		k.isJudged = false
		k.isRecorded.Store(false)
		k.signal()
	}, nil
}
