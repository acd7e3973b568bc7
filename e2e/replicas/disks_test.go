package replicas

import (
	"net/http"
	"testing"

	"rescind/cmd/node/e2e/internal/site"
)

// TestAddDisksBesideAnOldRelease starts two members with disks beside a replica of 0.4, which cannot hand its list
// over, and then follows their advice.
func TestAddDisksBesideAnOldRelease(t *testing.T) {
	if *previousProgram == "" {
		t.Skip("set -platform.previous to a build of 0.4")
	}
	d := deploy(t, gossipAlone)
	d.Program.Path = *previousProgram
	old := d.scaleUp(1)[0]
	good := old.LogIn()
	d.awaitRefusal(old.LogInAndOut(), revoked, old)

	d.Program = site.Hello
	var members []*site.Node
	for _, name := range []string{"a", "b"} {
		m := d.add("RESCIND_DATA_DIR="+t.TempDir(), "RESCIND_NODE_NAME="+name, rejectMode)
		m.Start()
		members = append(members, m)
	}
	for _, m := range members {
		d.Await("the advice is repeated", func() bool { return len(m.Logged("upgrade first")) > 2 })
		if m.IsServing() {
			t.Fatal("a member with an empty disk is ready")
		}
	}
	upgraded := d.scaleUp(1)[0]
	old.Terminate()
	d.AwaitServing(members...)

	d.Steady = false // The members answer 503 until they have forgotten the killed replica.
	upgraded.Kill()
	d.AwaitStatus(good, http.StatusServiceUnavailable, members[0])
	d.AwaitStatus(good, http.StatusOK, members...)
}
