package nodes

import (
	"errors"
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

var allLogouts = flag.Bool("logouts.all", false, "run TestLogouts for every pair of role and condition")

// TestLogouts checks that a logout which reports success has ended the token, for every entrance, role and condition.
//
// Each role and condition has one cluster of real nodes, in which all entrances take these steps together:
//
//  1. A user logs in on two devices, and then the fault of the condition begins.
//  2. The entrance logs one device out. If that must fail, a retry must fail too.
//  3. The fault is repaired, and a logout that failed is repeated until it succeeds.
//  4. The node that accepted the logout is removed with its disk.
//  5. All other nodes must refuse what the logout meant, and accept everything else.
//
// The rows are in logouts_entrances_test.go. One cluster runs with -logouts.all -run 'TestLogouts/follower/full'.
func TestLogouts(t *testing.T) {
	if testing.Short() {
		t.Skip("starts many clusters")
	}
	t.Parallel()
	var clusters sync.WaitGroup
	slots := make(chan struct{}, clustersAtOnce())
	for _, condition := range logoutConditions {
		for _, role := range logoutRoles {
			if !*allLogouts && role != condition.defaultRole {
				continue
			}
			slots <- struct{}{}
			clusters.Go(func() {
				defer func() { <-slots }()
				t.Run(string(role)+"/"+condition.name, func(t *testing.T) { runLogouts(t, role, condition) })
			})
		}
	}
	clusters.Wait()
}

// clustersAtOnce is more than t.Parallel would allow, because a cluster with a fault mostly waits for timeouts. With
// the race detector a cluster mostly computes, and many at once would make each other's requests time out.
func clustersAtOnce() int {
	info, ok := debug.ReadBuildInfo()
	if ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		return 2
	}
	return 7 * runtime.GOMAXPROCS(0)
}

// logoutRole is the role of the node that receives the logouts.
type logoutRole string

const (
	atMember    logoutRole = "member"
	atFollower  logoutRole = "follower"
	atRelay     logoutRole = "relay"
	behindRelay logoutRole = "behind a relay"
)

var logoutRoles = []logoutRole{atMember, atFollower, atRelay, behindRelay}

// logoutCondition is the state of the cluster or of the token during a logout.
type logoutCondition struct {
	name string

	// defaultRole is the only role that meets the condition without -logouts.all, which .ci/nightly passes. Every role
	// is the default of some condition.
	defaultRole logoutRole

	// clockAhead is how far the clocks of the issuers are ahead of the clocks of the nodes.
	clockAhead time.Duration

	// expired is set if the access token has expired. Its session can still be refreshed.
	expired bool

	// databaseURL is the store of the members, which then have no gossip. If it is empty, they have disks.
	databaseURL string

	// listLimit is revocations.max of the members. If it is 0, the list is large enough.
	listLimit int

	// fault begins the fault and returns the function that repairs it. It is nil if there is no fault.
	fault func(*logoutCluster) (repair func())

	// want returns the replies that are right while the fault lasts. If it is nil, every logout must succeed.
	want func(entrance, logoutRole) reply
}

var logoutConditions = []logoutCondition{
	{name: "no majority", defaultRole: atMember, fault: (*logoutCluster).crashMajority, want: wantWithoutMajority},
	{name: "members away", defaultRole: behindRelay, fault: (*logoutCluster).shutDownMembers, want: wantWithoutMembers},
	{name: "full", defaultRole: atFollower, listLimit: smallList, fault: (*logoutCluster).fillList, want: wantWhenFull},
	{name: "healthy", defaultRole: atRelay},
	{name: "clock ahead", defaultRole: behindRelay, clockAhead: 20 * time.Second},
	{name: "expired token", defaultRole: atMember, expired: true, want: wantWhenExpired},
}

// wantWithoutMajority is for a record that only one member has. A follower may also report that the answer of that
// member came too late.
func wantWithoutMajority(e entrance, role logoutRole) reply {
	switch {
	case !e.receipt:
		return replyUnavailable
	case role == atMember:
		return replyUnconfirmed
	}
	return replyUnconfirmed | replyUnavailable
}

func wantWithoutMembers(e entrance, role logoutRole) reply {
	if role == atMember {
		return wantWithoutMajority(e, role)
	}
	return replyUnavailable
}

func wantWhenFull(e entrance, _ logoutRole) reply {
	if e.reserve {
		return replyDone
	}
	return replyUnavailable
}

func wantWhenExpired(e entrance, _ logoutRole) reply {
	if e.needsLiveToken {
		return replyTokenRefused
	}
	return replyDone
}

