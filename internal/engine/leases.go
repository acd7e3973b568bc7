package engine

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"rescind"
)

// followersReturnWithin is how long followers take to find a member that has become ready. They dial twice a second.
const followersReturnWithin = time.Second

// awaitFollowersReturn holds back a logout at a member that sends proofs, until the member has been ready for
// followersReturnWithin. The followers may have had no parent, and have then kept answering from their old list.
func (w *writer) awaitFollowersReturn(ctx context.Context) error {
	if !w.state.database.Proves() {
		return nil
	}

	if !w.life.hasBeenReady() {
		ctx, cancel := context.WithTimeout(ctx, ackTimeout)
		defer cancel()
		select {
		case <-w.life.firstReady:
		case <-ctx.Done():
			return fmt.Errorf("%w: the revocation is stored, but followers cannot get it before this node is ready",
				rescind.ErrUnavailable)
		}
	}

	// As in registeredWait.await, the end of ctx does not shorten this wait.
	time.Sleep(w.life.readyAt + followersReturnWithin - steady())
	return nil
}

// setSettings sends the recorded settings of each issuer to the followers that ask for proofs.
func (f *followerFeed) setSettings(claims map[string]string) {
	if f.enabled() {
		text, _ := json.Marshal(claims) // A map of strings always has a JSON form.
		f.feed.Log.SetSettings(string(text))
	}
}
