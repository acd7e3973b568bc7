package sqllog

import (
	"testing"
	"time"
)

// A script whose settings miss the application's tokens gets an error only once those settings are recorded.
func TestFailedWriteOfSettingsIsRepeatedSoon(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		n.ProposeSettings(t.Context(), []Settings{{Issuer: "login", Claims: `{"tentative":true}`}})
		w.change(func() { n.failure = errDown })
		n.SetSettings(t.Context(), []Settings{{Issuer: "login", Claims: "{}"}})
		w.change(func() { n.failure = nil })

		time.Sleep(retrySettingsAfter + 2*time.Second)
		if claims, err := n.RecordedClaims(t.Context()); err != nil || claims["login"] != "{}" {
			t.Errorf("the table has the claims %v; the error is %v", claims, err)
		}
	})
}
