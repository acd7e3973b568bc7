package server

// This file compares what users did with all that an operator sees of it.

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/filter"
	"rescind/follow/stream"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/testing/fixtures"
)

// The settings of the shop make a logout take as many records as it can.
const (
	shopSecret  = "q8Zr4vN1xT7bK2mW9cY5hJ3fL6dS0gPa"
	shopIssuers = "- {issuer: shop, hs256-secret-file: %q, subject-claim: uid, auth-time: true}\n"
)

// countedSite has three members and a follower, and remembers what its users have done.
type countedSite struct {
	*cluster
	first, second, follower *site.Node

	events   []string                      // each is a kind and a digest, such as "revoked 01ab…"
	live     map[string]int                // the revocations, by scope
	accepted map[*site.Node]map[string]int // the revocations that each member has accepted since its start, by scope
	banned   int
}

func newCountedSite(t *testing.T) *countedSite {
	c := newDrillCluster(t, drillMembers+1)
	c.write("shop.secret", shopSecret)
	c.write("issuers.yaml", fmt.Sprintf(shopIssuers, c.file("shop.secret")))
	c.write("follower.key", c.keys("follower"))

	members := c.nodes[:drillMembers]
	feeds := freeAddrs(t, len(members))
	for i, n := range members {
		n.Args = slices.Concat(namedMembers, gossipAmong(n, members), []string{
			"--cluster.key-file", c.file("cluster.key"), "--follow.listen", feeds[i], firstDeployment(),
		})
	}
	c.nodes[drillMembers].Args = []string{"--follow.key-file", c.file("follower.key"), "--cluster.follow", feeds[0]}

	return &countedSite{
		cluster: c, first: c.nodes[0], second: c.nodes[1], follower: c.nodes[drillMembers], live: map[string]int{},
	}
}

// restart starts all nodes from program, and stops those that run before that.
func (s *countedSite) restart(program string) {
	stopAll(s.Running())
	s.Program.Path = program
	s.Run(s.nodes...)
	s.accepted = map[*site.Node]map[string]int{s.first: {}, s.second: {}}
}

// shopToken returns a token of user. An empty session gives a token without one.
func (s *countedSite) shopToken(user, session string) string {
	now := time.Now()
	claims := jwt.MapClaims{
		"iss": "shop", "uid": user, "sub": user + "@shop.example", "jti": rand.Text(),
		"auth_time": now.Unix(), "iat": now.Unix(), "exp": now.Add(10 * time.Minute).Unix(),
	}
	if session != "" {
		claims["sid"] = session
	}
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(shopSecret))
	s.Must(err)
	return raw
}

// act sends a request that must cause one event of that kind, or none if kind is empty. It returns the scope of the
// receipt.
func (s *countedSite) act(n *site.Node, route, bearer, kind string) (scope string) {
	s.T.Helper()
	got := n.Send(route+"?ack=all&timeout=1m", bearer)
	var receipt struct{ Scope, Digest, Version string }
	if err := json.Unmarshal([]byte(got.Body), &receipt); err != nil || got.Status > http.StatusCreated {
		n.Failf("%s gets %d %s", route, got.Status, got.Body)
	}
	if kind != "" {
		s.events = append(s.events, kind+" "+receipt.Digest)
	}

	for _, other := range s.nodes { // The events then have one order at all nodes.
		s.awaitVersion(other, receipt.Version)
	}
	return receipt.Scope
}

// awaitVersion waits until n has all records up to version.
func (s *countedSite) awaitVersion(n *site.Node, version string) {
	ask := request{addr: n.Addr(), route: "GET /v1/check", bearer: s.shopToken("other", "other")}.build(s.workspace.t)
	ask.Header.Set("Rescind-Version", version)
	fixtures.Eventually(s.T, fmt.Sprint(n, " has the version ", version), func() bool {
		response, err := client.Do(ask)
		s.Must(err)
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK
	})
}

// revoke is act for a logout or a ban of somebody new.
func (s *countedSite) revoke(n *site.Node, route, bearer, kind string) {
	s.T.Helper()
	scope := s.act(n, route, bearer, kind)
	s.live[scope]++
	if n == s.follower {
		n = s.first
	}
	s.accepted[n][scope]++
}

