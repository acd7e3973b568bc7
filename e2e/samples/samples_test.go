package samples

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

func TestMain(m *testing.M) { launch.Main(m, 2) }

// sample is the first Go block of a page. One program holds all samples, because each link takes seconds.
type sample struct {
	page     string
	function string // The sample's Serve or main gets this name, by which testdata/main.go calls it.

	protected, logout string // These are routes of the sample.
	readsBody         string // This route answers only when the request's body has arrived.
}

var samples = []sample{
	{
		page: "README.md", function: "readme",
		protected: "GET /me", logout: "POST /logout", readsBody: "POST /login",
	},
	{
		page: "docs/library/sessions.md", function: "serveSessions",
		protected: "GET /api/", logout: "POST /auth/logout", readsBody: "POST /login",
	},
}

var secret = rand.Text() + rand.Text()

func TestSamplesLogOutAndShutDown(t *testing.T) {
	program := build(t)
	for _, s := range samples {
		t.Run(s.function, func(t *testing.T) {
			t.Parallel()
			database := sqltest.New(t, sqltest.Postgres)
			c := client{t: t, addr: launch.FreeAddr(t)}
			cmd := exec.Command(program, s.function)
			cmd.Env = []string{
				"ADDR=" + c.addr, "DATABASE_URL=" + database.URL(), "JWT_SECRET=" + secret,
				"RESCIND_GOSSIP_BIND=127.0.0.1:0",
			}
			process := launch.Start(t, s.page, cmd)
			process.Await("the sample listens", c.connects)

			token := mint(t)
			c.send(s.protected, token, "").expect(http.StatusOK)
			c.send(s.logout, token, "").expect(http.StatusOK)
			c.send(s.protected, token, "").expect(http.StatusUnauthorized)
			expectRegistered(t, database, "1")

			open := c.send(s.readsBody, mint(t), formFollows)
			open.expect(http.StatusContinue)
			process.End(syscall.SIGTERM)
			process.Await("the sample stops listening", func() bool { return !c.connects() })
			open.write(form)
			open.expect(http.StatusOK)

			process.ExpectSuccess()
			expectRegistered(t, database, "0")
		})
	}
}

var firstGoBlock = regexp.MustCompile("(?s)```go\npackage \\w+\n(.*?)```")

func build(t *testing.T) string {
	t.Helper()
	files := []string{"testdata/main.go"}
	for _, s := range samples {
		page, err := os.ReadFile("../../" + s.page)
		launch.Must(t, err)
		block := firstGoBlock.FindSubmatch(page)
		if block == nil {
			t.Fatalf("%s has no Go source file", s.page)
		}

		declaration := "func " + s.function + "("
		adapt := strings.NewReplacer("func Serve(", declaration, "func main(", declaration, `":8000"`, "addr")
		file := filepath.Join(t.TempDir(), s.function+".go")
		launch.Must(t, os.WriteFile(file, []byte("package main\n"+adapt.Replace(string(block[1]))), 0o600))
		files = append(files, file)
	}
	return launch.BuildFiles(t, "samples", files...)
}

// expectRegistered counts the replicas that a logout would wait for.
func expectRegistered(t *testing.T, database *sqltest.Database, want string) {
	t.Helper()
	got, err := database.Admin("SELECT count(*) FROM rescind_peers")
	launch.Must(t, err)
	if got = strings.TrimSpace(got); got != want {
		t.Errorf("%s replicas are registered, want %s", got, want)
	}
}

func mint(t *testing.T) string {
	t.Helper()
	now := time.Now().Unix()
	claims := jwt.MapClaims{"sub": "ada", "sid": rand.Text(), "iat": now, "exp": now + 600}
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret))
	launch.Must(t, err)
	return token
}

const (
	form = "user=ada"

	// With these headers, the server answers 100 as soon as its handler waits for the form.
	formFollows = "Expect: 100-continue\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: 8\r\n"
)

// client writes HTTP itself, so that it can stop in the middle of a request.
type client struct {
	t    *testing.T
	addr string
}

func (c client) connects() bool {
	conn, err := net.Dial("tcp", c.addr)
	return err == nil && conn.Close() == nil
}

// send writes the head of a request.
func (c client) send(route, token, headers string) request {
	c.t.Helper()
	conn, err := net.Dial("tcp", c.addr)
	launch.Must(c.t, err)
	c.t.Cleanup(func() { conn.Close() })
	launch.Must(c.t, conn.SetDeadline(time.Now().Add(fixtures.Patience)))

	r := request{t: c.t, conn: conn, responses: bufio.NewReader(conn)}
	r.write(fmt.Sprintf("%s HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\n%s\r\n", route, c.addr, token, headers))
	return r
}

type request struct {
	t         *testing.T
	conn      net.Conn
	responses *bufio.Reader
}

func (r request) write(text string) {
	r.t.Helper()
	_, err := io.WriteString(r.conn, text)
	launch.Must(r.t, err)
}

func (r request) expect(status int) {
	r.t.Helper()
	response, err := http.ReadResponse(r.responses, nil)
	launch.Must(r.t, err)
	defer response.Body.Close()
	if response.StatusCode != status {
		r.t.Fatalf("the status is %d, want %d", response.StatusCode, status)
	}
}
