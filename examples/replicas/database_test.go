package main

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"rescind/internal/testing/cleanenv"
	"rescind/internal/testing/proc"
	"rescind/internal/testing/sqltest"
)

var readme = flag.Bool("readme", false, "run TestREADMEProgramWithADatabase, which builds that program")

// deployment runs replicas of a program that get a secret, a cluster key and a database.
type deployment struct {
	*testing.T
	program   string
	protected string                     // protected is a route that needs a token.
	variables func(addr string) []string // variables makes the program listen on addr.
	url       string

	addrs    []string
	replicas []*proc.Process
}

// start starts three replicas at once, and waits until all listen.
func (d *deployment) start() {
	d.addrs, d.replicas = nil, nil
	for i := range 3 {
		addr, cmd := freeAddr(d.T), exec.Command(d.program)
		cmd.Env = append(d.variables(addr), cleanenv.Keep,
			"JWT_SECRET="+testSecret, "RESCIND_CLUSTER_KEY="+strings.Repeat("5a", 32), "DATABASE_URL="+d.url)
		replica, err := proc.Start(fmt.Sprint("replica ", i), cmd)
		if err != nil {
			d.Fatal(err)
		}
		d.Cleanup(replica.Kill)
		d.addrs, d.replicas = append(d.addrs, addr), append(d.replicas, replica)
	}
	for i, replica := range d.replicas {
		err := replica.Await(d.Context(), time.Minute, func(ctx context.Context) bool {
			status, _ := proc.Get(ctx, http.DefaultClient, "http://"+d.addrs[i]+"/")
			return status == http.StatusNotFound
		})
		if err != nil {
			d.Fatal(err)
		}
	}
}

func (d *deployment) expect(want, replica int, route string, with tokens, form string) tokens {
	d.Helper()
	status, got := phone{T: d.T}.send(d.addrs[replica], route, with, form)
	if status != want {
		d.Errorf("%s answers %d at replica %d, want %d: %s", route, status, replica, want, got.body)
	}
	got.body = strings.TrimSpace(got.body)
	return got
}

// survivesTotalRestarts stops all replicas, first gracefully and then not. New replicas must give the earlier answers.
func (d *deployment) survivesTotalRestarts() {
	d.url = sqltest.New(d.T, sqltest.Postgres).URL()
	d.start()
	answers := map[tokens]int{}
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		login := func(user string) tokens {
			return d.expect(200, 0, "POST /login", tokens{}, "user="+user+signal.String())
		}
		adaPhone, adaLaptop, bobPhone, bobLaptop := login("ada"), login("ada"), login("bob"), login("bob")
		d.expect(200, 1, "POST /logout", adaPhone, "")
		d.expect(200, 2, "POST /logout-everywhere", bobPhone, "")
		answers[adaPhone], answers[adaLaptop], answers[bobPhone], answers[bobLaptop] = 401, 200, 401, 401

		for _, replica := range d.replicas {
			replica.Stop(signal, time.Minute)
			if strings.Contains(replica.Output(), sqltest.Password) {
				d.Errorf("the log has the database's password:\n%s", replica.Output())
			}
		}
		d.start()
		for replica := range d.addrs {
			for held, want := range answers {
				d.expect(want, replica, d.protected, held, "")
			}
		}
	}
}

// newDeployment returns a deployment of this example, which has no database and no replica yet.
func newDeployment(t *testing.T) *deployment {
	return &deployment{T: t, program: os.Args[0], protected: "GET /me", variables: func(addr string) []string {
		return []string{asReplica + "=1", "LISTEN_ADDR=" + addr, "RESCIND_GOSSIP_BIND=" + freeAddr(t)}
	}}
}

func TestLogoutsOutliveAllReplicasWithADatabase(t *testing.T) {
	t.Parallel()
	newDeployment(t).survivesTotalRestarts()
}

func TestMySQLURL(t *testing.T) {
	u, err := url.Parse("mysql://app:p%40ss%2F@db.example/shop?tls=true")
	if err != nil {
		t.Fatal(err)
	}
	config, err := mysqlConfig(u)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := config.FormatDSN(), "app:p@ss/@tcp(db.example:3306)/shop?tls=true"; got != want {
		t.Errorf("the driver gets %s, want %s", got, want)
	}
}

func TestREADMEProgramWithADatabase(t *testing.T) {
	if !*readme {
		t.Skip("it runs with -readme, as in .ci/step replicas")
	}
	program := filepath.Join(t.TempDir(), "quickstart") // A test in docs keeps its source equal to the README's program.
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", program, "../quickstart")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	d := deployment{T: t, program: program, protected: "GET /me", variables: func(addr string) []string {
		return []string{"ADDR=" + addr}
	}}
	d.survivesTotalRestarts()
}

func TestBadDatabaseURLIsRefusedWithoutItsPassword(t *testing.T) {
	for _, rawURL := range []string{
		"postgres://app:hunter2%@127.0.0.1/app",
		"postgres://app:12/hunter2@127.0.0.1/app",
		"postgres://app:12?hunter2@127.0.0.1/app",
		"postgres://app:12#hunter2@127.0.0.1/app",
		"postgres://app:x@hunter2@127.0.0.1/app",
		"postgres://127.0.0.1/app?password=hunter2&sslmode=sometimes",
		"mysql://app:12/hunter2@127.0.0.1/app",
		"mysql://app:x@hunter2@127.0.0.1/app",
		"mysql://app:hunter2@127.0.0.1/app?timeout=soon",
		"mysql://127.0.0.1/app?password=hunter2",
		"sqlserver://app:hunter2@127.0.0.1/app",
		"app:hunter2@127.0.0.1/app",
	} {
		if _, err := openDatabase(rawURL); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s gets the error %v", rawURL, err)
		}
	}
}

func TestWrongDatabasePasswordFailsTheStart(t *testing.T) {
	t.Setenv("DATABASE_URL", strings.Replace(sqltest.New(t, sqltest.Postgres).URL(), sqltest.Password, "hunter2", 1))
	t.Setenv("JWT_SECRET", testSecret)
	t.Setenv("RESCIND_CLUSTER_KEY", strings.Repeat("5a", 32))
	t.Setenv("RESCIND_GOSSIP_BIND", freeAddr(t))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	got := fmt.Sprint(run(ctx))
	if !strings.Contains(got, "password authentication failed") || strings.Contains(got, "hunter2") {
		t.Errorf("the start ends with: %s", got)
	}
}
