//go:build unix

package replicas

import (
	"slices"
	"strings"
	"testing"
)

// TestAddDisksBesideAnOldRelease starts two members with disks beside a replica of e43a25f, which cannot hand its list
// over, and then follows their advice.
func TestAddDisksBesideAnOldRelease(t *testing.T) {
	if *previousProgram == "" {
		t.Skip("set -platform.previous to a build of e43a25f")
	}
	d := deploy(t, gossipAlone)
	current, inMemory := d.program, slices.Clip(d.env)
	d.program = *previousProgram
	d.scaleUp(1)
	good, loggedOut := d.ready[0].logIn("ada"), d.ready[0].logIn("ada")
	d.ready[0].logOut(loggedOut)
	d.expect("a token that was logged out", loggedOut, revoked)
	d.expect("a good token", good, accepted)

	d.program = current
	var members []*replica
	for _, name := range []string{"a", "b"} {
		d.env = append(inMemory, "RESCIND_DATA_DIR="+t.TempDir(), "RESCIND_NODE_NAME="+name, "RESCIND_CHECKS_ON_STALE=reject")
		members = append(members, d.start(noFault))
	}
	for _, m := range members {
		m.await("the advice is repeated", func() bool { return strings.Count(m.Output(), "upgrade first") > 2 })
		if m.isReady() {
			t.Fatal("a member with an empty disk is ready")
		}
	}
	d.env = inMemory
	d.scaleUp(1)
	d.terminate()
	d.admit(members...)

	d.kill(1)
	members[0].await("the killed replica is missed", func() bool { return members[0].check(good) != accepted })
	d.expect("a good token, once the killed replica is forgotten", good, accepted)
}
