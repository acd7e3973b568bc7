package feed_test

import (
	"strings"
	"testing"
	"time"

	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/follow/stream"
)

func TestReaderRefusesTokensThatAreOlderThanTheList(t *testing.T) {
	key := []byte(strings.Repeat("k", 32))
	n, err := cluster.Open(t.Context(), cluster.Config{
		Drivers: drivers.All,
		DataDir: t.TempDir(), Cluster: "shop", Key: key, Followers: &cluster.Followers{Listen: "127.0.0.1:0"},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })

	reader := startReader(t, stream.DeriveKeys(key, "shop").FollowerText(), serve(t, n))
	start := n.ListStart()
	for issued, want := range map[time.Time]bool{start.Add(-time.Second): true, start: false} {
		claims := map[string]any{"iss": "i", "jti": "t", "iat": issued.Unix(), "exp": start.Add(time.Hour).Unix()}
		if refuses, _ := reader.ask(map[string]any{}, claims); refuses != want {
			t.Errorf("a token of %v after the start is refused: %t, want %t", issued.Sub(start), refuses, want)
		}
	}
}
