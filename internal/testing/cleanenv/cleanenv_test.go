package cleanenv

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

var describe = flag.Bool("describe", false, "print the environment and the hosts that are proxied, and run no test")

func TestMain(m *testing.M) {
	flag.Parse()
	if !*describe {
		m.Run()
		return
	}
	fmt.Println(strings.Join(os.Environ(), "\n"))
	for _, url := range []string{
		"http://node1", "https://issuer.example", "https://10.1.2.3", "https://modules.corp", "https://git.corp",
	} {
		if proxy, _ := http.ProxyFromEnvironment(httptest.NewRequest(http.MethodGet, url, nil)); proxy != nil {
			fmt.Println("proxied", url)
		}
	}
}

// startWith starts this binary with the variables, and returns the lines that describe its environment.
func startWith(t *testing.T, variables ...string) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-describe")
	cmd.Env = variables
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

var ofTheShell = []string{
	"RESCIND_GOSSIP_JOIN=a:1", "PGSSLMODE=require", "MYSQL_PWD=x", "JWT_SECRET=x", "DATABASE_URL=x", "http_proxy=p:1",
}

func TestOnlyTheToolsVariablesArrive(t *testing.T) {
	ofTheTools := []string{"GOFLAGS=-trimpath", "SQLTEST_POSTGRES=/opt/bin", "NODE_PATH=/opt/js"}
	got := startWith(t, slices.Concat(ofTheShell, ofTheTools)...)
	for _, variable := range ofTheShell {
		if slices.Contains(got, variable) {
			t.Errorf("%s reached the test", variable)
		}
	}
	for _, variable := range append(ofTheTools, Keep) {
		if !slices.Contains(got, variable) {
			t.Errorf("%s is missing from %q", variable, got)
		}
	}
}

func TestAChildKeepsWhatItsTestGivesIt(t *testing.T) {
	got := startWith(t, append(os.Environ(), ofTheShell...)...)
	for _, variable := range ofTheShell {
		if !slices.Contains(got, variable) {
			t.Errorf("%s did not reach the child", variable)
		}
	}
}

func TestOnlyDownloadsUseTheProxy(t *testing.T) {
	for noProxy, want := range map[string][]string{
		"":         {"proxied https://modules.corp", "proxied https://git.corp"},
		"git.corp": {"proxied https://modules.corp"},
		"*":        nil,
	} {
		lines := startWith(t, "HTTP_PROXY=http://proxy:1", "HTTPS_PROXY=http://proxy:1", "no_proxy="+noProxy)
		got := slices.DeleteFunc(lines, func(line string) bool { return !strings.HasPrefix(line, "proxied ") })
		if !slices.Equal(got, want) {
			t.Errorf("with no_proxy=%s: got %q, want %q", noProxy, got, want)
		}
	}
}
