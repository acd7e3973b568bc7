package sessions

import (
	"crypto/rand"
	"flag"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"sync"
	"testing"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

const password = "correct horse"

var isLong = flag.Bool("sessions.long", false, "run each failover with both imports, and 150 sessions for each burst")

func onlyLong(t *testing.T) {
	if !*isLong {
		t.Skip("the test needs -sessions.long")
	}
}

func TestMain(m *testing.M) { launch.Main(m, 4) }

// example returns the command line of examples/sessions.
func example(t *testing.T) []string {
	return []string{launch.Example(t, "sessions")}
}

// eachImport runs test with the command lines of bench/internal/sessionapp for packages auto and sqlguard.
func eachImport(t *testing.T, test func(t *testing.T, command []string)) {
	t.Parallel()
	for name, usesAuto := range map[string]bool{"auto": true, "sqlguard": false} {
		t.Run(name, func(t *testing.T) {
			if usesAuto {
				onlyLong(t) // The example uses package auto.
			}
			t.Parallel()
			program := launch.Build(t, "sessionapp", "rescind/bench/internal/sessionapp")
			test(t, []string{program, fmt.Sprint("-auto=", usesAuto)})
		})
	}
}

// fleet is the replicas of one application, and their load balancer. Only the test's goroutine changes the replicas.
type fleet struct {
	t     *testing.T
	env   []string
	judge judge.Judge

	mu      sync.Mutex // mu guards the fields below.
	serving []*replica
	turn    int
	devices []*device
}

type replica struct {
	*launch.Process
	url      *url.URL
	client   *http.Client
	requests sync.WaitGroup // A rollout lets these requests finish.
}

// newFleet starts two replicas.
func newFleet(t *testing.T, d *sqltest.Database, command []string) *fleet {
	dsn := d.DSN()
	if d.Server.Kind == sqltest.PgBouncer {
		dsn += "&default_query_exec_mode=exec"
	}
	f := &fleet{t: t, env: []string{
		"DATABASE_URL=" + dsn,
		"JWT_SECRET=" + rand.Text() + rand.Text(),
		"PASSWORD=" + password,
		"RESCIND_GOSSIP_BIND=127.0.0.1:0",
	}}
	f.start(command)
	f.start(command)
	return f
}

func (f *fleet) start(command []string) {
	addr := launch.FreeAddr(f.t)
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = append([]string{"LISTEN_ADDR=" + addr}, f.env...)
	r := &replica{
		Process: launch.Start(f.t, fmt.Sprint("the replica at ", addr), cmd),
		url:     &url.URL{Scheme: "http", Host: addr},
		client:  &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 32}, Timeout: fixtures.Patience},
	}
	f.t.Cleanup(f.reportViolations) // This runs before the cleanup that shows the log of a failed test.
	r.Await("the replica is ready", func() bool { return r.send(request{route: "GET /ready"}).status == http.StatusOK })

	f.mu.Lock()
	defer f.mu.Unlock()
	f.serving = append(f.serving, r)
}

// replaceOldest is one step of a rollout.
func (f *fleet) replaceOldest(command []string) {
	f.start(command)

	f.mu.Lock()
	oldest := f.serving[0]
	f.serving = f.serving[1:]
	f.mu.Unlock()

	oldest.requests.Wait()
	oldest.client.CloseIdleConnections()
	oldest.Stop()
}

// next returns the replica whose turn it is. That replica serves until done is called.
func (f *fleet) next() (r *replica, done func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.turn++
	r = f.serving[f.turn%len(f.serving)]
	r.requests.Add(1)
	return r, r.requests.Done
}

// ServeHTTP passes a browser's request to the next replica.
func (f *fleet) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	r, done := f.next()
	defer done()
	proxy := httputil.NewSingleHostReverseProxy(r.url)
	proxy.Transport = r.client.Transport
	proxy.ServeHTTP(w, request)
}

// audit asks every replica about both tokens of every device. All faults and all traffic must have ended.
func (f *fleet) audit() {
	for _, r := range f.serving {
		for _, d := range f.devices {
			if d.isLoggedOut { // The replica may still be catching up.
				r.Await(fmt.Sprint(d.accessToken, " is refused"), func() bool {
					return r.send(d.withAccessToken("GET /me")).status == http.StatusUnauthorized
				})
			}
			d.auditAt(r)
		}
	}
	f.t.Logf("%d sessions: %+v", len(f.devices), f.judge.Tally())
}

func (f *fleet) reportViolations() {
	for _, violation := range f.judge.Take() {
		f.t.Error(violation)
	}
}
