package sqllog

import (
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestARegistrationSaysWhetherItsReplicaHasATransport(t *testing.T) {
	for _, lead := range []time.Duration{0, time.Second, -time.Second} {
		for _, want := range []registration{
			{lead: lead, hasNoTransport: true}, {lead: lead}, {lead: lead, address: "127.0.0.1:7946"},
		} {
			row := want.encode()
			if got := decodeRegistration(row); got != want {
				t.Errorf("%q decodes as %+v, want %+v", row, got, want)
			}

			// This is how release 0.13 reads the row.
			address, text, _ := strings.Cut(string(row), "\x00")
			if millis, _ := strconv.ParseInt(text, 10, 64); address != want.address || millis != lead.Milliseconds() {
				t.Errorf("release 0.13 reads %q as the address %q and the lead %d", row, address, millis)
			}
		}
	}
}
