package cluster

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"rescind"
)

// openOnNATS starts a replica in memory that has no other transport.
func openOnNATS(t *testing.T, name, url string) *Node {
	n := must(testOpen(t.Context(), Config{
		Name: name, Key: bytes.Repeat([]byte{7}, 32), NATS: &NATS{URL: url}, Logger: quiet,
		Memory: &Memory{EmptyUntil: time.Now().Add(time.Hour)},
	}))
	t.Cleanup(func() { n.Close() })
	return n
}

// In a rolling restart behind one URL, a server closes its connections while another one is ready.
func TestLogoutInMemoryOutlastsAClosedNATSConnection(t *testing.T) {
	inVirtualTimeWithNATS(t, func(t *testing.T) {
		s := startInProcess(t, "127.0.0.1:0", server.Options{})
		r := &rig{t: t}
		for _, name := range []string{"a", "b", "c"} {
			r.nodes = append(r.nodes, openOnNATS(t, name, s.url))
		}

		for round := range 10 {
			closesAll := round%2 == 0
			time.Sleep(5 * time.Second)
			for _, client := range must(s.Connz(nil)).Conns {
				if !closesAll && client.Name != "rescind c" {
					continue
				}
				if err := s.DisconnectClientByID(client.Cid); err != nil {
					t.Fatal(err)
				}
			}

			id := fmt.Sprint(round)
			r.revoke(0, id, rescind.AckDefault)
			r.wantRefusedAtOnce(tokenOf(id))
		}
	})
}
