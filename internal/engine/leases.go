package engine

import "encoding/json"

// setSettings sends the recorded settings of each issuer to the followers that ask for proofs.
func (f *followerFeed) setSettings(claims map[string]string) {
	if f.enabled() {
		text, _ := json.Marshal(claims) // A map of strings always has a JSON form.
		f.feed.Log.SetSettings(string(text))
	}
}
