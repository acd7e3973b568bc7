package proxies_test

import (
	"cmp"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

// proxy is a program that runs a recipe.
type proxy struct {
	name  string
	files []string                       // recipes; the first is the configuration
	args  func(dir string) []string      // how to run it on the recipes in dir
	wrap  func(dir string) (n, c string) // one more file: its name and content

	title, version string // for people
	silent         bool   // it can't write a body of its own

	origin string // the origin that the recipe lists; "" means page

	standIn func(t testing.TB, nodes [2]string, query string) asks // instead of a program: see envoys

	// imitate replaces the whole proxy, and returns its URL.
	imitate func(t testing.TB, backend string, nodes [2]string, query string) string
}

var proxies = []proxy{
	{
		name: "nginx", title: "nginx", version: "1.22", files: []string{"nginx.conf"},
		args: func(dir string) []string { return []string{"-p", dir, "-c", filepath.Join(dir, "main.conf")} },
		wrap: func(dir string) (string, string) {
			return "main.conf", "daemon off; pid " + dir +
				"/pid; error_log stderr;\nevents {}\nhttp { access_log off; include " + dir + "/nginx.conf; }\n"
		},
	},
	{
		name: "haproxy", title: "HAProxy", version: "2.6", files: []string{"haproxy.cfg", "rescind.lua"},
		args: func(dir string) []string { return []string{"-db", "-C", dir, "-f", filepath.Join(dir, "haproxy.cfg")} },
	},
	{
		name: "caddy", title: "Caddy", version: "2.11.9", files: []string{"Caddyfile"},
		args: func(dir string) []string {
			return []string{"run", "--adapter", "caddyfile", "--config", filepath.Join(dir, "main")}
		},
		wrap: func(dir string) (string, string) {
			// One process among others on this machine: no admin port.
			recipe, _ := os.ReadFile(filepath.Join(dir, "Caddyfile")) // Without it, Caddy does not start.
			return "main", strings.Replace(string(recipe), "\n{\n", "\n{\n\tadmin off\n\tstorage file_system "+dir+"\n", 1)
		},
	},
	{
		name: "traefik", title: "Traefik", version: "3.7.13", silent: true,
		files: []string{"traefik-static.yaml", "traefik.yaml"},
		args: func(dir string) []string {
			return []string{"--configFile=" + filepath.Join(dir, "traefik-static.yaml")}
		},
	},
}

// recipeQuery is the query of the check in the recipes.
const recipeQuery = "require_aud=api"

// start runs the proxy in front of a backend and beside two nodes, and returns its URL. Only alice's tokens pass, so
// that a token can be good and not enough.
func (p proxy) start(t testing.TB, backend string, nodes [2]string) string {
	t.Helper()
	return p.startWithQuery(t, backend, nodes, recipeQuery+"&require_claim=sub:alice")
}

// startWithQuery is like start, and replaces the query of the check.
func (p proxy) startWithQuery(t testing.TB, backend string, nodes [2]string, query string) string {
	t.Helper()
	if p.standIn != nil {
		return serveAsEnvoy(t, backend, p.standIn(t, nodes, query))
	}
	if p.imitate != nil {
		return p.imitate(t, backend, nodes, query)
	}
	path, err := exec.LookPath(p.name)
	if err != nil {
		t.Skipf("%s is not on the PATH", p.name)
	}
	dir, front := t.TempDir(), launch.FreeAddr(t)
	if err := os.Chmod(filepath.Dir(dir), 0o755); err != nil { // nginx's workers are another user
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(front)
	replace := strings.NewReplacer(
		recipeQuery, query, page, cmp.Or(p.origin, page),
		"127.0.0.1:8080", nodes[0], "127.0.0.1:8081", nodes[1],
		"127.0.0.1:9000", strings.TrimPrefix(backend, "http://"),
		"rescind-checks", filepath.Base(dir)+front, // a name for each process
		"127.0.0.1:8001", launch.FreeAddr(t), "/etc/traefik/dynamic", dir,
		"127.0.0.1:8000", front, ":8000", ":"+port)
	for _, name := range p.files {
		content := readRecipe(t, name)
		write(t, filepath.Join(dir, name), replace.Replace(string(content)))
	}
	if p.wrap != nil {
		name, content := p.wrap(dir)
		write(t, filepath.Join(dir, name), content)
	}
	cmd := exec.Command(path, p.args(dir)...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "XDG_CONFIG_HOME="+dir) // Caddy keeps its configuration, elsewhere than at home
	run(t, cmd)
	awaitProxy(t, p.name, front)
	return "http://" + front
}

func awaitProxy(t testing.TB, name, front string) {
	t.Helper()
	fixtures.Eventually(t, name+" serves", func() bool { // Traefik listens before it knows what to do
		req, err := http.NewRequestWithContext(t.Context(), "OPTIONS", "http://"+front, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Origin", page)
		req.Header.Set("Access-Control-Request-Method", "GET") // no node is asked
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return false
		}
		resp.Body.Close()
		return resp.StatusCode != http.StatusNotFound
	})
}

func write(t testing.TB, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

// run starts a proxy. The end of the test sends it SIGTERM, because nginx's workers would outlast a killed master.
func run(t testing.TB, cmd *exec.Cmd) {
	t.Helper()
	p := launch.Start(t, cmd.Path, cmd)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the log of %v:\n%s", p, p.Log())
		}
		p.End(syscall.SIGTERM)
		select {
		case <-p.Done():
		case <-time.After(10 * time.Second): // A proxy may wait for open connections. Package launch then kills it.
		}
	})
}

// ask sends one request through a proxy.
func ask(t *testing.T, method, url, raw, body string, headers ...string) *http.Response {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if raw != "" {
		req.Header.Set("Authorization", "Bearer "+raw)
	}
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resp.Body.Close() })
	return resp
}
