package samples

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

const (
	bansPage = "docs/library/bans.md"
	staff    = "staff-grace" // This is the credential of the actor grace.
	noEnd    = 253402300799
)

var (
	firstSQL  = regexp.MustCompile("(?s)```sql\n(.*?)```")
	importSQL = regexp.MustCompile("(?s)```sql\n(INSERT .*?)```")
)

// office is a fleet of testdata/backoffice.
type office struct {
	fleet
	kind     sqltest.Kind
	database *sqltest.Database
}

func newOffice(t *testing.T, kind sqltest.Kind) *office {
	o := &office{t: t, kind: kind, database: sqltest.New(t, kind)}
	table := find(t, bansPage, firstSQL)
	driver := "pgx"
	if kind == sqltest.MariaDB {
		table = strings.Replace(table, "user_id varchar(255)", "user_id varbinary(255)", 1) // The page says so.
		driver = "mysql"
	} else {
		table = "SET ROLE " + sqltest.User + ";\n" + table
	}
	o.sql(table)

	o.env = []string{"DRIVER=" + driver, "DATABASE_DSN=" + o.database.DSN(), "RESCIND_GOSSIP_BIND=127.0.0.1:0"}
	return o
}

func buildOffice(t *testing.T) string {
	t.Helper()
	source := strings.Replace(find(t, bansPage, firstSourceFile), "*guard.Guard", "*heldGuard", 1)
	file := filepath.Join(t.TempDir(), "office.go")
	launch.Must(t, os.WriteFile(file, []byte("package main\n"+source), 0o600))
	return launch.BuildFiles(t, "backoffice", "testdata/backoffice/main.go", file)
}

// fill starts replicas until n are running.
func (o *office) fill(n int) {
	o.t.Helper()
	for len(o.replicas) < n {
		r := replica{t: o.t, addr: launch.FreeAddr(o.t), scheme: "Bearer"}
		cmd := exec.Command(buildOffice(o.t))
		cmd.Env = append([]string{"ADDR=" + r.addr, "JWT_SECRET=" + secret}, o.env...)
		r.Process = launch.Start(o.t, "backoffice", cmd)
		o.replicas = append(o.replicas, r)
	}
	for _, r := range o.replicas {
		r.Await("the replica listens", r.connects)
	}
}

// killFirst crashes the oldest replica.
func (o *office) killFirst() {
	o.replicas[0].Kill()
	o.replicas = o.replicas[1:]
}

func (o *office) sql(statements string) string {
	o.t.Helper()
	rows, err := o.database.Admin(statements)
	launch.Must(o.t, err)
	return rows
}

// insert adds a row, and makes no call.
func (o *office) insert(user string, endsAt int64) {
	o.t.Helper()
	o.sql(fmt.Sprintf(`INSERT INTO bans (user_id, ends_at, created_at, actor, reason)
		VALUES ('%s', %d, %d, 'import', '')`, user, endsAt, time.Now().Unix()))
}

func (o *office) dropTablesOfRescind() {
	o.t.Helper()
	o.sql("DROP TABLE IF EXISTS rescind_claims, rescind_clusters, rescind_keys, rescind_log, rescind_peers, " +
		"rescind_settings")
}

// ends returns the end in each user's latest row.
func (o *office) ends() map[string]time.Time {
	o.t.Helper()
	ends := map[string]time.Time{}
	for row := range strings.Lines(o.sql("SELECT concat(user_id, ' ', ends_at) FROM bans ORDER BY id")) {
		user, text, _ := strings.Cut(strings.TrimSpace(row), " ")
		seconds, err := strconv.ParseInt(text, 10, 64)
		launch.Must(o.t, err)
		ends[user] = time.Unix(seconds, 0)
	}
	return ends
}

// expectAgreement waits until every replica enforces the table. It gives up before the next restore of Office.Run could
// hide a fault, unless the test has already taken long.
func (o *office) expectAgreement() {
	o.t.Helper()
	deadline := time.Now().Add(20 * time.Second)
	for user, end := range o.ends() {
		for _, r := range o.replicas {
			var status guard.UserStatus
			fixtures.Poll(func() bool {
				status = r.statusOf(user)
				return enforces(status, end) || time.Now().After(deadline)
			})
			if !enforces(status, end) {
				o.t.Fatalf("the ban of %s ends at %v, but %v has the status %+v", user, end, r.Process, status)
			}
		}
	}
}

func enforces(status guard.UserStatus, end time.Time) bool {
	switch {
	case end.Before(time.Now()):
		return !status.Suspended
	case end.Unix() == noEnd:
		return status.Until.After(time.Now().AddDate(5, 0, 0))
	}
	return status.Until.Equal(end) || time.Until(end) > 14*24*time.Hour && status.Until.Sub(end).Abs() <= time.Minute
}

func (r replica) statusOf(user string) (status guard.UserStatus) {
	r.t.Helper()
	launch.Must(r.t, json.Unmarshal([]byte(r.asStaff("GET /status?user="+user)), &status))
	return status
}

// asStaff returns the body of a successful request. It repeats the request after 503, as the page tells the staff to.
func (r replica) asStaff(route string) (body string) {
	r.t.Helper()
	var status int
	fixtures.Poll(func() bool {
		status, body = r.try(route, staff)
		return status != http.StatusServiceUnavailable
	})
	if status != http.StatusOK {
		r.t.Errorf("%s at %v gets %d: %s", route, r.Process, status, body)
	}
	return body
}

func ban(user string) string  { return "POST /bans/" + user + "?reason=fraud" }
func lift(user string) string { return "POST /bans/" + user + "/lift?reason=appeal" }

func banFor(user string, span time.Duration) string {
	return ban(user) + "&until=" + time.Now().Add(span).UTC().Format(time.RFC3339)
}

// hold makes the replica's next call about a user stop at a point, such as "before-ada".
func (r replica) hold(point string) { r.asStaff("POST /hold?at=" + point) }

func (r replica) awaitHeld(point string) {
	r.t.Helper()
	r.Await("a call is held at "+point, func() bool { return len(r.Logged("held at "+point+".")) > 0 })
}

// overtake sends a request, and runs other when that request is about to call the guard about user.
func (r replica) overtake(route, user string, other func()) {
	r.t.Helper()
	r.hold("before-" + user)
	var request sync.WaitGroup
	request.Go(func() { r.asStaff(route) })
	r.awaitHeld("before-" + user)

	other()
	r.asStaff("POST /release")
	request.Wait()
}

// abandon sends a request that gets no answer, and returns when it is about to call the guard about user.
func (r replica) abandon(route, user string) {
	r.t.Helper()
	r.hold("before-" + user)
	r.send(route, staff, "")
	r.awaitHeld("before-" + user)
}

// newToken logs a user in until the token passes. A token from the second in which a ban has ended is refused.
func (r replica) newToken(user string) (token string) {
	r.t.Helper()
	r.Await(user+" can log in", func() bool {
		_, token = r.try("POST /login?name="+user, "")
		status, _ := r.try("GET /user", strings.TrimSpace(token))
		return status == http.StatusOK
	})
	return token
}

func (o *office) expectNoLogin(user string) {
	o.t.Helper()
	for _, r := range o.replicas {
		expectParts(o.t, r.logIn(user, "", http.StatusUnauthorized), `"reason":"suspended"`)
	}
}

func expectParts(t *testing.T, body string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(body, part) {
			t.Errorf("the answer lacks %s: %s", part, body)
		}
	}
}
