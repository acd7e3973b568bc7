package nodes

import (
	"fmt"
	"testing"

	"rescind/internal/testing/sqltest"
)

// TestTheNextRequestAfterEveryEntranceGets401 finds an entrance that reports success without waiting for the other
// nodes. The members have a database and no gossip, so a record reaches them only with their next read.
//
// The test does not run beside the others. The clusters of TestLogouts take so much of this process's time that strict
// nodes would lose their leases, and a logout that is slow anyway hides a missing wait.
func TestTheNextRequestAfterEveryEntranceGets401(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster")
	}
	fail := failLast(t)
	c := startLogoutCluster(t, atMember, logoutCondition{databaseURL: sqltest.New(t, sqltest.Postgres).URL()})

	var all trials
	for i, e := range entrances {
		all = append(all, newTrial(c, e, fmt.Sprint("user", i)))
	}
	all.step("before the logout", (*trial).logIn)
	all.step("the suspension", (*trial).suspendBeforehand)
	all.step("the logout", func(tr *trial) error {
		if err := tr.logOut(); err != nil {
			return err
		}
		return tr.checkNextRequests()
	})

	for _, tr := range all {
		if tr.err != nil {
			fail(tr.entrance, tr.err)
		}
	}
}

// checkNextRequests expects 401 as the first verdict of every node.
func (tr *trial) checkNextRequests() error {
	for _, n := range tr.running() {
		if err := n.expectAccess(tr.target, false); err != nil {
			return err
		}
	}
	return nil
}