// failLast returns a function that fails the test. Call failLast before starting the cluster. The failures then follow
// the cluster's logs, because CI shows only the end of a long output.
func failLast(t *testing.T) (fail func(who any, err error)) {
	var failures []string
	t.Cleanup(func() {
		for _, failure := range failures {
			t.Error(failure)
		}
	})
	return func(who any, err error) {
		t.Fail() // The cluster prints its logs only if the test has failed.
		failures = append(failures, fmt.Sprintf("%v: %v", who, err))
	}
}

func runLogouts(t *testing.T, role logoutRole, condition logoutCondition) {
	fail := failLast(t)
	c := startLogoutCluster(t, role, condition)
	bystanders := c.logInBystanders()
	var all trials
	for i, e := range entrances {
		all = append(all, newTrial(c, e, fmt.Sprint("user", i)))
	}
	all.step("before the logout", (*trial).logIn)
	all.step("the suspension", (*trial).suspendBeforehand)
	repair := func() {}
	if condition.fault != nil {
		repair = condition.fault(c)
	}
	all.step("the logout", (*trial).logOut)
	repair()
	all.step("the retry after the repair", (*trial).retryAfterRepair)
	all.step("after the success", (*trial).checkAcceptingNode)
	c.removeAcceptingNodes()
	all.step("without the accepting node", (*trial).checkOtherNodes)
	all.step("the reinstatement", (*trial).liftSuspension)
	all.step("the next login", (*trial).logInAgain)

	for _, s := range bystanders {
		if err := c.expectAlive(s); err != nil {
			fail("a bystander of "+s.issuer.name(), err)
		}
	}
	for _, tr := range all {
		if tr.err != nil {
			fail(tr.entrance, tr.err)
		}
	}
}

type trials []*trial

// step runs one step of all trials that have not failed, and waits for all of them.
func (all trials) step(name string, do func(*trial) error) {
	var running sync.WaitGroup
	for _, tr := range all {
		if tr.err != nil {
			continue
		}
		running.Go(func() {
			if err := do(tr); err != nil {
				tr.err = fmt.Errorf("%s: %w", name, err)
			}
		})
	}
	running.Wait()
}

// trial is the logout of one user by one entrance.
type trial struct {
	*logoutCluster
	entrance entrance
	user     string

	// target is the session that the logout is about, and other is the user's session on another device.
	target, other userSession

	// granted is the session that the logout began, if the entrance is a login.
	granted *userSession

	// usedRefresh is a refresh token of target whose successor has been used. It is empty unless the entrance needs it.
	usedRefresh string

	// payload is the message or backup that the entrance sends. A retry sends the same one.
	payload string

	// timeout is how long the next attempt waits for other nodes, where the protocol lets the caller choose.
	timeout time.Duration

	// failed is set while the logout has to be repeated, and succeeded once an answer has reported success.
	// Neither is set if the entrance rightly rejected the request.
	failed, succeeded bool

	err error
}

const (
	firstTimeout = 5 * time.Second
	retryTimeout = 200 * time.Millisecond

	// timedOut is a little less than the shortest default timeout of a node. A failure that took this long is
	// attributed to a busy machine, and is retried even where the first attempt should succeed.
	timedOut = 1500 * time.Millisecond
)

func newTrial(c *logoutCluster, e entrance, user string) *trial {
	return &trial{logoutCluster: c, entrance: e, user: user, timeout: firstTimeout}
}

// logIn begins both sessions, and shows them to the nodes.
func (tr *trial) logIn() (err error) {
	var from sessionIssuer = tr.backend
	if tr.entrance.fromProvider {
		from = tr.provider
	}
	if tr.target, err = from.logIn(tr.user, "phone", tr.condition.expired); err != nil {
		return err
	}
	if tr.other, err = from.logIn(tr.user, "laptop", false); err != nil {
		return err
	}
	if tr.entrance.prepare != nil {
		if err := tr.entrance.prepare(tr); err != nil {
			return err
		}
	}
	nodes := tr.running()
	if tr.entrance.fromProvider { // A provider's logout must work at a node that has never seen its tokens.
		nodes = []*logoutNode{tr.witness}
	}
	for _, n := range nodes {
		if err := errors.Join(n.expectAccess(tr.target, !tr.condition.expired), n.expectAccess(tr.other, true)); err != nil {
			return err
		}
	}
	return nil
}

