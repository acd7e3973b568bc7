package feed_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/follow/stream"
	"rescind/internal/testing/fixtures"
)

// runSample prints the sample's status for a token that nobody has revoked: before the reader's start, while it reads,
// and 11 s after its last answer.
const runSample = `
import sys, textwrap, threading
import rescind_feed
from rescind_feed import Feed, NotReady
sample = rescind_feed.__doc__.split("    ...\n")[1].split("\n\n")[0]
exec("def status(token):\n" + textwrap.indent(textwrap.dedent(sample), "    ") + "\n    return 200")
token = "e30.eyJpc3MiOiJpIiwianRpIjoidCJ9.c2ln"  # {"iss":"i","jti":"t"}

feed = Feed(sys.argv[2:], sys.argv[1])
print(status(token))
feed.start()
if not feed.ready.wait(60): sys.exit(feed.trouble)
print(status(token))

feed.stop()
for thread in threading.enumerate():
    if thread.name == "rescind feed": thread.join()
later = rescind_feed.now() + 11
rescind_feed.now = lambda: later
print(status(token))
`

// TestSampleRefusesWhileItIsCutOff runs the sample in the comment of rescind_feed.py.
func TestSampleRefusesWhileItIsCutOff(t *testing.T) {
	needPython(t)
	key := []byte(strings.Repeat("k", 32))
	node, err := cluster.Open(t.Context(), cluster.Config{
		Drivers: drivers.All,
		DataDir: t.TempDir(), Cluster: "shop", Key: key, Followers: &cluster.Followers{Listen: "127.0.0.1:0"},
		EmptyUntil: fixtures.EmptyUntil(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	keyFile := filepath.Join(t.TempDir(), "follower.key")
	if err := os.WriteFile(keyFile, []byte(stream.DeriveKeys(key, "shop").FollowerText()), 0o600); err != nil {
		t.Fatal(err)
	}

	sample := exec.CommandContext(t.Context(), python, "-B", "-c", runSample, keyFile, serve(t, node))
	out, err := sample.CombinedOutput()
	if want := "503\n200\n503\n"; err != nil || string(out) != want {
		t.Errorf("the sample answers %q (%v), want %q", out, err, want)
	}
}
