package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/testing/cleanenv"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

// asReplica is the variable that makes the test binary run the program.
const asReplica = "RUN_AS_REPLICA"

const testSecret = "a secret of thirty-two bytes ..."

var tokenAge = flag.Duration("mix.age", 0, "let the clients of TestThreeReplicas wait this long between refreshes")

func TestMain(m *testing.M) {
	if os.Getenv(asReplica) != "" {
		main()
		return
	}
	defer sqltest.StopShared()
	m.Run()
}

func freeAddr(t *testing.T) string {
	addr, err := proc.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// startReplicas runs the program as three processes, and returns their addresses once all are ready.
func startReplicas(t *testing.T) (addrs []string) {
	free := func() string { return freeAddr(t) }
	seed := free()
	for i, gossip := range []string{seed, free(), free()} {
		addrs = append(addrs, free())
		cmd := exec.Command(os.Args[0])
		cmd.Env = []string{
			asReplica + "=1", cleanenv.Keep, "LISTEN_ADDR=" + addrs[i], "JWT_SECRET=" + testSecret,
			"RESCIND_CLUSTER_KEY=" + strings.Repeat("5a", 32), "RESCIND_GOSSIP_JOIN=" + seed, "RESCIND_GOSSIP_BIND=" + gossip,
			"RESCIND_STORE_EMPTY_UNTIL=" + time.Now().Add(time.Hour).Format(time.RFC3339), // The clients' tokens are older.
		}
		replica, err := proc.Start(fmt.Sprint("replica ", i), cmd)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { replica.Stop(syscall.SIGTERM, 10*time.Second) })
		err = replica.Await(t.Context(), time.Minute, func(ctx context.Context) bool {
			status, _ := proc.Get(ctx, http.DefaultClient, "http://"+addrs[i]+"/ready")
			return status == http.StatusOK
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return addrs
}

// phone is a client that sends each request to any replica.
type phone struct {
	*testing.T
	*rand.Rand
	addrs []string
}

// send returns the status and the tokens of an answer. It repeats a request that gets 503, as clients must.
func (p phone) send(addr, route string, with tokens, form string) (status int, got tokens) {
	method, path, _ := strings.Cut(route, " ")
	fixtures.Eventually(p.T, "an answer to "+route, func() bool {
		r, _ := http.NewRequestWithContext(p.Context(), method, "http://"+addr+path, strings.NewReader(form))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		if with.body != "" {
			r.Header.Set("Authorization", "Bearer "+with.body)
		}
		r.AddCookie(&http.Cookie{Name: refreshCookie, Value: with.refresh})
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		body, _ := io.ReadAll(answer.Body)
		status, got = answer.StatusCode, tokens{body: string(body)}
		for _, cookie := range answer.Cookies() {
			got.refresh = cookie.Value
		}
		return status != http.StatusServiceUnavailable && status != http.StatusAccepted
	})
	return status, got
}

func (p phone) expect(want int, route string, with tokens, form ...string) tokens {
	status, got := p.send(p.addrs[p.IntN(len(p.addrs))], route, with, strings.Join(form, "&"))
	if status != want {
		p.Errorf("%s answers %d, want %d: %s", route, status, want, got.body)
	}
	return got
}

// awaitRefusal waits until every replica refuses the access token. On a busy machine, a replica may lag behind the
// answer to a logout.
func (p phone) awaitRefusal(held tokens) {
	for _, addr := range p.addrs {
		fixtures.Eventually(p.T, "the session's end", func() bool {
			status, _ := p.send(addr, "GET /me", held, "")
			return status == http.StatusUnauthorized
		})
	}
}

// live plays one session, from its login to its logout or a thief's replay.
func (p phone) live(user string) {
	held := p.expect(200, "POST /login", tokens{}, "user="+user)

	// This token is as the program would have minted it earlier. Once newer ones are in use, it stands for a stolen one.
	session := decodeSession(p.T, held.refresh)
	stolen := tokens{refresh: signAt(p.T, session, time.Now().Add(-time.Hour))}
	pinned := phone{p.T, p.Rand, []string{p.addrs[p.IntN(len(p.addrs))]}} // On a busy machine, other replicas may lag.
	pinned.expect(200, "POST /refresh", stolen)
	time.Sleep(*tokenAge)

	for range 3 {
		switch p.IntN(3) {
		case 0: // The answer is lost, and the phone retries.
			p.expect(200, "POST /refresh", held)
			time.Sleep(*tokenAge)
		case 1: // Another tab refreshes at the same time.
			var tab sync.WaitGroup
			other := phone{p.T, rand.New(rand.NewPCG(p.Uint64(), 0)), p.addrs}
			tab.Go(func() { other.expect(200, "POST /refresh", held) })
			p.expect(200, "POST /refresh", held)
			tab.Wait()
		}
		held = p.expect(200, "POST /refresh", held)
		p.expect(200, "GET /me", held)
		time.Sleep(*tokenAge)
	}

	switch p.IntN(3) {
	case 0:
		p.expect(200, "POST /logout", held)
	case 1:
		p.expect(200, "POST /logout", tokens{}, "refresh_token="+held.refresh)
	case 2:
		if *tokenAge == 0 { // No ten seconds have passed, so the replay must be of a token that is older still.
			stolen.refresh = signAt(p.T, session, time.Now().Add(-2*time.Hour))
		}
		pinned.expect(401, "POST /refresh", stolen)
	}
	p.awaitRefusal(held)
	p.expect(401, "POST /refresh", held)
}

// TestThreeReplicas sends a mix of logins, refreshes, lost answers, replays and logouts to three processes. With
// -mix.age 65s, it waits in real time, so that repeats are late and tokens are old enough for the session's counters.
func TestThreeReplicas(t *testing.T) {
	addrs := startReplicas(t)
	var phones sync.WaitGroup
	for seed := range uint64(24) {
		phones.Go(func() { phone{t, rand.New(rand.NewPCG(seed, 0)), addrs}.live(fmt.Sprint("user", seed)) })
	}
	phones.Wait()
}

func decodeSession(t *testing.T, raw string) (session claims) {
	if _, _, err := jwt.NewParser().ParseUnverified(raw, &session); err != nil {
		t.Error(err)
	}
	return session
}

// signAt returns a refresh token of the session that was issued at the given time.
func signAt(t *testing.T, session claims, issued time.Time) string {
	session.ID = issued.String()
	session.IssuedAt, session.ExpiresAt = jwt.NewNumericDate(issued), jwt.NewNumericDate(issued.Add(refreshLifetime))
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, session).SignedString([]byte(testSecret))
	if err != nil {
		t.Error(err)
	}
	return raw
}
