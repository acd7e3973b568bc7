package samples

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/sqltest"
)

var restoredBans = flag.Int("samples.bans", 1200, "how many bans TestBackOfficeRestoresManyBans restores")

var bothDatabases = []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB}

// The steps share one fleet, whose replicas each have a pool of two connections. Each step has its own users.
func TestBackOffice(t *testing.T) {
	t.Parallel()
	for _, kind := range bothDatabases {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			o := newOffice(t, kind)
			for _, step := range []func(){
				o.refuseBadRequests, o.banListExplainAndLift, o.importAndKeepOtherBans, o.overtakeCalls,
				o.raceFreely, o.crashBeforeTheCall, o.crashAfterALateLift, o.loseTheList,
			} {
				o.fill(3)
				step()
				o.expectAgreement()
			}
		})
	}
}

func (o *office) refuseBadRequests() {
	r := o.replicas[0]
	customer := r.newToken("mallory")
	for _, route := range []string{ban("ada"), lift("ada"), "GET /bans/", "GET /bans/ada"} {
		r.call(route, customer, http.StatusForbidden)
	}
	r.send(ban("ada"), staff, "Sec-Fetch-Site: cross-site\r\n").expect(http.StatusForbidden)

	for _, route := range []string{
		"POST /bans/ada", "POST /bans/ada?reason=+", "POST /bans/ada?reason=caf%E9", banFor("ada", -time.Hour),
		ban("ada") + "&until=tomorrow", banFor("ada", time.Hour) + ";",
	} {
		r.call(route, staff, http.StatusBadRequest)
	}
	r.call(ban("nobody"), staff, http.StatusNotFound)
	if ends := o.ends(); len(ends) > 0 {
		o.t.Errorf("refused requests have stored rows: %v", ends)
	}
}

func (o *office) banListExplainAndLift() {
	a, b, c := o.replicas[0], o.replicas[1], o.replicas[2]
	stolen := a.newToken("ada")
	expectParts(o.t, c.asStaff("GET /bans/ada"), "Nothing is held")

	a.asStaff(ban("ADA"))
	b.asStaff(banFor("bob", 30*24*time.Hour))
	o.expect(http.StatusUnauthorized, stolen)
	o.expectNoLogin("ada")
	expectParts(o.t, c.asStaff("GET /bans/"), `"User":"ada","Actor":"grace","Reason":"fraud"`, `"User":"bob"`)
	expectParts(o.t, c.asStaff("GET /bans/ADA"), "is banned", `"Suspended":true`, `"Reason":"fraud"`)

	b.asStaff(lift("ada"))
	o.expect(http.StatusOK, c.logIn("ada", "", http.StatusOK))
	o.expect(http.StatusUnauthorized, stolen)
	expectParts(o.t, c.asStaff("GET /bans/ada"), "A former ban", `"Reason":"appeal"`)
	if list := c.asStaff("GET /bans/"); strings.Contains(list, "ada") {
		o.t.Errorf("the list has a lifted ban: %s", list)
	}

	a.asStaff(ban("brief"))
	o.insert("brief", time.Now().Unix()+3) // This shortens the ban, which has run out when loseTheList needs it.
	a.asStaff("POST /restore")
}

// importAndKeepOtherBans runs the page's import, while the table has an old lift and lacks the ban that followed it.
func (o *office) importAndKeepOtherBans() {
	r := o.replicas[0]
	imported, innocent := r.newToken("imported"), r.newToken("innocent")
	r.asStaff(ban("again"))
	o.sql("UPDATE bans SET ends_at = 0, created_at = 0 WHERE user_id = 'again'")

	o.sql(`CREATE TABLE users (id varchar(255), is_banned boolean);
		INSERT INTO users VALUES ('imported', true), ('innocent', false);` + find(o.t, bansPage, importSQL))
	r.asStaff("POST /restore")
	o.expect(http.StatusUnauthorized, imported)
	o.expect(http.StatusOK, innocent)
	o.expectNoLogin("again")

	r.asStaff(lift("again"))
}

// overtakeCalls lets the call for an older row reach Rescind after the call for a newer one.
func (o *office) overtakeCalls() {
	a, b := o.replicas[0], o.replicas[1]

	stolen := a.newToken("late-ban")
	a.overtake(ban("late-ban"), "late-ban", func() { b.asStaff(lift("late-ban")) })
	o.expect(http.StatusUnauthorized, stolen)

	a.overtake(lift("late-lift"), "late-lift", func() { b.asStaff(ban("late-lift")) })
	a.overtake(banFor("late-end", 10*time.Minute), "late-end", func() { b.asStaff(banFor("late-end", 5*time.Minute)) })

	o.insert("late-restore", noEnd)
	a.overtake("POST /restore", "late-restore", func() { b.asStaff(lift("late-restore")) })
}

func (o *office) raceFreely() {
	for round := range 3 {
		var requests sync.WaitGroup
		for i := range 12 {
			user := fmt.Sprint("racer-", i)
			for j, route := range []string{ban(user), lift(user), banFor(user, time.Hour), "POST /restore"} {
				requests.Go(func() { o.replicas[(round+i+j)%3].asStaff(route) })
			}
		}
		requests.Wait()
		o.expectAgreement()
	}
}

