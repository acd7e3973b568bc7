package sqllog

import (
	"testing"
	"time"
)

func TestARegistrationSaysWhetherItsReplicaHasATransport(t *testing.T) {
	for _, lead := range []time.Duration{0, time.Second, -time.Second} {
		for _, want := range []registration{
			{lead: lead, isMute: true}, {lead: lead}, {lead: lead, address: "127.0.0.1:7946"},
			{lead: lead, address: "127.0.0.1:7946", isMute: true},
		} {
			row := want.encode()
			if got := decodeRegistration(row); got != want {
				t.Errorf("%q decodes as %+v, want %+v", row, got, want)
			}
		}
	}
}
