package sqlstore

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind/cluster"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

// logOutLongAgo logs a token out, and returns the version. More replicas than the log keeps positions for then start,
// log out and stop, and the last one compacts the log. All that takes the past ten minutes of a virtual clock.
func logOutLongAgo(t *testing.T, d *sqltest.Database, id string) (version string) {
	const starts = 150
	began := time.Now().Add(-10 * time.Minute)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(began))
		db := poolOf(t, d.URL())
		for i := range starts {
			r := must(tryOpen(t, db))(t)
			if i == 0 {
				version = r.revoke(t, id).Version
			}
			r.revoke(t, fmt.Sprint("later ", i))
			if i == starts-1 {
				time.Sleep(4 * time.Minute) // The first copy of the list still has the old position, and the second has not.
			}
			must(r, r.Close())(t)
		}
	})
	if first := admin(t, d, "SELECT MIN(seq) FROM rescind_log"); first == "1" {
		t.Fatal("the log has not been compacted")
	}
	return version
}

// statusWithVersion returns the status of a request that has a good token and the given version.
func statusWithVersion(t *testing.T, node guard.Node, version string) int {
	g := must(guard.New(t.Context(), node, guard.Config{
		Secret: secret, Lifetime: time.Hour, Logger: new(logbook).logger(),
	}))(t)
	defer g.Close()
	request := httptest.NewRequest(http.MethodGet, "/me", nil)
	request.Header.Set("Authorization", "Bearer "+mint(t, "good"))
	request.Header.Set(token.VersionHeader, version)
	answer := httptest.NewRecorder()
	g.Protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(answer, request)
	return answer.Code
}

func TestVersionOfALongGoneReplica(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		version := logOutLongAgo(t, d, "old")
		patient := func(c *cluster.Config) {
			c.VersionWait = 20 * time.Second // A busy machine can delay a read for seconds.
			c.Followers = &cluster.Followers{Listen: "127.0.0.1:0"}
		}
		wantAnswers := func(name string, changes ...func(*cluster.Config)) {
			r := open(t, d, append(changes, patient)...)
			defer r.Close()
			r.wantRevoked(t, "old")
			if status := statusWithVersion(t, r.Node, version); status != http.StatusOK {
				t.Fatalf("%s: a good token gets %d", name, status)
			}

			f := must(follower.Open(t.Context(), follower.Config{
				Parents: []string{r.FollowAddr()},
				Key:     stream.DeriveKeys(clusterKey, "rescind").FollowerText(),
				Logger:  r.log.logger(),
			}))(t)
			defer f.Close()
			fixtures.Eventually(t, name+": the follower accepts a good token", func() bool {
				return statusWithVersion(t, f, version) == http.StatusOK
			})
		}
		wantAnswers("without gossip")
		wantAnswers("with gossip", withGossip())

		// The replica was only frozen, and registers again. It has nothing to append, so its position stays unknown.
		hexOrigin, _, _ := strings.Cut(version, ".")
		origin := must(strconv.ParseUint(hexOrigin, 16, 64))(t)
		expires := time.Now().Add(time.Hour).Unix()
		admin(t, d, fmt.Sprintf("INSERT INTO rescind_peers VALUES ('rescind', %d, '', %d)", int64(origin), expires))
		wantAnswers("after the replica has woken")
	})
}

// A replica that cannot read the log may lack the logout of any other replica, also of one that it has never seen.
func TestVersionWaitsWhileTheLogCannotBeRead(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		db := poolOf(t, d.URL())
		db.SetMaxOpenConns(1)
		cutOff := must(tryOpen(t, db))(t)
		held := must(db.Conn(t.Context()))(t)
		defer held.Close()

		author := open(t, d)
		version := author.revoke(t, "unseen").Version
		author.Close()
		for attempt := range 2 {
			if status := statusWithVersion(t, cutOff.Node, version); status != http.StatusServiceUnavailable {
				t.Errorf("attempt %d gets %d", attempt, status)
			}
		}

		held.Close()
		fixtures.Eventually(t, "the version arrives", func() bool { return cutOff.WaitFor(t.Context(), version) == nil })
		cutOff.wantRevoked(t, "unseen")
	})
}