// runUsers carries out the known list of logouts, bans and lifts, for users whose names begin with prefix.
func (s *countedSite) runUsers(prefix string) {
	s.revoke(s.first, "DELETE /v1/session", s.shopToken(prefix+"ada", prefix+"phone"), "revoked")
	s.revoke(s.follower, "DELETE /v1/session", s.shopToken(prefix+"ben", ""), "revoked")
	s.revoke(s.second, "DELETE /v1/sessions", s.shopToken(prefix+"cem", prefix+"laptop"), "revoked")

	subjects := "POST /v1/subjects/" + prefix
	s.revoke(s.first, subjects+"eve/suspend", site.AdminToken, "suspended")
	s.banned++

	// A lifted ban remains as a logout of its user. Lifting no ban revokes nothing, and is no event.
	s.revoke(s.second, subjects+"mallory/suspend", site.AdminToken, "suspended")
	s.act(s.first, subjects+"mallory/reinstate", site.AdminToken, "reinstated")
	s.act(s.second, subjects+"trent/reinstate", site.AdminToken, "")
}

// watchUsers is runUsers, and checks that 'rescind watch' and the dashboard list just its events at each node.
func (s *countedSite) watchUsers(prefix string) {
	watchers := map[*site.Node]*launch.Process{}
	for _, n := range s.nodes {
		watchers[n] = s.start(at(n.Addr(), "watch")...)
	}

	// Nothing shows when a command has connected, so logouts mark the start and the end.
	mark := func() string {
		s.revoke(s.first, "DELETE /v1/session", s.shopToken("mark", rand.Text()), "revoked")
		return s.events[len(s.events)-1]
	}
	for _, watcher := range watchers {
		watcher.Await("it prints an event", func() bool {
			mark()
			return len(watchedEvents(watcher)) > 0
		})
	}
	start := mark()
	s.runUsers(prefix)
	end := mark()

	want := s.events[slices.Index(s.events, start):]
	for n, watcher := range watchers {
		for view, events := range map[string]func() []string{
			"watch":         func() []string { return watchedEvents(watcher) },
			"the dashboard": func() []string { return listedEvents(s.dashboard(n)) },
		} {
			fixtures.Eventually(s.T, view+" has the last event", func() bool { return slices.Contains(events(), end) })
			got := events()
			got = got[max(0, slices.Index(got, start)):]
			if !slices.Equal(got, want) {
				s.T.Errorf("at %v, %s lists\n%s\nwant\n%s", n, view, strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		}
		watcher.Stop()
	}
}

// pairsIn returns the two groups of each match of pattern.
func pairsIn(text, pattern string) (pairs []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		pairs = append(pairs, match[1]+" "+match[2])
	}
	return pairs
}

func watchedEvents(watcher *launch.Process) []string {
	return pairsIn(watcher.Log(), `(revoked|suspended|reinstated) \w+ ([0-9a-f]{32})`)
}

// listedEvents returns the events of the dashboard's first page, the oldest first.
func listedEvents(page string) []string {
	events := pairsIn(page, `>(revoked|suspended|reinstated)</span>.*<code>([0-9a-f]{32})</code>`)
	slices.Reverse(events)
	return events
}

// dashboard signs in at n, and returns the first page.
func (s *countedSite) dashboard(n *site.Node) string {
	jar, err := cookiejar.New(nil)
	s.Must(err)
	browser := *client
	browser.Jar = jar

	form := url.Values{"token": {site.AdminToken}}.Encode()
	signIn := request{addr: n.Addr(), route: "POST /dashboard/sign-in", mediaType: formType, body: form}
	ask := signIn.build(s.workspace.t)
	ask.Header.Set("Accept", "text/html")
	response, err := browser.Do(ask)
	s.Must(err)
	defer response.Body.Close()

	page, err := io.ReadAll(response.Body)
	s.Must(err)
	return string(page)
}

func sumOf(byScope map[string]int) (sum int) {
	for _, n := range byScope {
		sum += n
	}
	return sum
}

// wantFigures compares the figures of each node, and the members' feeds, with what the users have done.
func (s *countedSite) wantFigures() {
	s.T.Helper()
	for _, n := range s.nodes {
		page := s.dashboard(n)
		for _, event := range listedEvents(page) {
			if !slices.Contains(s.events, event) {
				s.T.Errorf("the dashboard of %v lists %q, which nobody did", n, event)
			}
		}

		want := func(view, text, label string, figure int) {
			s.T.Helper()
			got := regexp.MustCompile(label + `(\d+)`).FindStringSubmatch(text)
			if got == nil || got[1] != strconv.Itoa(figure) {
				s.T.Errorf("at %v, %s has %q, want %d after %s", n, view, got, figure, label)
			}
		}
		want("status", s.run(at(n.Addr(), "status")...), `revocations +`, sumOf(s.live))
		want("the dashboard", page, `Live revocations</h2><p class="figure">`, sumOf(s.live))
		want("the dashboard", page, `Accepted here</h2><p class="figure">`, sumOf(s.accepted[n]))
		want("the dashboard", page, `Suspended users: `, s.banned)

		metrics := n.Send("GET /metrics", site.AdminToken).Body
		for _, scope := range rescind.Scopes() {
			name := scope.String()
			want("the dashboard", page, name+`</th><td class="number">`, s.live[name])
			want("/metrics", metrics, `rescind_revocations{scope="`+name+`"} `, s.live[name])
			if n != s.follower {
				want("/metrics", metrics, `revocations_accepted_total{scope="`+name+`"} `, s.accepted[n][name])
			}
		}
	}
	s.wantFeed(s.first)
	s.wantFeed(s.second)
}

// wantFeed checks that the feed of n has a record for each event, and the list's creation record. All its other records
// must be under a name that a reader looks up.
func (s *countedSite) wantFeed(n *site.Node) {
	s.T.Helper()
	keys, err := stream.ParseKeys(s.read("follower.key"))
	s.Must(err)
	digests := filter.New(filter.Options{Key: keys.Digests})

	got := send(s.workspace.t, n.Addr(), "GET /v1/feed", keys.ReaderTokens()[0])
	n.Expect("the feed", got, http.StatusOK)
	records, err := recordfmt.DecodeAll([]byte(got.Body[:len(got.Body)-recordfmt.Size]))
	s.Must(err)

	missing := map[string]bool{digests.Digest(recordfmt.CreationKey).String(): true}
	for _, event := range s.events {
		_, digest, _ := strings.Cut(event, " ")
		missing[digest] = true
	}
	name := sha256.Sum256([]byte("shop"))
	lookedUp := map[uint32]bool{}
	for _, issuer := range []string{"shop", "urn:rescind:stand-in:" + base64.RawURLEncoding.EncodeToString(name[:])} {
		lookedUp[digests.Digest(rescind.Key{Scope: rescind.ScopeIss, Issuer: issuer}).Issuer()] = true
	}

	for _, record := range records {
		named := cmp.Or(recordfmt.DecisionOf(record).Subject, record.Digest)
		if !lookedUp[named.Issuer()] && !missing[named.String()] {
			s.T.Errorf("the feed of %v has %+v, which no reader looks up", n, record)
		}
		delete(missing, named.String())
	}
	if len(missing) > 0 {
		s.T.Errorf("the feed of %v lacks %v", n, slices.Sorted(maps.Keys(missing)))
	}
}

func TestOperatorsSeeWhatUsersDid(t *testing.T) {
	t.Parallel()
	s := newCountedSite(t)
	for _, prefix := range []string{"before-", "after-"} {
		s.restart(launch.Rescind(t))
		s.wantFigures()
		s.watchUsers(prefix)
		s.wantFigures()
	}
}

func TestDrillUpgradeShowsWhatUsersDid(t *testing.T) {
	needDrills(t)
	if *drillFrom == "" {
		t.Skip("needs the last release; run .ci/nightly upgrade")
	}
	s := newCountedSite(t)
	s.restart(*drillFrom)
	s.runUsers("old-")

	s.restart(launch.Rescind(t))
	s.wantFigures()
	s.watchUsers("new-")
	s.wantFigures()
}
