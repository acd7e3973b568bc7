package compare

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/go-jose/go-jose/v4"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/internal/testing/proc"
	"rescind/token"
)

// frontRevoked is how many other tokens are revoked beforehand.
const frontRevoked = 100_000

// Front compares /v1/check over keep-alive connections with nginx that answers
// 200 to everything, and with what a user would write instead: golang-jwt and a
// Redis EXISTS. Each server is a process of its own.
func Front(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("front", flag.ContinueOnError)
	b := &frontBench{comparison: comparison{r: r}}
	fs.IntVar(&b.callers, "connections", 64, "keep-alive connections")
	fs.IntVar(&b.rounds, "rounds", 5, "rounds; the table shows the median of each figure")
	fs.DurationVar(&b.slice, "duration", 3*time.Second, "how long to measure, each round")
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if b.callers < 1 || b.rounds < 1 || b.slice <= 0 {
		return errors.New("use at least 1 connection, 1 round and a duration")
	}
	r.Title = "Forward-auth over HTTP"
	return b.run(ctx, "", b.startNode, b.startNginx, b.startAlternative, b.measureFronts)
}

type frontBench struct {
	comparison
	live  []*fixture.Token
	steps report.Steps
	rows  []report.Label
}

// add starts a server, and adds a step that measures it. The CPU time of the helpers counts as the server's.
func (b *frontBench) add(ctx context.Context, key string, s fixture.Service, helpers ...*fixture.Service) error {
	server, err := b.f.Service(ctx, s)
	b.rows = append(b.rows, report.Label{s.Name, key})
	b.steps.Add(s.Name, func() (err error) {
		conns := make([]*fixture.CheckConn, b.callers)
		for i := range conns {
			if conns[i], err = fixture.DialCheck(server.Addr, b.slice+time.Minute); err != nil {
				return err
			}
			defer conns[i].Close()
		}
		return b.loop(append(helpers, server)...).Sample(ctx, b.r, "front."+key+".", func(caller, i int) error {
			return conns[caller].Check(b.live[(caller*len(b.live)/b.callers+i)%len(b.live)].Raw)
		})
	})
	return err
}

func (b *frontBench) startNode(ctx context.Context) error {
	command := func(addr string) *exec.Cmd {
		return fixture.Self("front-ours", addr, string(b.pool.Trust.JWKS), b.f.Dir)
	}
	return b.add(ctx, "ours", fixture.Service{Name: "Rescind /v1/check", Command: command})
}

const nginxConfig = `daemon off; pid nginx.pid; error_log stderr; worker_processes auto;
events { worker_connections 1024; }
http { access_log off; keepalive_requests 1000000000; server { listen %s reuseport; location / { return 200; } } }`

func (b *frontBench) startNginx(ctx context.Context) error {
	program, err := proc.Find(ctx, "nginx", "nginx")
	if err != nil {
		return err
	}
	command := func(addr string) *exec.Cmd {
		config := filepath.Join(b.f.Dir, "nginx.conf")
		cmd := exec.Command(program, "-p", b.f.Dir, "-c", config)
		cmd.Err = os.WriteFile(config, fmt.Appendf(nil, nginxConfig, addr), 0o600)
		return cmd
	}
	return b.add(ctx, "nginx", fixture.Service{Name: "nginx, always 200", Command: command, Signal: syscall.SIGTERM})
}

func (b *frontBench) startAlternative(ctx context.Context) error {
	store, err := newRedis(ctx, b.f)
	if err != nil {
		return err
	}
	command := func(addr string) *exec.Cmd {
		return fixture.Self("front-rival", addr, string(b.pool.Trust.JWKS), b.f.Dir, store.Addr)
	}
	return b.add(ctx, "rival", fixture.Service{Name: "golang-jwt + Redis EXISTS", Command: command}, store)
}

func (b *frontBench) measureFronts(ctx context.Context) (err error) {
	if b.live, err = b.pool.Fresh(1000); err != nil {
		return err
	}
	if err := b.r.Interleave(ctx, b.rounds, b.steps); err != nil {
		return err
	}
	g := report.Grid{
		Title: fmt.Sprintf("%d keep-alive connections, 1,000 tokens (ES256)", b.callers),
		Caption: "Load and servers share the processors. Each connection sends its next request when it has the " +
			"answer (closed loop), so this is throughput, not the latency at a given rate.",
		Prefix: "front.*.", Rows: b.rows, Columns: measure.ThroughputColumns,
	}
	for _, other := range []string{"nginx", "rival"} {
		g.Columns = append(g.Columns, report.Label{"times " + other, "ratio." + other})
		for _, row := range b.rows {
			name := "front." + row[1]
			b.r.Ratio(name+".ratio."+other, name+".per_second", "front."+other+".per_second", report.Higher)
		}
	}
	b.r.Grid(g)
	return nil
}

// ServeFront is a server of bench front. Its arguments are its address, the keys that it trusts, a directory, and for
// the alternative the address of Redis.
func ServeFront(ctx context.Context, args []string, _ *report.Result) error {
	var keys jose.JSONWebKeySet
	if len(args) < 3 || json.Unmarshal([]byte(args[1]), &keys) != nil || len(keys.Keys) != 1 {
		return errors.New("only bench front starts this command")
	}
	return fixture.With(args[2], func(f *fixture.Fixture) (err error) {
		var h http.Handler
		if len(args) == 3 {
			h, err = frontOurs(ctx, f, []byte(args[1]))
		} else {
			h, err = frontAlternative(ctx, redisKeys{newRedisClient(f, args[3])}, keys.Keys[0].Key)
		}
		if err != nil {
			return err
		}
		if _, err := f.Serve(args[0], h); err != nil {
			return err
		}
		<-ctx.Done()
		return nil
	})
}

// frontOurs serves a single Rescind node without peers.
func frontOurs(ctx context.Context, f *fixture.Fixture, jwks []byte) (http.Handler, error) {
	node, err := f.OpenNode(ctx, nil)
	if err != nil {
		return nil, err
	}
	api, _, err := f.API(node, token.TrustedIssuer{
		Issuer: fixture.Issuer, Audience: []string{fixture.Audience}, Algorithms: []string{"ES256"}, JWKS: jwks,
	}, nil)
	if err != nil {
		return nil, err
	}
	return api.Handler(), fixture.RevokeMany(ctx, node, frontRevoked)
}

// frontAlternative verifies with golang-jwt, and then asks Redis whether the jti is on the denylist.
func frontAlternative(ctx context.Context, list redisKeys, key any) (http.Handler, error) {
	_, err := list.fill(ctx, frontRevoked)
	alternative := withGolangJWT(&fixture.Signer{Alg: "ES256", Public: key}, list)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t := &fixture.Token{Raw: strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")}
		if refused, err := alternative.check(r.Context(), t); refused || err != nil {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}), err
}
