//go:build ignore

// This file extends main.go for the releases whose Rotate keeps two counters for each session. Only a token that is a
// minute old advances them, so the recording takes two minutes. These sessions therefore have members of their own.
//
// The zip file gets these entries:
//
//	sessions/data/          the data directory of the member "disk"
//	sessions/backup         that member's backup
//	sessions/memory-backup  the backup of the member "memory"
//	sessions/shared-log/    the store of a NATS server with the shared log of the member "shared-log"
//	sessions/NAME.json      the sessions of each member, as a list of the type session
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cluster"
	"rescind/guard"
)

// refreshEvery exceeds the age from which the use of a token advances the counters.
const refreshEvery = 62 * time.Second

// habits says how often each kind of client refreshes in each of the two rounds. A second refresh in one round uses a
// young token, which gets a record of its own beside the counters.
var habits = map[string][2]int{"once": {1, 0}, "steady": {1, 1}, "hasty": {1, 2}}

// session is the chain of refresh tokens of one login. Rotate has retired all but the last one.
type session struct {
	ID             string
	RetryUntilUsed bool
	Tokens         []string

	// Next is the index of the token that a test presents. A replay ends a session, so each habit has one session for
	// each of its tokens.
	Next int

	habit [2]int
}

// clients holds the sessions at one member, and a guard for each value of RetryUntilUsed.
type clients struct {
	node     *cluster.Node
	guards   map[bool]*guard.Guard
	sessions []*session
	due      time.Time // The next round begins at this time.
}

func init() {
	slowRecorders = append(slowRecorders, sessionsOnDisk, sessionsInMemory, sessionsInSharedLog)
}

func sessionsOnDisk(dir string) {
	backup := recordSessions(dir, "disk", cluster.Config{DataDir: filepath.Join(dir, "sessions", "data")})
	writeFile(filepath.Join(dir, "sessions", "backup"), backup)
}

func sessionsInMemory(dir string) {
	backup := recordSessions(dir, "memory", cluster.Config{Memory: &cluster.Memory{}})
	writeFile(filepath.Join(dir, "sessions", "memory-backup"), backup)
}

func sessionsInSharedLog(dir string) {
	url, stop := startNATS(filepath.Join(dir, "sessions", "shared-log"))
	defer stop()
	recordSessions(dir, "shared-log", cluster.Config{
		NATS:      &cluster.NATS{URL: url},
		SharedLog: &cluster.SharedLog{MaxBytes: 16 << 20, DangerouslyAssumeSync: true},
	})
}

// recordSessions runs a member for both rounds, and returns its backup.
func recordSessions(dir, store string, cfg cluster.Config) []byte {
	node := openMember(cfg)
	c := logIn(node)
	c.refresh(0)
	c.refresh(1)
	c.finish(dir, store)
	return backUpAndClose(node)
}

func logIn(node *cluster.Node) *clients {
	time.Sleep(time.Second) // iat has whole seconds, and a list in memory refuses tokens from before its start.
	c := &clients{node: node, guards: map[bool]*guard.Guard{}}
	for _, retry := range []bool{false, true} {
		c.guards[retry] = must(guard.New(ctx, node, guard.Config{
			Secret: guardSecret, Lifetime: lifetime, RetryUntilUsed: retry, Logger: quiet,
		}))
		for name, habit := range habits {
			for next := range 1 + habit[0] + habit[1] {
				id := fmt.Sprintf("%s/retry=%v/token=%d", name, retry, next)
				s := &session{ID: id, RetryUntilUsed: retry, Next: next, habit: habit}
				s.mintNext()
				c.sessions = append(c.sessions, s)
			}
		}
		// A guard's first token adds the statement of names, whose records must not count for a session.
		must(c.guards[retry].CheckRefresh(ctx, c.sessions[0].Tokens[0]))
	}
	c.due = time.Now().Add(refreshEvery)
	return c
}

// refresh waits for a round, and then lets each client refresh as its habit says.
func (c *clients) refresh(round int) {
	time.Sleep(time.Until(c.due))
	for _, s := range c.sessions {
		before := c.node.Status().Records
		for range s.habit[round] {
			must(c.guards[s.RetryUntilUsed].Rotate(ctx, s.Tokens[len(s.Tokens)-1]))
			s.mintNext()
		}
		want := max(0, s.habit[round]-1) // These are the records of young tokens.
		if round == 0 {
			want += 2
		}
		added := int(c.node.Status().Records - before)
		countsYoungTokens := s.habit[round] > 1 && added == want+1 // The later releases have a third counter for that.
		if added != want && !countsYoungTokens {
			log.Fatalf("session %s has added %d records, want %d; it may have no counters", s.ID, added, want)
		}
	}
	c.due = time.Now().Add(refreshEvery)
}

func (c *clients) finish(dir, store string) {
	for _, g := range c.guards {
		check(g.Close())
	}
	writeFile(filepath.Join(dir, "sessions", store+".json"), must(json.Marshal(c.sessions)))
}

func (s *session) mintNext() {
	now := time.Now()
	claims := jwt.MapClaims{
		"sub": "user of " + s.ID, "sid": s.ID, "jti": fmt.Sprint(s.ID, "/", len(s.Tokens)), "token_type": "refresh",
		"iat": now.Unix(), "exp": now.Add(lifetime).Unix(),
	}
	s.Tokens = append(s.Tokens, must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(guardSecret)))
}

func writeFile(path string, content []byte) {
	check(os.MkdirAll(filepath.Dir(path), 0o700))
	check(os.WriteFile(path, content, 0o600))
}