// want returns the right replies to the first attempt.
func (tr *trial) want() reply {
	switch {
	case tr.entrance.membersOnly && tr.role != atMember:
		return replyUnsupported
	case tr.condition.want == nil:
		return replyDone
	}
	return tr.condition.want(tr.entrance, tr.role)
}

// logOut makes the first attempt. If that must fail, it makes a second one.
func (tr *trial) logOut() error {
	want := tr.want()
	if want == replyDone {
		return tr.succeed(false)
	}
	if got := tr.logOutDespiteSlowDisk(want); !got.is(want) {
		return fmt.Errorf("got %v; want %v", got, want)
	}
	if tr.failed = tr.condition.fault != nil && want != replyUnsupported; !tr.failed {
		return nil
	}
	tr.timeout, want = retryTimeout, want|replyUnavailable
	if got := tr.entrance.logOut(tr); !got.is(want) {
		return fmt.Errorf("the retry got %v; want %v", got, want)
	}
	return nil
}

// logOutDespiteSlowDisk logs out. It repeats the logout if the test expects an unconfirmed reply, but the member's
// disk write times out.
func (tr *trial) logOutDespiteSlowDisk(want reply) (got answer) {
	fixtures.Poll(func() bool {
		began := time.Now()
		got = tr.entrance.logOut(tr)
		diskWasSlow := want == replyUnconfirmed && got.reply == replyUnavailable && time.Since(began) >= timedOut
		return !diskWasSlow
	})
	return got
}

func (tr *trial) retryAfterRepair() error {
	if !tr.failed {
		return nil
	}
	tr.timeout = firstTimeout
	return tr.succeed(true)
}

// succeed logs out until the entrance reports success. recovering says that the nodes may need time after a fault.
func (tr *trial) succeed(recovering bool) error {
	// An earlier attempt may have become durable since. Its credential is then refused, which also claims success.
	mayBeDurable := recovering && tr.entrance.endsCredential
	var wrong error
	err := untilSuccess(func() error {
		began := time.Now()
		got := tr.entrance.logOut(tr)
		slow := time.Since(began) >= timedOut
		if got.is(replyDone) || mayBeDurable && got.is(replyTokenRefused) {
			tr.failed, tr.succeeded = false, true
			return nil
		}
		err := fmt.Errorf("got %v; want %v", got, replyDone)
		mayFail := recovering || slow || tr.entry.isStrict // A strict node answers 503 at once while it lacks its lease.
		if got.is(replyUnconfirmed|replyUnavailable) && mayFail {
			mayBeDurable = mayBeDurable || slow || tr.entrance.endsCredential
			return err
		}
		wrong = err
		return nil
	})
	return errors.Join(err, wrong)
}

// ended returns how much the logout must have ended.
func (tr *trial) ended() reach {
	switch {
	case !tr.succeeded:
		return endsNothing
	case tr.condition.expired && tr.entrance.ends == endsTokenOrIdleSession:
		return endsSession
	}
	return tr.entrance.ends
}

// checkAcceptingNode does not wait: the node that reported success must refuse the token at once.
func (tr *trial) checkAcceptingNode() error {
	if !tr.succeeded {
		return nil
	}
	return tr.entry.expectAccess(tr.target, false)
}

func (tr *trial) checkOtherNodes() error {
	var target, other error
	switch tr.ended() {
	case endsNothing:
		target = tr.expectRefresh(tr.target)
	case endsToken, endsTokenOrIdleSession:
		target = errors.Join(tr.expectAccessEnded(tr.target), tr.expectRefresh(tr.target))
	case endsSession, endsUser:
		target = tr.expectEnded(tr.target)
	}
	switch {
	case target != nil:
		return fmt.Errorf("the session that was logged out: %w", target)
	case tr.ended() == endsUser:
		other = tr.expectEnded(tr.other)
	case !tr.other.lost:
		other = tr.expectAlive(tr.other)
	}
	if other != nil {
		return fmt.Errorf("the user's other session: %w", other)
	}
	if tr.granted != nil {
		if err := tr.expectAlive(*tr.granted); err != nil {
			return fmt.Errorf("the session that the login began: %w", err)
		}
	}
	return nil
}

func (tr *trial) logInAgain() error {
	next, err := tr.target.issuer.logInAgain(tr.user)
	if err != nil {
		return err
	}
	return tr.expectAlive(next)
}

// untilSuccess calls try until it returns nil. If [fixtures.Poll] gives up, it returns the last error.
func untilSuccess(try func() error) (err error) {
	fixtures.Poll(func() bool {
		err = try()
		return err == nil
	})
	return err
}