func (o *office) crashBeforeTheCall() {
	r := o.replicas[0]
	stolen := r.newToken("crash-ban")
	r.asStaff(ban("crash-lift"))
	r.asStaff(banFor("crash-longer", time.Hour))

	r.abandon(ban("crash-ban"), "crash-ban")
	r.abandon(lift("crash-lift"), "crash-lift")
	r.abandon(ban("crash-longer"), "crash-longer")
	o.killFirst()
	o.expectNoLogin("crash-ban")

	o.fill(3) // The new process restores at its start.
	o.expectAgreement()
	o.expect(http.StatusUnauthorized, stolen)
	o.expect(http.StatusOK, o.replicas[0].newToken("crash-lift"))
}

// crashAfterALateLift leaves the list without a ban that has succeeded. The thief must not get in meanwhile.
func (o *office) crashAfterALateLift() {
	a, b := o.replicas[0], o.replicas[1]
	stolen := a.newToken("thief")
	a.abandon(lift("thief"), "thief")
	b.asStaff(ban("thief"))

	a.hold("after-thief")
	a.asStaff("POST /release")
	a.awaitHeld("after-thief")
	o.killFirst()
	o.expect(http.StatusUnauthorized, stolen)
	o.expectNoLogin("thief")

	b.asStaff("POST /restore")
}

func (o *office) loseTheList() {
	o.restoreLogsNobodyOut()

	o.dropTablesOfRescind() // The running replicas write the list back.
	o.replicas[0].asStaff(ban("during-loss"))
	o.expectAgreement()

	for range 3 {
		o.killFirst()
	}
	o.dropTablesOfRescind()
	o.fill(3)
	o.expectNoLogin("bob")
	o.expectAgreement()

	for _, user := range []string{"ada", "brief"} {
		if status := o.replicas[0].statusOf(user); !status.EndedBefore.IsZero() {
			o.t.Errorf("the restore has logged out %s, who is not banned: %+v", user, status)
		}
	}
	o.restoreLogsNobodyOut()
}

// restoreLogsNobodyOut repeats a restore, while a user with a lifted ban and one with an ended ban are logged in.
func (o *office) restoreLogsNobodyOut() {
	lifted, ended := o.replicas[0].newToken("ada"), o.replicas[0].newToken("brief")
	for _, r := range o.replicas {
		calls := r.asStaff("GET /calls")
		r.asStaff("POST /restore")
		if after := r.asStaff("GET /calls"); after != calls {
			o.t.Errorf("a needless restore has raised the calls of the guard from %s to %s", calls, after)
		}
	}
	o.expect(http.StatusOK, lifted, ended)
}

// With "-samples.bans 100000 -v", this test also times a large restore.
func TestBackOfficeRestoresManyBans(t *testing.T) {
	t.Parallel()
	for _, kind := range bothDatabases {
		t.Run(string(kind), func(t *testing.T) {
			o := newOffice(t, kind)
			o.env = append(o.env, "RESTORE=on-request")
			o.importBans(*restoredBans)
			o.fill(3)

			for _, what := range []string{"the restore", "its repeat"} {
				began := time.Now()
				o.replicas[0].restoreAtLength()
				t.Logf("%s of %d bans took %v", what, *restoredBans, time.Since(began).Round(time.Millisecond))
			}

			users := o.listAll()
			if len(users) != *restoredBans {
				t.Fatalf("the pages of the list have %d bans, want %d", len(users), *restoredBans)
			}
			for i := len(users) - 1; i >= 0; i -= len(users)/100 + 1 {
				if r := o.replicas[i%3]; !r.statusOf(users[i]).Suspended {
					t.Errorf("%v lacks the ban of %s", r.Process, users[i])
				}
			}

			for _, r := range o.replicas {
				r.Stop()
				t.Logf("a replica has used %v of processor time", r.Wait().UserTime()+r.Wait().SystemTime())
			}
		})
	}
}

// restoreAtLength repeats a restore until it succeeds. It sets no timeout for the request.
func (r replica) restoreAtLength() {
	r.Await("the restore succeeds", func() bool {
		response, err := http.Post("http://"+r.addr+"/restore", "", nil)
		launch.Must(r.t, err)
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK
	})
}

// importBans inserts n rows, of which every second one has an end.
func (o *office) importBans(n int) {
	numbers := fmt.Sprintf("generate_series(1, %d) AS seq", n)
	if o.kind == sqltest.MariaDB {
		array := fmt.Sprintf("concat('[0', repeat(',0', %d), ']')", n-1)
		numbers = "JSON_TABLE(" + array + ", '$[*]' COLUMNS (seq FOR ORDINALITY)) numbers"
	}
	inAWeek := strconv.FormatInt(time.Now().AddDate(0, 0, 7).Unix(), 10)
	o.sql(fmt.Sprintf(`INSERT INTO bans (user_id, ends_at, created_at, actor, reason)
		SELECT concat('user-', seq), CASE WHEN seq %% 2 = 0 THEN %s ELSE %d END, 0, 'import', '' FROM %s`,
		inAWeek, noEnd, numbers))
}

// listAll returns the users on all pages of the list.
func (o *office) listAll() (users []string) {
	for after := ""; ; after = users[len(users)-1] {
		var page []struct{ User string }
		launch.Must(o.t, json.Unmarshal([]byte(o.replicas[1].asStaff("GET /bans/?after="+after)), &page))
		if len(page) == 0 {
			return users
		}
		for _, row := range page {
			users = append(users, row.User)
		}
	}
}
