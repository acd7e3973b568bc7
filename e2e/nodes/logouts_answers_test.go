package nodes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"rescind"
	"rescind/cmd/node/internal/client"
	"rescind/token"
)

// This file reads the answer of each protocol for TestLogouts.

// reply is a set of meanings that an answer can have. An answer that fits none of them has the empty set.
type reply uint8

const (
	replyDone         reply = 1 << iota // The logout is as durable as ack asks.
	replyUnconfirmed                    // A member has the record, but fewer than ack asks for.
	replyUnavailable                    // The logout has failed, and the caller is asked to try again.
	replyTokenRefused                   // The token that authorizes the logout is not valid.
	replyUnsupported                    // The node does not offer the entrance.
)

func (r reply) String() string {
	var names []string
	for i, name := range []string{"success", "unconfirmed", "unavailable", "token refused", "unsupported"} {
		if r&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	if names == nil {
		return "an unexpected answer"
	}
	return strings.Join(names, " or ")
}

// answer is the result of one attempt to log out.
type answer struct {
	reply reply
	seen  string // for the message of a failed test
}

func (a answer) is(one reply) bool { return a.reply&one != 0 }

func (a answer) String() string {
	return fmt.Sprintf("%v (%.300s)", a.reply, strings.Join(strings.Fields(a.seen), " "))
}

// httpAnswer is a response. If none came, status is 0 and body is the error.
type httpAnswer struct {
	status int
	header http.Header
	body   string
}

func (r httpAnswer) String() string { return fmt.Sprintf("%d %s", r.status, strings.TrimSpace(r.body)) }

// refusesToken also knows the protocols that refuse a token with 400.
func (r httpAnswer) refusesToken() bool {
	return r.status == http.StatusUnauthorized || r.status == http.StatusBadRequest && refusedWith400.MatchString(r.body)
}

var refusedWith400 = regexp.MustCompile(
	`invalid_grant|was used before|has already been used|is not the refresh token of an active session|` +
		`has expired, but its session`)

// ofSuccess reads the answer of a protocol that has no receipt, and reports success by one status.
func (r httpAnswer) ofSuccess(success int) answer {
	a := answer{seen: r.String()}
	switch {
	case r.status == success:
		a.reply = replyDone
	case r.status == http.StatusServiceUnavailable && r.header.Get("Retry-After") != "":
		a.reply = replyUnavailable
	case r.status == http.StatusNotImplemented:
		a.reply = replyUnsupported
	case r.refusesToken():
		a.reply = replyTokenRefused
	}
	return a
}

// ofStatus reads the answer of a protocol in which 202 means unconfirmed.
func (r httpAnswer) ofStatus() answer {
	if r.status/100 != 2 {
		return r.ofSuccess(http.StatusOK)
	}
	return answer{replyOfStatus[r.status], r.String()}
}

// ofReceipt reads an answer with a receipt, whose member "confirmed" must agree with the status.
func (r httpAnswer) ofReceipt() answer {
	a := r.ofStatus()
	var receipt struct{ Confirmed bool }
	_ = json.Unmarshal([]byte(r.body), &receipt) // an unreadable receipt confirms nothing
	if receipt.Confirmed != a.is(replyDone) {
		a.reply = 0
	}
	return a
}

var replyOfStatus = map[int]reply{
	http.StatusOK: replyDone, http.StatusCreated: replyDone, http.StatusAccepted: replyUnconfirmed,
	http.StatusServiceUnavailable: replyUnavailable,
}

// ofFirstLine reads the answer to a bulk request of one line.
func (r httpAnswer) ofFirstLine() answer {
	if r.status != http.StatusOK {
		return r.ofSuccess(http.StatusOK)
	}
	var line struct{ Status int }
	_ = json.NewDecoder(strings.NewReader(r.body)).Decode(&line) // an unreadable line has no status
	return answer{replyOfStatus[line.Status], r.String()}
}

// ofReuse reads the answer to a reused refresh token, where invalid_grant says that the session has ended.
func (r httpAnswer) ofReuse() answer {
	if r.refusesToken() {
		return answer{replyDone, r.String()}
	}
	if r.status == http.StatusOK {
		return answer{seen: "200, with new tokens"}
	}
	return r.ofSuccess(http.StatusOK)
}

var dashboardResult = regexp.MustCompile(`(?s)role="(?:alert|status)">\s*(?:<h2>)?([^<]*)`)

// ofPage reads a page of the dashboard, as an operator does.
func (r httpAnswer) ofPage() answer {
	var result string
	if found := dashboardResult.FindStringSubmatch(r.body); found != nil {
		result = found[1]
	}
	a := answer{seen: fmt.Sprint(r.status, " ", result)}
	switch {
	case result == "Revoked", result == "Revocation stored", result == "Suspended":
		a.reply = replyDone
	case strings.Contains(result, "some nodes have not confirmed"):
		a.reply = replyUnconfirmed
	case strings.Contains(result, "is not confirmed"):
		a.reply = replyUnavailable
	}
	return a
}

func replyOfExit(code int, output string) reply {
	switch {
	case code == client.ExitOK:
		return replyDone
	case code == client.ExitUnconfirmed: // A follower that reaches no member causes this code too.
		return replyUnconfirmed | replyUnavailable
	case code != client.ExitRefused:
	case strings.Contains(output, "answers 503"), strings.Contains(output, "did not finish the request in time"):
		return replyUnavailable
	case strings.Contains(output, "answers 501"):
		return replyUnsupported
	case refusedWith400.MatchString(output):
		return replyTokenRefused
	}
	return 0
}

func answerOfError(err error) answer {
	a := answer{seen: fmt.Sprint(err)}
	switch {
	case err == nil:
		a.reply = replyDone
	case errors.Is(err, rescind.ErrUnconfirmed):
		a.reply = replyUnconfirmed
	case saysTryAgain(err):
		a.reply = replyUnavailable
	case errors.Is(err, token.ErrRevoked), errors.Is(err, token.ErrReused):
		a.reply = replyTokenRefused
	}
	return a
}

func saysTryAgain(err error) bool {
	for _, cause := range []error{
		rescind.ErrUnavailable, rescind.ErrFull, rescind.ErrNotReady, token.ErrNotReady, token.ErrStale,
		context.DeadlineExceeded,
	} {
		if errors.Is(err, cause) {
			return true
		}
	}
	return false
}

// reuseError returns the error of the logout that a reused refresh token causes, given the error of the refresh.
func reuseError(err error) error {
	switch {
	case err == nil:
		return errors.New("the refresh has succeeded")
	case errors.Is(err, token.ErrReused) && answerOfError(err).is(replyTokenRefused):
		return nil
	}
	return err
}
