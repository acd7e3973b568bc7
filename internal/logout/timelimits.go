package logout

import (
	"time"

	"rescind"
)

// These are all of a logout's own time limits, in the order in which a logout meets them. During step 2, the node
// applies further limits of its own; see cluster/waits.go.
//
//	step                       limit              applies to
//	1. after a freeze          hangUpWait         a request over HTTP
//	                           catchUpWait        a provider's account event
//	2. storing and confirming  MaxWait            a request that sets ?timeout=
//	                           proxiedWait        any other request through a proxy
//	                           LocalWait          any other logout with rescind.AckLocal
//	                           DefaultAckTimeout  any other logout
//	                           afterFailureWait   the remaining records, after one has failed
//	3. the user's next login   restOfSecond       a user's own request at a server, and a global revocation
//	                           maxLoginWait       a guard, a backend and an administrator
//	                           answerWithin       a request with a deadline
const (
	// hangUpWait is how long net/http may take to notice that a connection was closed before its request was read.
	// hasHungUp waits in steps of hangUpPoll, which together take longer on a busy machine.
	hangUpWait = 100 * time.Millisecond
	hangUpPoll = 5 * time.Millisecond

	// catchUpWait is how long AwaitCatchUp waits, and catchUpPoll how often it looks. A replica in memory needs more than
	// a second after a long pause.
	catchUpWait = 2 * time.Second
	catchUpPoll = 20 * time.Millisecond

	// MaxWait is the maximum of the parameter ?timeout=. It bounds how long a client can keep a revocation request open.
	MaxWait = time.Minute

	// proxiedWait is how long a logout that comes through a proxy waits for other nodes. After 1.2 s the proxies of
	// deploy/recipes give up on this node and ask the next.
	proxiedWait = time.Second

	// LocalWait limits a revocation that waits for no other node, because a disk may hang.
	LocalWait = 10 * time.Second

	// DefaultAckTimeout is the usual value of Service.AckTimeout.
	DefaultAckTimeout = 2 * time.Second

	// afterFailureWait is the timeout for the remaining revocations of a logout after one has failed. They are still
	// attempted, since many providers never retry.
	afterFailureWait = time.Millisecond

	// restOfSecond is the longest time from a cutoff of now to the next full second. It has an extra millisecond, because
	// a cutoff is rounded up.
	restOfSecond = time.Second + time.Millisecond

	// maxSlowClockWait limits the wait for a clock that is behind, so that one wrong clock does not stall all logouts.
	maxSlowClockWait = time.Second

	// maxLoginWait is the longest wait for a user's next login. It allows for a cutoff that lies ahead because clocks
	// differ. A cutoff further ahead comes from something else, such as a newer suspension, and waiting would not let the
	// user log in.
	maxLoginWait = rescind.MaxClockSkew + 2*time.Second

	// answerWithin is the time that a handler keeps for writing its answer before the request's deadline.
	answerWithin = 50 * time.Millisecond
)
