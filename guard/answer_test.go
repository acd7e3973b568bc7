package guard_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/internal/logout"
	"rescind/rescindtest"
	"rescind/token"
)

// internalName matches the names of settings, Go identifiers, hosts and stores.
var internalName = regexp.MustCompile(`[a-z]\.[a-zA-Z]|[a-z][A-Z]|in Go|10\.0\.|pod-|SQLSTATE|follower|the issuer add`)

// wantPublic fails if the body or the challenge of an answer has an internal name.
func wantPublic(t *testing.T, got *httptest.ResponseRecorder) {
	t.Helper()
	text := got.Body.String() + got.Header().Get("WWW-Authenticate")
	text = regexp.MustCompile(`"(digest|version)":"[^"]*"`).ReplaceAllString(text, "")
	if name := internalName.FindString(text); name != "" {
		t.Errorf("the answer %d shows %q: %s", got.Code, name, text)
	}
}

func loggingGuard(t *testing.T, node guard.Node, cfg guard.Config) (*guard.Guard, *bytes.Buffer) {
	var log bytes.Buffer
	cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	return newGuard(t, node, cfg), &log
}

func receiptOf(t *testing.T, got *httptest.ResponseRecorder) logout.Receipt {
	t.Helper()
	var receipt logout.Receipt
	if err := json.Unmarshal(got.Body.Bytes(), &receipt); err != nil {
		t.Fatal(err)
	}
	return receipt
}

// fleetNode is a node whose receipts name other replicas, and whose revocations return err.
type fleetNode struct {
	*rescindtest.Node
	err error
}

func (n fleetNode) Revoke(ctx context.Context, r rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	receipt, err := n.Node.Revoke(ctx, r, ack)
	if err != nil {
		return receipt, err
	}
	receipt.Acknowledged = []rescind.NodeAck{{Node: "pod-a", After: time.Millisecond}}
	receipt.Missing = []string{"pod-b"}
	receipt.Warnings = []string{"Raise revocations.max at pod-c."}
	if n.err != nil {
		receipt.Reason = "pod-b at 10.0.0.7 is unreachable"
	}
	return receipt, n.err
}

func TestReceiptNamesNoReplica(t *testing.T) {
	t.Parallel()
	for status, err := range map[int]error{200: nil, 202: rescind.ErrUnconfirmed} {
		g, log := loggingGuard(t, fleetNode{Node: rescindtest.NewNode(time.Now), err: err}, guard.Config{})
		for _, handler := range []http.HandlerFunc{g.LogoutEverywhere, g.Logout} {
			got := call(handler, "/", mint(claims{"sub": "ada", "sid": "phone"}))
			want(t, got, status, `"acknowledged":[{"node":"replica-1","ms":1}],"missing":["replica-2"],"window_ms":1`)
			wantPublic(t, got)
			if receipt := receiptOf(t, got); receipt.Confirmed != (receipt.Note == "") {
				t.Errorf("only an unconfirmed receipt has a note: %s", got.Body)
			}
		}

		logged := []string{`intended effect" component=rescind warning="Raise revocations.max`}
		if err != nil {
			logged = append(logged, "missing_nodes=[pod-b]", "10.0.0.7")
		}
		for _, text := range logged {
			if !strings.Contains(log.String(), text) {
				t.Errorf("the log lacks %q: %s", text, log)
			}
		}
	}
}

func TestFailureOfTheNodeIsDescribedOnlyInTheLog(t *testing.T) {
	for _, failure := range []error{
		rescind.ErrUnavailable, rescind.ErrFull, rescind.ErrStoreFull, rescind.ErrIsolated, rescind.ErrPending,
		rescind.ErrNotReady, rescind.ErrClosed, context.DeadlineExceeded, errors.New("unexpected"),
	} {
		cause := fmt.Errorf("%w: dial 10.0.0.9:5432 (SQLSTATE 57P01)", failure)
		g, log := loggingGuard(t, fleetNode{Node: rescindtest.NewNode(time.Now), err: cause}, guard.Config{})
		raw := mint(claims{"sub": "ada", "sid": "phone"})
		for _, handler := range []http.HandlerFunc{g.Logout, g.LogoutEverywhere, g.Logout} {
			got := call(handler, "/", raw)
			want(t, got, token.Status(failure), `"detail":"the request c`)
			wantPublic(t, got)
			if got.Code == 503 && got.Header().Get("Retry-After") == "" {
				t.Errorf("%v: the answer lacks Retry-After", failure)
			}
		}
		if n := strings.Count(log.String(), "SQLSTATE"); n != 1 {
			t.Errorf("%v: the log has the cause %d times: %s", failure, n, log)
		}
		wantText(t, g.LogoutToken(t.Context(), raw), "SQLSTATE")
	}
}

