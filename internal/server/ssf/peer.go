package ssf

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"rescind/internal/network/netpolicy"
)

const (
	// The pause after a failed attempt starts at retryMin, and doubles up to retryMax.
	retryMin = time.Second
	retryMax = 5 * time.Minute
)

// checkURL accepts https, and http only to this host, because events name people and the request carries a secret.
func checkURL(rawURL string) error {
	u, err := url.Parse(rawURL)
	if err != nil || u.Host == "" || u.User != nil {
		return errors.New("must be an absolute URL without user and password")
	}
	return netpolicy.CheckURL(rawURL)
}

// peerClient returns a copy of c, or a new client, that follows no redirect: the
// secret and the events are for the configured address alone.
func peerClient(c *http.Client) *http.Client {
	if c == nil {
		c = &http.Client{Transport: netpolicy.Transport()}
	}
	own := *c
	own.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &own
}

// statusError is a response with an unexpected status.
type statusError struct {
	status int
	after  time.Duration // Retry-After, at most retryMax; 0: none
}

func (e *statusError) Error() string {
	return fmt.Sprintf("the peer answered with status %d", e.status)
}

// statusOf converts a response with an unexpected status into an error.
func statusOf(resp *http.Response) *statusError {
	e := &statusError{status: resp.StatusCode}
	if s, err := strconv.Atoi(resp.Header.Get("Retry-After")); err == nil && s > 0 {
		e.after = min(time.Duration(min(s, 1e6))*time.Second, retryMax)
	}
	return e
}

var errTooLarge = errors.New("the response exceeds the size limit")

// readAnswer reads at most limit bytes of JSON.
func readAnswer(resp *http.Response, limit int) ([]byte, error) {
	if media, _, err := mime.ParseMediaType(resp.Header.Get("Content-Type")); err != nil || media != "application/json" {
		return nil, errors.New("the response is not application/json")
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, int64(limit)+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the response: %w", netpolicy.WithoutURL(err))
	case len(body) > limit:
		return nil, errTooLarge
	}
	return body, nil
}

// authorize adds the bearer token that read returns; a nil read means none. It
// is read for each request, so that it can be replaced without a restart.
func authorize(r *http.Request, read func() (string, error)) error {
	if read == nil {
		return nil
	}
	secret, err := read()
	if err != nil {
		return fmt.Errorf("read the peer's token: %w", err)
	}
	r.Header.Set("Authorization", "Bearer "+secret)
	return nil
}

// retryAfter returns the delay that the response behind err has asked for, or 0.
func retryAfter(err error) time.Duration {
	if s, ok := errors.AsType[*statusError](err); ok {
		return s.after
	}
	return 0
}
