package bans

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rescind/cmd/node/internal/client"
	"rescind/cmd/node/internal/visit"
	"rescind/internal/testing/fixtures"
)

type action string

const (
	ban     action = "ban"
	lift    action = "lift"
	shorten action = "shorten"
	lookUp  action = "look up"
)

// shortBan is how long a shortened ban lasts. It must outlast a request on a busy machine.
const shortBan = 20 * time.Second

// entrance is a way to ban a user.
type entrance struct {
	label, column string
	isSeparate    bool // Its caller means the users of the separate application.
	isMethod      bool // It is a guard's method, which can only ban and lift.

	try func(action, string) reply
}

// reply is the answer of an entrance.
type reply struct {
	isSuccess bool
	text      string
}

// aboutNames matches a text about issuer names, which says what to change.
var aboutNames = regexp.MustCompile(
	`issuer's name|issuer-aliases|Issuer\.Issuer|rescind_settings|--iss|no replica has recorded the issuer`)

func (r reply) isAboutNames() bool  { return aboutNames.MatchString(r.text) }
func (r reply) saysSuspended() bool { return strings.Contains(r.text, "The user is suspended") }

// do repeats a request that a busy machine has made fail.
func (s *site) do(e entrance, a action, user string) (r reply) {
	isFinal := func() bool {
		r = e.try(a, user)
		isStored := strings.Contains(r.text, `"confirmed"`)
		return r.isSuccess || (r.isAboutNames() && !isStored)
	}
	if !fixtures.Poll(isFinal) {
		s.Errorf("%s cannot %s: %s", e.label, a, r.text)
	}
	return r
}

func (s *site) entrances() (all []entrance) {
	api := func() *program { return s.apiProgram }
	if s.fleet != served {
		all = append(all, methodsOf(api, "API's guard", "Ag"))
	}
	all = append(all, adminOf(api, "API's admin", "Aa"))

	if s.second != absent {
		second := func() *program { return s.secondProgram }
		methods := methodsOf(second, "second's guard", "Sg")
		for _, e := range []entrance{methods, adminOf(second, "second's admin", "Sa")} {
			e.isSeparate = s.second.isSeparate
			all = append(all, e)
		}
	}

	all = append(all, s.commandWith("", "C"), s.commandWith(s.api.issuer(), "CA"))
	if s.second != absent && s.second.issuer() != s.api.issuer() {
		e := s.commandWith(s.second.issuer(), "CS")
		e.isSeparate = s.second.isSeparate
		all = append(all, e)
	}
	return all
}

func send(h http.Handler, route, bearer, body string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+bearer)
	r.Header.Set("Content-Type", "application/json")

	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func isSuccess(status int) bool { return status == http.StatusOK || status == http.StatusCreated }

func replyOf(w *httptest.ResponseRecorder) reply {
	return reply{isSuccess: isSuccess(w.Code), text: w.Body.String()}
}

func methodsOf(p func() *program, label, column string) entrance {
	try := func(a action, user string) reply {
		route := map[action]string{ban: "POST /ban/", lift: "POST /reinstate/"}[a]
		return replyOf(send(p().routes, route+user, "", ""))
	}
	return entrance{label: label, column: column, isMethod: true, try: try}
}

// requestFor returns the request of the admin API for an action.
func requestFor(a action, user string) (path, body string) {
	const patiently = "?timeout=1m"
	switch a {
	case lift:
		return "/v1/subjects/" + user + "/reinstate" + patiently, "{}"
	case shorten:
		until := time.Now().Add(shortBan).Format(time.RFC3339Nano)
		return "/v1/subjects/" + user + "/suspend" + patiently, fmt.Sprintf(`{"until": %q}`, until)
	case lookUp:
		return "/v1/explain", fmt.Sprintf(`{"sub": %q}`, user)
	}
	return "/v1/subjects/" + user + "/suspend" + patiently, "{}"
}

func adminOf(p func() *program, label, column string) entrance {
	try := func(a action, user string) reply {
		path, body := requestFor(a, user)
		return replyOf(send(p().admin, "POST "+path, adminToken, body))
	}
	return entrance{label: label, column: column, try: try}
}

// commandWith returns the commands with --database, and with --iss unless iss is empty.
func (s *site) commandWith(iss, column string) entrance {
	var flags []string
	if iss != "" {
		flags = []string{"--iss", iss}
	}
	try := func(a action, user string) reply {
		if !s.hasOldCommands {
			return s.visit(iss, a, user)
		}
		args := map[action][]string{
			ban:     {"suspend", user, "--timeout=1m"},
			lift:    {"reinstate", user, "--timeout=1m"},
			shorten: {"suspend", user, "--timeout=1m", "--until", shortBan.String()},
			lookUp:  {"check", "--subject", user},
		}[a]
		r := s.command(append(args, flags...)...)
		r.isSuccess = r.isSuccess || (a == lookUp && r.saysSuspended())
		return r
	}
	label := strings.Join(append([]string{"command"}, flags...), " ")
	return entrance{label: label, column: column, try: try}
}

// visit runs a command from the point where it has read its flags and connected. New connections for thousands of
// commands would take most of the test's time.
func (s *site) visit(iss string, a action, user string) reply {
	cfg := visit.Config{DB: s.pool, Cluster: "rescind", Issuer: iss, OnlyReads: a == lookUp, Audit: quiet}
	list, err := visit.Open(s.Context(), cfg)
	if err != nil {
		return reply{text: err.Error()}
	}
	defer list.Close()

	path, body := requestFor(a, user)
	status, answer, err := list.Post(s.Context(), path, strings.NewReader(body))
	if err != nil {
		return reply{text: err.Error()}
	}
	return reply{isSuccess: isSuccess(status), text: string(answer)}
}

func (s *site) command(args ...string) reply {
	args = append(args, "--database", s.db.URL())
	if s.hasOldCommands {
		output, err := exec.Command(filepath.Join(*previous, "rescind"), args...).CombinedOutput()
		return reply{isSuccess: err == nil, text: string(output)}
	}

	var output bytes.Buffer
	root := &cobra.Command{Use: "rescind"}
	root.AddCommand(client.RevokeCommand(), client.SuspendCommand(), client.ReinstateCommand(), client.CheckCommand())
	root.SetArgs(args)
	root.SetOut(&output)
	root.SetErr(&output)
	code := client.Execute(s.Context(), root, args...)
	return reply{isSuccess: code == client.ExitOK, text: output.String()}
}

// mustCommand runs a command that must succeed. A busy machine may make its first runs fail.
func (s *site) mustCommand(args ...string) {
	s.Helper()
	var r reply
	for range 10 {
		if r = s.command(append(args, "--timeout=1m")...); r.isSuccess {
			return
		}
	}
	s.Fatalf("%q fails: %s", args, r.text)
}