func TestUnreadyGuardDescribesNoNode(t *testing.T) {
	node := rescindtest.NewNode(time.Now)
	g, _ := loggingGuard(t, node, guard.Config{})
	node.SetTrouble(rescindtest.Trouble{NotReady: true})
	for _, handler := range []http.HandlerFunc{g.Ready, me(g)} {
		want(t, call(handler, "/", mint(claims{"sub": "ada"})), 503, "try again later")
	}
}

func TestAdviceForDevelopersIsOnlyInTheLog(t *testing.T) {
	raw := mint(claims{"sub": "ada", "sid": "phone"})
	bearer := func(c claims) http.Header { return http.Header{"Authorization": {"Bearer " + mint(c)}} }
	cookie := guard.Config{TokenFrom: []token.Extractor{token.FromCookie("jwt")}}
	for name, c := range map[string]struct {
		cfg    guard.Config
		header http.Header
		cure   string
	}{
		"no scheme":      {header: http.Header{"Authorization": {raw}}, cure: "FromHeader"},
		"another scheme": {header: http.Header{"Authorization": {"JWT " + raw}}, cure: "FromAuthorization"},
		"another header": {header: http.Header{"X-Token": {raw}}, cure: "TokenFrom"},
		"another cookie": {header: http.Header{"Cookie": {"jwt=" + raw}}, cure: "TokenFrom"},
		"a long life":    {header: bearer(claims{"sub": "ada", "exp": in(400 * lifetime)}), cure: "raise that setting"},
		"no user":        {header: bearer(claims{"sid": "phone"}), cure: "sub is unknown"},
		"another site": {
			cfg:    cookie,
			header: http.Header{"Cookie": {"jwt=" + raw}, "Sec-Fetch-Site": {"cross-site"}},
			cure:   "TrustedOrigins",
		},
		"an own parser": {
			cfg:    guard.Config{OwnParser: true},
			header: bearer(claims{"sub": "ada", "exp": "2000-01-01T01:00:00Z"}),
			cure:   "LogoutClaims",
		},
	} {
		t.Run(name, func(t *testing.T) {
			g, log := loggingGuard(t, rescindtest.NewNode(time.Now), c.cfg)
			shared := token.Middleware(g.Verifier())(http.NotFoundHandler()).ServeHTTP
			send := func() {
				for _, handler := range []http.HandlerFunc{me(g), shared, g.LogoutEverywhere, g.Logout} {
					wantPublic(t, callWith(handler, c.header))
				}
			}
			send()
			if !strings.Contains(log.String(), c.cure) || strings.Contains(log.String(), "eyJ") {
				t.Errorf("want the cure %q and no token; the log has: %s", c.cure, log)
			}

			log.Reset()
			send()
			if strings.Contains(log.String(), "refused a request") {
				t.Errorf("a repeated cause is logged again: %s", log)
			}
		})
	}
}

