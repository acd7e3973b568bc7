package sqllog

import (
	"testing"
	"time"
)

func TestCutoverRowPrecedesEachRenewal(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		time.Sleep(renewEvery / 2)

		var cutovers, renewals int
		w.change(func() {
			n.after = func(ran statement) {
				switch ran {
				case insertCutover:
					cutovers++
				case renewPeer:
					renewals++
					if renewals != cutovers {
						t.Errorf("renewal %d follows %d inserts of the cutover row", renewals, cutovers)
					}
				}
			}
		})
		time.Sleep(time.Minute)

		w.change(func() {
			if cutovers == 0 || cutovers > 6 {
				t.Errorf("an idle replica sends %d inserts of the cutover row in a minute", cutovers)
			}
		})
	})
}
