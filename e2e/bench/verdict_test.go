package bench

import (
	"encoding/pem"
	"html"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

// shortRuns has a short run of each command that takes --api.
var shortRuns = map[string][]string{
	"propagation": {"propagation", "--duration", "100ms", "--rounds", "1"},
	"load":        {"load", "--duration", "100ms", "--users", "5", "--mix", "logout=0", "--logout-everywhere", "none"},
}

// expectAgreement checks that the terminal, the JSON and the page have the same verdict, with all the parts.
func expectAgreement(t *testing.T, r result, parts ...string) {
	t.Helper()
	isOnPage := strings.Contains(html.UnescapeString(r.page), ">"+r.Conclusion+"<")
	hasFailed := strings.HasPrefix(r.Conclusion, "failed: ")
	if r.lastLine() != r.Conclusion || !isOnPage || hasFailed != (r.code == 1) {
		t.Errorf("the exit code is %d, the JSON has %q, the page has it: %v, and the terminal has:\n%s",
			r.code, r.Conclusion, isOnPage, r.output)
	}
	for _, part := range parts {
		if !strings.Contains(r.Conclusion, part) {
			t.Errorf("%q is missing from: %s", part, r.Conclusion)
		}
	}
}

func TestAllOutputsHaveTheVerdict(t *testing.T) {
	t.Parallel()
	sound := run(t, append(shortRuns["propagation"], startDelayedAPI(t)...)...)
	expectAgreement(t, sound, "This covers only GET /me", "1 logout is too few")

	faulty := run(t, append(append(shortRuns["propagation"], "--time-out", "100ms"), startCookieAPI(t)...)...)
	expectAgreement(t, faulty, "failed: the logout does not end this token")
}

// noLog drops the errors that the tests cause on purpose.
var noLog = log.New(io.Discard, "", 0)

// proxyTo returns a handler that forwards to the API of the flags.
func proxyTo(t *testing.T, flags []string) http.Handler {
	first, _, _ := strings.Cut(flags[1], ",")
	target, err := url.Parse(first)
	launch.Must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorLog = noLog
	return proxy
}

func TestAnInterruptedLoadKeepsWhatItHasJudged(t *testing.T) {
	t.Parallel()
	var logouts atomic.Int64
	api := proxyTo(t, startCookieAPI(t))
	addr := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/logout" {
			logouts.Add(1)
		}
		api.ServeHTTP(w, r)
	}))

	dir := t.TempDir()
	load := launch.Start(t, "bench", benchCommand(t, dir, "load", "--api", "http://"+addr, "--duration", "1h",
		"--rate", "200", "--window", "1ms", "--mix", "login=10,logout=10", "--logout-everywhere", "none"))
	load.Await("logged-out tokens have been checked", func() bool { return logouts.Load() > 20 })
	load.End(syscall.SIGINT)

	r := result{code: load.Wait().ExitCode(), output: load.Log()}
	r.readFiles(t, dir)
	expectAgreement(t, r, "failed: ", "revoked, and accepted", "the run was then interrupted")
	if r.Figures["load.violations"] == 0 || !strings.Contains(r.output, "Correct and wrong answers") {
		t.Errorf("the figures are %v, and the output is:\n%s", r.Figures, r.output)
	}
}

func TestACertificateForAnotherHost(t *testing.T) {
	t.Parallel()
	server := httptest.NewUnstartedServer(proxyTo(t, startDelayedAPI(t)))
	server.Config.ErrorLog = noLog
	server.StartTLS()
	t.Cleanup(server.Close)

	caFile := filepath.Join(t.TempDir(), "ca.pem")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	launch.Must(t, os.WriteFile(caFile, certificate, 0o600))
	api := strings.Replace(server.URL, "127.0.0.1", "localhost", 1) // The certificate lacks this name.

	for name, args := range shortRuns {
		t.Run(name, func(t *testing.T) {
			args := append(args, "--api", api, "--ca-file", caFile)
			got := launch.Try(t, benchCommand(t, t.TempDir(), args...))
			isHelpful := strings.Contains(got.Stderr, "--insecure") && !strings.Contains(got.Stderr, "--ca-file")
			if got.Code != 1 || !isHelpful {
				t.Errorf("the exit code is %d, with:\n%s", got.Code, got.Output())
			}
			measure(t, append(args, "--insecure")...)
		})
	}
}

func TestABodyAfter204IsNotLogged(t *testing.T) {
	t.Parallel()
	api := proxyTo(t, startDelayedAPI(t))
	addr := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/logout" {
			api.ServeHTTP(w, r)
			return
		}
		api.ServeHTTP(httptest.NewRecorder(), r)
		conn, _, err := http.NewResponseController(w).Hijack() // Package http would not send this body.
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		io.WriteString(conn, "HTTP/1.1 204 No Content\r\n\r\nhunter2")
	}))

	for _, args := range [][]string{
		shortRuns["propagation"],
		{"load", "--duration", "100ms", "--users", "5", "--logout-everywhere", "none"},
	} {
		t.Run(args[0], func(t *testing.T) {
			if r := run(t, append(args, "--api", "http://"+addr)...); strings.Contains(r.output, "hunter2") {
				t.Errorf("the output has the body:\n%s", r.output)
			}
		})
	}
}

func TestTheLimitsNameTheProxyVariables(t *testing.T) {
	t.Parallel()
	_, limits, _ := strings.Cut(fixtures.ReadText(t, "../../bench/README.md"), "### What it cannot do")
	limits, _, _ = strings.Cut(limits, "\n#")
	help := launch.Try(t, exec.Command(launch.Build(t, "bench", "rescind/bench"), "load", "-h")).Output()

	for _, text := range []string{limits, help} {
		if !strings.Contains(text, "HTTP_PROXY") {
			t.Errorf("HTTP_PROXY is missing from:\n%s", text)
		}
	}
}