func TestAnOwnHandlerShowsItsClientNoAdvice(t *testing.T) {
	node := rescindtest.NewNode(time.Now)
	g, _ := loggingGuard(t, node, guard.Config{UserClaim: "id", AllowMissing: []string{}})
	keyless := must(guard.New(t.Context(), rescindtest.NewNode(time.Now), guard.Config{OwnParser: true}))
	defer keyless.Close()
	ctx, raw := t.Context(), mint(claims{"sub": "ada", "sid": "phone"})

	r := httptest.NewRequest("GET", "/", nil)
	r.Header.Set("Authorization", "JWT "+raw)
	_, otherScheme := token.Bearer(r)
	failures := map[string]error{
		"another scheme": otherScheme,
		"a long life":    errOf(g.Check(ctx, mint(claims{"sub": "ada", "exp": in(400 * lifetime)}))),
		"no user":        errOf(g.Check(ctx, mint(claims{"sid": "tablet"}))),
		"no user claim":  g.LogoutUser(ctx, "7"),
		"no key":         errOf(keyless.Check(ctx, raw)),
	}
	node.SetTrouble(rescindtest.Trouble{Refusal: rescind.ErrFull})
	failures["a full list"] = g.LogoutToken(ctx, raw)

	for name, err := range failures {
		if err == nil {
			t.Fatalf("%s is no error", name)
		}
		got := httptest.NewRecorder()
		token.WriteError(got, err, "api")
		fmt.Fprintln(got.Body, token.Challenge(err, "api"), token.Reason(err))
		wantPublic(t, got)
		want(t, got, token.Status(err), "")
	}
	wantText(t, failures["a long life"], "guard.Config.Lifetime")
}

func TestRouteKeepsItsRealmAndItsErrorHandlerKeepsTheAdvice(t *testing.T) {
	g, _ := loggingGuard(t, rescindtest.NewNode(time.Now), guard.Config{})
	header := http.Header{"X-Token": {mint(claims{"sub": "ada"})}}

	got := callWith(g.Middleware(token.Realm("shop"))(nil).ServeHTTP, header)
	if challenge := got.Header().Get("WWW-Authenticate"); challenge != `Bearer realm="shop"` {
		t.Errorf("the challenge is %s", challenge)
	}

	var refusal error
	record := token.ErrorHandler(func(_ http.ResponseWriter, _ *http.Request, err error) { refusal = err })
	callWith(g.Middleware(record)(nil).ServeHTTP, header)
	wantText(t, refusal, "TokenFrom")
}

// While an application adds sid to its tokens, a replica sees old and new tokens in any order.
func TestWarningsAreTrueForTheCallersSession(t *testing.T) {
	const (
		refreshLives = "Only this token has ended. Its refresh token, if it has one, may stay valid."
		accessLives  = "Only this refresh token has ended. Its access tokens stay valid until they expire."
	)
	oldAccess := access(claims{"sub": "ada"})
	oldRefresh := refresh(claims{"sub": "ada"})
	newAccess := access(claims{"sub": "ada", "sid": "phone"})
	newRefresh := refresh(claims{"sub": "ada", "sid": "phone"})
	for name, c := range map[string]struct {
		access, refresh string
		want            []string
	}{
		"a new access token":                    {access: newAccess},
		"a new refresh token":                   {refresh: newRefresh},
		"two new tokens":                        {access: newAccess, refresh: newRefresh},
		"two old tokens":                        {access: oldAccess, refresh: oldRefresh},
		"an old access and a new refresh token": {access: oldAccess, refresh: newRefresh},
		"a new access and an old refresh token": {access: newAccess, refresh: oldRefresh},
		"an old access token":                   {access: oldAccess, want: []string{refreshLives}},
		"an old refresh token":                  {refresh: oldRefresh, want: []string{accessLives}},
	} {
		t.Run(name, func(t *testing.T) {
			cookies := []token.Extractor{token.FromCookie("access"), token.FromCookie("refresh")}
			g, _ := loggingGuard(t, rescindtest.NewNode(time.Now), guard.Config{TokenFrom: cookies})
			must(g.Check(t.Context(), access(claims{"sub": "bob"})))
			must(g.CheckRefresh(t.Context(), refresh(claims{"sub": "bob"})))

			got := callWith(g.Logout, http.Header{"Cookie": {"access=" + c.access + "; refresh=" + c.refresh}})
			want(t, got, 200, "")
			if warnings := receiptOf(t, got).Warnings; !slices.Equal(warnings, c.want) {
				t.Errorf("got the warnings %q, want %q", warnings, c.want)
			}
		})
	}
}
