package nodes

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"rescind/cmd/node/internal/client"
)

// This file has the requests that the rows of TestLogouts send.

type jsonObject map[string]any

func (o jsonObject) String() string {
	text, err := json.Marshal(o)
	if err != nil {
		panic(err) // the object is ours
	}
	return string(text) + "\n"
}

// typedBody is the body of a request with its media type.
type typedBody struct{ mediaType, content string }

// credential authenticates a request.
type credential func(*http.Request)

func asBearer(raw string) credential {
	return func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+raw) }
}

func asAdmin(r *http.Request) { asBearer(logoutAdminToken)(r) }

func asBackend(r *http.Request) { r.SetBasicAuth(backendClient, backendSecret) }

// send makes a request. The body is nil, a form, a jsonObject or a typedBody.
func (n *logoutNode) send(method, path string, as credential, body any) httpAnswer {
	return n.sendBy(n.client, method, path, as, body)
}

func (n *logoutNode) sendBy(client *http.Client, method, path string, as credential, body any) httpAnswer {
	var typed typedBody
	switch body := body.(type) {
	case url.Values:
		typed = typedBody{"application/x-www-form-urlencoded", body.Encode()}
	case jsonObject:
		typed = typedBody{"application/json", body.String()}
	case typedBody:
		typed = body
	}
	req, err := http.NewRequest(method, n.url()+path, strings.NewReader(typed.content))
	if err != nil {
		return httpAnswer{body: err.Error()}
	}
	if body != nil {
		req.Header.Set("Content-Type", typed.mediaType)
	}
	if as != nil {
		as(req)
	}
	resp, err := client.Do(req)
	if err != nil {
		return httpAnswer{body: err.Error()}
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	if err != nil {
		return httpAnswer{body: err.Error()}
	}
	return httpAnswer{resp.StatusCode, resp.Header, string(content)}
}

func (n *logoutNode) refresh(refreshToken, clientID string) httpAnswer {
	return n.send(http.MethodPost, "/oauth2/token", nil,
		url.Values{"grant_type": {"refresh_token"}, "refresh_token": {refreshToken}, "client_id": {clientID}})
}

var dashboardTicket = regexp.MustCompile(`name="plan" value="([^"]+)"`)

// revokeInDashboard signs in, submits the form, and confirms the summary.
func (n *logoutNode) revokeInDashboard(form url.Values) answer {
	browser := *n.client
	browser.Jar, _ = cookiejar.New(nil) // it never fails
	form.Set("ack", "majority")
	signIn := n.sendBy(&browser, http.MethodPost, "/dashboard/sign-in", nil, url.Values{"token": {logoutAdminToken}})
	if signIn.status == http.StatusTooManyRequests { // Each retry of a logout signs in again.
		return answer{reply: replyUnavailable, seen: "too many sign-ins"}
	}
	summary := n.sendBy(&browser, http.MethodPost, "/dashboard/revoke", nil, form)
	ticket := dashboardTicket.FindStringSubmatch(summary.body)
	if ticket == nil {
		return answer{seen: "no summary, but " + summary.ofPage().seen}
	}
	return n.sendBy(&browser, http.MethodPost, "/dashboard/revoke/confirm", nil, url.Values{"plan": {ticket[1]}}).ofPage()
}

// timed adds the timeout of the trial to a path.
func (tr *trial) timed(path string) string { return path + "?timeout=" + tr.timeout.String() }

// once returns the payload of the trial, which the first attempt creates.
func (tr *trial) once(create func() string) string {
	if tr.payload == "" {
		tr.payload = create()
	}
	return tr.payload
}

// named returns an administrator's request to revoke an identifier of the backend.
func named(scope, id string) jsonObject {
	return jsonObject{"scope": scope, "iss": backendIssuer, "id": id}
}

func (tr *trial) revokeAsAdmin(request jsonObject) answer {
	return tr.entry.send(http.MethodPost, tr.timed("/v1/revocations"), asAdmin, request).ofReceipt()
}

func (tr *trial) oauthRevoke(raw string) answer {
	form := url.Values{"token": {raw}, "client_id": {tr.target.client}}
	return tr.entry.send(http.MethodPost, "/oauth2/revoke", nil, form).ofSuccess(http.StatusOK)
}

func (tr *trial) passwordChanged(request jsonObject) httpAnswer {
	return tr.entry.send(http.MethodPost, tr.timed("/v1/subjects/"+tr.user+"/password-changed"), asBackend, request)
}

// keepOther reads the answer of an entrance that replaces the tokens of the session that stays.
func (tr *trial) keepOther(r httpAnswer) answer {
	var receipt struct{ Tokens tokens }
	_ = json.Unmarshal([]byte(r.body), &receipt) // an error has no tokens
	return tr.replaceOther(receipt.Tokens, r.ofReceipt())
}

// replaceOther takes over the next tokens of the session that stays, as its app does.
func (tr *trial) replaceOther(next tokens, got answer) answer {
	switch {
	case got.is(replyDone | replyUnconfirmed):
		tr.other.tokens = next
	case got.is(replyTokenRefused):
		tr.other.lost = true
	}
	return got
}

// grant keeps the session that a login has begun.
func (tr *trial) grant(s userSession, got answer) answer {
	if got.is(replyDone | replyUnconfirmed) {
		tr.granted = &s
	}
	return got
}

func (tr *trial) subjectID() jsonObject {
	return jsonObject{"format": "iss_sub", "iss": tr.target.issuer.name(), "sub": tr.user}
}

func (tr *trial) sessionID() jsonObject {
	return jsonObject{"format": "complex", "session": jsonObject{"format": "opaque", "id": tr.target.ID}}
}

const globalRevocationPath = "/oauth2/global-token-revocation"

func (tr *trial) revokeGlobally(as credential) answer {
	request := jsonObject{"sub_id": tr.subjectID()}
	return tr.entry.send(http.MethodPost, globalRevocationPath, as, request).ofSuccess(http.StatusNoContent)
}

func (tr *trial) globalRevocationToken() string {
	return tr.provider.message("global-token-revocation+jwt", jsonObject{
		"sub": providerAudience, "aud": backendIssuer + globalRevocationPath, "exp": tr.issuerNow().Unix() + 300,
	})
}

func (tr *trial) backChannelLogout(claim, value string) answer {
	logoutToken := tr.once(func() string {
		return tr.provider.message("logout+jwt", jsonObject{
			claim: value, "aud": providerAudience, "exp": tr.issuerNow().Unix() + 300,
			"events": jsonObject{"http://schemas.openid.net/event/backchannel-logout": jsonObject{}},
		})
	})
	form := url.Values{"logout_token": {logoutToken}}
	return tr.entry.send(http.MethodPost, "/v1/backchannel-logout", nil, form).ofSuccess(http.StatusOK)
}

func (tr *trial) event(subject jsonObject) string {
	return tr.once(func() string {
		return tr.provider.message("secevent+jwt", jsonObject{
			"sub_id": subject, "aud": providerAudience,
			"events": jsonObject{"https://schemas.openid.net/secevent/caep/event-type/session-revoked": jsonObject{}},
		})
	})
}

func (tr *trial) pushEvent(subject jsonObject) answer {
	event := typedBody{"application/secevent+jwt", tr.event(subject)}
	return tr.entry.send(http.MethodPost, "/v1/security-events", nil, event).ofSuccess(http.StatusAccepted)
}

func (tr *trial) revokeByCommand(stdin string, flags ...string) answer {
	return tr.command(stdin, append([]string{"revoke", "--timeout", tr.timeout.String()}, flags...)...)
}

// command runs a command of rescind against the node that receives the logouts.
func (tr *trial) command(stdin string, args ...string) answer {
	var out bytes.Buffer
	args = append(args, "--addr", tr.entry.url(), "--admin-token-file", tr.file("admin.token"))

	root := &cobra.Command{Use: "rescind"}
	root.AddCommand(client.CheckCommand(), client.RevokeCommand(), client.SuspendCommand(), client.ReinstateCommand(),
		client.RestoreCommand())
	root.SetArgs(args)
	root.SetIn(strings.NewReader(stdin))
	root.SetOut(&out)
	root.SetErr(&out)
	code := client.Execute(tr.t.Context(), root, args...)
	return answer{replyOfExit(code, out.String()), fmt.Sprintf("exit code %d: %s", code, &out)}
}
