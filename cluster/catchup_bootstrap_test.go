package cluster

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestBootstrapWarnsIfMembersMayExist(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		join  []string
		warns bool
	}{
		"unreachable seed": {[]string{"127.0.0.1:1"}, true},
		"no seeds":         {nil, false},
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			log, err := os.Create(filepath.Join(t.TempDir(), "log"))
			if err != nil {
				t.Fatal(err)
			}
			defer log.Close()
			n, err := testOpen(t.Context(), Config{
				Name: "first", DataDir: t.TempDir(), Bootstrap: true, JoinTimeout: 300 * time.Millisecond,
				Gossip: &Gossip{Bind: "127.0.0.1:0", Join: c.join}, Logger: slog.New(slog.NewTextHandler(log, nil)),
			})
			if err != nil {
				t.Fatal(err)
			}
			defer n.Close()
			text, err := os.ReadFile(log.Name())
			if err != nil || strings.Contains(string(text), "remove cluster.bootstrap") != c.warns {
				t.Errorf("want a warning: %v; got the error %v and the log %s", c.warns, err, text)
			}
		})
	}
}
