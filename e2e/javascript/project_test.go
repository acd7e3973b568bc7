// Package javascript_test runs the manual's recipes in the real libraries that testdata/package.json pins, against
// "rescind serve". ".ci/nightly javascript" installs the libraries, and names their directory with -npm.
package javascript_test

import (
	"flag"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/judge"
	"rescind/cmd/node/e2e/internal/launch"
)

var npm = flag.String("npm", "", `the absolute path of a directory in which "npm ci" has installed testdata's packages`)

func TestMain(m *testing.M) { launch.Main(m, 1) }

// project is a reader's directory, with the libraries, the programs of testdata and one node.
type project struct {
	t       *testing.T
	dir     string
	rescind string // the node's URL
	judge   judge.Judge
}

func newProject(t *testing.T) *project {
	if *npm == "" {
		t.Skip("it needs -npm; run .ci/nightly javascript")
	}
	t.Parallel()

	p := &project{t: t, dir: t.TempDir(), rescind: newOrigin(t)}
	launch.Must(t, os.CopyFS(p.dir, os.DirFS("testdata")))
	launch.Must(t, os.Symlink(filepath.Join(*npm, "node_modules"), filepath.Join(p.dir, "node_modules")))
	launch.Run(t, p.command(nil, launch.Rescind(t), "keys", "generate"))
	return p
}

func newOrigin(t *testing.T) string { return "http://" + launch.FreeAddr(t) }

var codeBlock = regexp.MustCompile("(?s)```\\w+\n(.*?)```")

// recipe returns the first block of code in a page of the manual that contains marker. edits are pairs of an old and a
// new text, as a reader replaces them.
func (p *project) recipe(page, marker string, edits ...string) string {
	p.t.Helper()
	text, err := os.ReadFile(filepath.Join("../../docs", page))
	launch.Must(p.t, err)

	for _, block := range codeBlock.FindAllStringSubmatch(string(text), -1) {
		if !strings.Contains(block[1], marker) {
			continue
		}
		for i := 0; i < len(edits); i += 2 {
			if !strings.Contains(block[1], edits[i]) { // Otherwise the test might call an address of the page.
				p.t.Fatalf("the recipe in %s lacks %q", page, edits[i])
			}
		}
		return strings.NewReplacer(edits...).Replace(block[1])
	}
	p.t.Fatalf("%s has no code with %q", page, marker)
	return ""
}

func (p *project) write(name, content string) {
	launch.Must(p.t, os.WriteFile(filepath.Join(p.dir, name), []byte(content), 0o600))
}

func (p *project) command(env []string, program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir = p.dir
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "RESCIND=" + p.rescind}, env...)
	return cmd
}

// serve starts the node with these settings.
func (p *project) serve(settings string, flags ...string) *launch.Process {
	p.write("rescind.yaml", settings)
	env := []string{
		"RESCIND_HTTP_ADDR=" + strings.TrimPrefix(p.rescind, "http://"),
		"RESCIND_DATA_DIR=data",
		"RESCIND_CLUSTER_ALONE=true",
		"RESCIND_CLUSTER_KEY_FILE=keys/cluster.key",
		"RESCIND_ADMIN_TOKEN_FILE=keys/admin.token",
	}
	args := append([]string{"serve", "--config", "rescind.yaml"}, flags...)

	node := launch.Start(p.t, "rescind", p.command(env, launch.Rescind(p.t), args...))
	node.Await("the node is ready", func() bool {
		answer, err := http.Get(p.rescind + "/readyz")
		return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
	})
	return node
}

// start runs a server of testdata at origin.
func (p *project) start(script, origin string, env ...string) *launch.Process {
	server := launch.Start(p.t, script, p.command(append(env, "ORIGIN="+origin), "node", script))
	server.Await(script+" listens", func() bool {
		conn, err := net.Dial("tcp", strings.TrimPrefix(origin, "http://"))
		return err == nil && conn.Close() == nil
	})
	return server
}

func (p *project) newToken(name, raw string) *judge.Token {
	return p.judge.NewToken(name, raw, time.Time{})
}

// check sends each token to target, and has the judge decide whether the answer is right.
func (p *project) check(target string, tokens ...*judge.Token) {
	p.t.Helper()
	for _, token := range tokens {
		answer := judge.Answer{Token: token, Node: target, Asked: time.Now(), MustKnow: true}
		answer.Status, answer.Body = newBrowser(p.t).try("GET", target, nil, bearer(token.Raw))
		answer.Answered = time.Now()
		p.judge.Hear(answer)
	}
	for _, violation := range p.judge.Take() {
		p.t.Error(violation)
	}
}
