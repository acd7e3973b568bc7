package apiclient

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// maxAnswer limits the bytes that are read of an answer's body, and those of its headers.
const maxAnswer = 1 << 20

// ErrUnavailable matches the error of a request that the API has not judged. See [Answer.Unavailable].
var ErrUnavailable = errors.New("the API gave no verdict")

// unavailableStatuses come from a replica that is not ready, or from a load balancer that cannot reach one.
var unavailableStatuses = []int{
	http.StatusRequestTimeout, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
}

// Answer is the outcome of one request.
type Answer struct {
	// Status is the HTTP status, or 0 if no complete answer arrived.
	Status int

	Sent, Received time.Time

	// Way describes what a check has sent in place of the token, such as "only cookie:remember". It is usually empty.
	Way string

	route   *Route
	request *http.Request
	at      string // at names the replica or the service that was asked.
	service string // The service is empty for the API.
	cause   error  // cause says why Status is 0.
	header  http.Header
	body    []byte // The body has maxAnswer+1 bytes if it is too long.

	isTurnedAway bool // A check was refused with another status than 401 or 403. See [Client.Ask].

	browserCookies []cookie // The user had these cookies when a logout was sent.
}

// Accepted reports whether the status is 2xx, and the answer to a check has the text of --accept.
func (a Answer) Accepted() bool { return a.Status/100 == 2 && !a.isTurnedAway }

// Refused reports whether the status is 401 or 403, or --accept makes the answer to a check a refusal.
func (a Answer) Refused() bool {
	return a.isTurnedAway || a.Status == http.StatusUnauthorized || a.Status == http.StatusForbidden
}

// Unexpected reports whether the answer to a check is neither a verdict nor a failure of the server.
func (a Answer) Unexpected() bool { return !a.Accepted() && !a.Refused() && !a.Failed() }

// Unavailable reports whether the answer is missing, or its status is 408, 502, 503 or 504.
func (a Answer) Unavailable() bool {
	return a.Status == 0 || slices.Contains(unavailableStatuses, a.Status)
}

// Failed reports whether the answer is unavailable, or has any status of a server's error.
func (a Answer) Failed() bool { return a.Unavailable() || a.Status/100 == 5 }

func (a Answer) isRedirect() bool { return a.Status/100 == 3 }

// Err returns the answer as an error that names the route's flag, and the probable cause.
func (a Answer) Err() error { return a.errorf("%s", a.advice()) }

func (a Answer) errorf(format string, args ...any) error {
	outcome := strings.TrimSpace(fmt.Sprintf("answers %d %s", a.Status, http.StatusText(a.Status)))
	if a.Status == 0 {
		outcome = "gets no answer"
	}
	request := fmt.Sprintf("%s %s%s", a.route.method, a.at, a.route.shown)
	text := fmt.Sprintf("--%s: %s %s: %s", a.route.flag, request, outcome, fmt.Sprintf(format, args...))
	return answerError{text: text, answer: a}
}

// loginAdvice is for a failed login whose status does not say that the credentials are wrong.
const loginAdvice = "it may need a CSRF value, which --before-login can fetch, or a --header such as Origin. " +
	"Otherwise check the values and the names of the fields in --login-body, or after the path in --login"

func (a Answer) advice() string {
	switch {
	case a.Status == 0:
		return a.explainCause()
	case a.isRedirect() && a.route.isLogout():
		return "this redirect may lead to a login page, and the bench does not follow it. " +
			"It has not ended the token, so give the final URL of the route that does, with any CSRF value"
	case a.isRedirect() && a.route.flag == "check":
		return "this redirect may lead to a login page, and the bench does not follow it. " +
			"Give the final URL, or --accept with a text that only a logged-in user gets"
	case a.isRedirect():
		return "the bench follows no redirect of this route. Give the final URL"
	case a.Status == http.StatusNotFound || a.Status == http.StatusMethodNotAllowed:
		return "the route does not exist. Give your API's method and path"
	case a.Status == http.StatusTooManyRequests:
		return "a rate limit stops the bench. Exempt the bench from that limit, for example by a --header"
	case a.Failed():
		return "the API is not ready, or has failed. See its logs"
	case a.route.flag == "check":
		return "only 2xx accepts a token, and only 401 and 403 refuse it. With --accept, 3xx and 400 refuse it too"
	}
	return a.explainRefusal() + ". " + a.contents()
}

// explainRefusal names the flags that may help a request other than a check.
func (a Answer) explainRefusal() string {
	switch {
	case a.route.flag == "login" && a.Status == http.StatusUnauthorized:
		return "the login is refused. Check the credentials and the names of the fields in --login-body, " +
			"or after the path in --login, and whether it needs a CSRF value from --before-login"
	case a.route.flag == "login":
		return "the login is refused; " + loginAdvice
	case a.route.isLogout():
		return "the logout is refused. It may need " + a.missingFromLogout() +
			", or a --header with Origin or a CSRF value, such as 'X-CSRF-Token: {cookie:NAME}'"
	case a.route.flag == "refresh":
		return "the refresh is refused. It may need a body after its path, such as " +
			"refresh_token={json:refresh_token}, or a header, such as --refresh-header 'Authorization: Bearer {token}'"
	}
	return "the request is refused. It may need a body after its path, or a --header"
}

// missingFromLogout names a place of the token that a refused logout has not used.
func (a Answer) missingFromLogout() string {
	switch {
	case !a.route.has(theToken):
		return "a body after its path, such as token={token}"
	case a.request.Header.Get(bearer.name) == "":
		return "--header 'Authorization: Bearer {token}', because a route with {token} gets the token nowhere else"
	}
	return "other fields or other credentials"
}

// explainCause describes why a request got no answer.
func (a Answer) explainCause() string {
	cause := a.cause
	switch text := cause.Error(); {
	case errors.Is(cause, context.DeadlineExceeded):
		return "the request has timed out"
	case isForAnotherHost(cause):
		return text + ". Use a host that is among the certificate's alternative names, or give --insecure"
	case isBadCertificate(cause):
		return text + ". Check the URL, give the certificate's authority with --ca-file, or give --insecure"
	case isNotTLS(cause):
		return "the server does not speak TLS. Check the URL's scheme"
	case strings.Contains(text, "malformed") || strings.Contains(text, `"`): // Such errors quote the answer.
		return "the answer is not valid HTTP. Check the URL's scheme and port"
	case a.route.service != "":
		return text + ". Check that URL, and that its service runs"
	default:
		return text + ". Check the URL in --api, and that the API runs"
	}
}

func isBadCertificate(cause error) bool {
	_, is := errors.AsType[*tls.CertificateVerificationError](cause)
	return is
}

func isForAnotherHost(cause error) bool {
	_, is := errors.AsType[x509.HostnameError](cause)
	return is
}

func isNotTLS(cause error) bool {
	_, is := errors.AsType[tls.RecordHeaderError](cause)
	return is
}

// answerError is an unexpected answer.
type answerError struct {
	text   string
	answer Answer
}

func (e answerError) Error() string { return e.text }

func (e answerError) Is(target error) bool { return target == ErrUnavailable && e.answer.Unavailable() }
