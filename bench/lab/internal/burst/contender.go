package burst

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"sync/atomic"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/guard/sessions"
	"rescind/internal/testing/sqltest"
)

var (
	errRefused = errors.New("the replica answers 401")
	errBusy    = errors.New("the replica answers 503")
)

// contender is two replicas with one kind of pool. It has a database of its own.
type contender struct {
	key, name string // These name the contender in figures and in tables.
	program   string
	pool      pool

	// The bursts go to the replica loaded.
	loaded, quiet replica

	// These count the events of all bursts.
	logouts, leaked, busyLogouts, busyRefreshes atomic.Int64
}

func (c *contender) figure(name string) string { return "burst." + c.key + "." + name }

func (c *contender) start(ctx context.Context, f *fixture.Fixture, server *sqltest.Server, usesAuto bool) error {
	database, err := server.NewDatabase()
	if err != nil {
		return err
	}
	secret := rand.Text() + rand.Text()
	command := func(addr string) *exec.Cmd {
		cmd := exec.Command(c.program,
			fmt.Sprint("-auto=", usesAuto), fmt.Sprint("-open=", c.pool.open), fmt.Sprint("-idle=", c.pool.idle))
		cmd.Env = []string{
			"LISTEN_ADDR=" + addr,
			"DATABASE_URL=" + database.DSN(),
			"JWT_SECRET=" + secret,
			"RESCIND_GOSSIP_BIND=127.0.0.1:0",
		}
		return cmd
	}

	for _, r := range []*replica{&c.loaded, &c.quiet} {
		service, err := f.Service(ctx, fixture.Service{Name: c.name, Command: command})
		if err != nil {
			return err
		}
		r.url = "http://" + service.Addr
		r.client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 10_000}, Timeout: time.Minute}
		f.Defer(r.client.CloseIdleConnections)
	}
	return nil
}

// replica is the client of one process.
type replica struct {
	url    string
	client *http.Client
}

// login starts a session of a new user.
func (r replica) login(ctx context.Context) (tokens sessions.Tokens, _ error) {
	body, err := r.send(ctx, "POST /phone/login", "", "user="+rand.Text())
	if err != nil {
		return tokens, err
	}
	err = json.Unmarshal(body, &tokens)
	return tokens, err
}

func (r replica) refresh(ctx context.Context, tokens sessions.Tokens) error {
	_, err := r.send(ctx, "POST /auth/refresh", "", "refresh_token="+tokens.RefreshToken)
	return err
}

// logout presents only the refresh token, so that the replica must read the session's row.
func (r replica) logout(ctx context.Context, tokens sessions.Tokens) error {
	_, err := r.send(ctx, "POST /auth/logout", "", "refresh_token="+tokens.RefreshToken)
	return err
}

func (r replica) check(ctx context.Context, tokens sessions.Tokens) error {
	_, err := r.send(ctx, "GET /me", tokens.AccessToken, "")
	return err
}

func (r replica) send(ctx context.Context, route, bearer, form string) ([]byte, error) {
	method, path, _ := strings.Cut(route, " ")
	request, err := http.NewRequestWithContext(ctx, method, r.url+path, strings.NewReader(form))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if bearer != "" {
		request.Header.Set("Authorization", "Bearer "+bearer)
	}

	response, err := r.client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)

	switch response.StatusCode {
	case http.StatusOK:
		return body, err
	case http.StatusUnauthorized:
		return nil, errRefused
	case http.StatusServiceUnavailable:
		return nil, errBusy
	}
	return nil, fmt.Errorf("%s answers %d: %s", route, response.StatusCode, body)
}
