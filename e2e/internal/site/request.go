package site

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"time"

	"rescind/cmd/node/e2e/internal/api"
	"rescind/cmd/node/e2e/internal/judge"
)

// FreshFor is the documented age up to which a read of the database needs no repetition. The value is repeated here,
// so that a change in the store cannot relax it.
const FreshFor = 400 * time.Millisecond

// Reply is a node's response. If the request has failed, Status is 0 and Body is the error. Only API sets the other
// fields.
type Reply = api.Reply

// Send makes a request without a body. The route is a method and a path, such as "GET /readyz".
func (n *Node) Send(route, bearer string) Reply { return n.SendBody(route, bearer, nil) }

// SendBody is like Send, with a body and with pairs of a header's name and value.
func (n *Node) SendBody(route, bearer string, body []byte, headers ...string) Reply {
	method, path, _ := strings.Cut(route, " ")
	request, err := http.NewRequest(method, "http://"+n.Addr()+path, bytes.NewReader(body))
	if err != nil {
		return Reply{Body: err.Error()}
	}
	if bearer != "" {
		request.Header.Set("Authorization", "Bearer "+bearer)
	}
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	return n.Do(request)
}

// Do sends any request from the node's machine.
func (n *Node) Do(request *http.Request) Reply {
	r := n.latest.Load()
	if r.requestLength != 0 {
		request = r.thawFor(request)
		defer r.freezeAfterRequest()
	}
	response, err := n.Client.Do(request)
	if err != nil {
		return Reply{Body: err.Error()}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return Reply{Body: err.Error()}
	}

	if !r.program.measures {
		return Reply{Status: response.StatusCode, Body: strings.TrimSpace(string(body))}
	}
	var measured Reply
	if err := json.Unmarshal(body, &measured); err != nil {
		return Reply{Body: err.Error()}
	}
	return measured
}

// thawFor returns a request that thaws the process once it is sent, so that the process gets no head start.
func (r *run) thawFor(request *http.Request) *http.Request {
	trace := &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { r.Thaw() }}
	return request.WithContext(httptrace.WithClientTrace(request.Context(), trace))
}

func (r *run) freezeAfterRequest() {
	time.Sleep(r.requestLength) // This stands for the application's own work.
	r.Freeze()
}

// Check asks the node about a token, and lets the judge hear the answer. The headers are as for SendBody.
func (n *Node) Check(token *judge.Token, headers ...string) Reply {
	answer, reply := n.Ask(token, token.Raw, headers...)
	n.Site.Judge.Hear(answer)
	return reply
}

// Ask is like Check, but returns the answer without passing it to the judge. It sends raw in place of token.Raw.
func (n *Node) Ask(token *judge.Token, raw string, headers ...string) (judge.Answer, Reply) {
	r := n.latest.Load()
	hasServed := r.hasServed.Load()
	asked := time.Now()
	reply := n.SendBody(r.program.check, raw, nil, headers...)

	answer := judge.Answer{
		Token:    token,
		Node:     n.String(),
		Asked:    asked,
		Answered: time.Now(),
		Status:   reply.Status,
		Body:     reply.Body,
		MustKnow: !n.Site.hasJumped() && n.Site.Steady && hasServed && !r.IsEnding(),
	}
	if n.latest.Load() == r {
		answer.Process = r.Process
	}
	if r.requestLength == 0 { // A frozen process is not slow, so it has no reason to stop waiting.
		answer.Lag = admittedLag(reply)
	}
	return answer, reply
}

// admittedLag returns the staleness that a node states, if the node has stopped waiting for the database and that
// staleness exceeds FreshFor. An unknown staleness gives AnyLag. Otherwise the lag is 0.
func admittedLag(reply Reply) time.Duration {
	switch {
	case !reply.HasStoppedWaiting:
		return 0
	case !reply.Staleness.Known:
		return judge.AnyLag
	case reply.Staleness.Bound <= FreshFor:
		return 0
	}
	return reply.Staleness.Bound
}

// Expect stops the test unless a reply of the node has the given status.
func (n *Node) Expect(what string, got Reply, status int) {
	n.Site.T.Helper()
	if got.Status != status {
		n.Failf("%s gets %d %s, want %d", what, got.Status, got.Body, status)
	}
}

// Failf stops the test, and blames the node.
func (n *Node) Failf(format string, args ...any) {
	n.Site.T.Helper()
	n.Site.Note("FAILED at %v: %s", n, fmt.Sprintf(format, args...))
	n.Site.T.FailNow()
}
