package provider

// A provider's message may be the first token that a new key has signed. Many providers send a message only once, and
// hang up after a few seconds. So the endpoints wait for the key, and finish a logout whose sender has gone.

import (
	"context"
	"errors"
	"net/http"
	"time"

	"rescind/internal/base/retry"
	"rescind/token"
)

const (
	// keyWait covers the ten seconds between two fetches of a key set, and the fetch itself.
	keyWait = 15 * time.Second

	// maxKeyWaiters bounds the messages that wait at once, because anybody can name an unknown key.
	maxKeyWaiters = 1024
)

// awaitKeys calls read, and repeats the call while the issuer's keys are being fetched. It returns the last result.
func awaitKeys[M any](e *Endpoints, read func() (M, error)) (M, error) {
	message, err := read()
	if !areKeysPending(err) {
		return message, err
	}

	defer e.keyWaiters.Add(-1)
	if e.keyWaiters.Add(1) > maxKeyWaiters {
		return message, err
	}

	ctx, cancel := context.WithTimeout(context.Background(), keyWait)
	defer cancel()
	pauses := retry.Backoff(10*time.Millisecond, 500*time.Millisecond)
	for areKeysPending(err) && retry.Pause(ctx, pauses.NextBackOff()) {
		message, err = read()
	}
	return message, err
}

func areKeysPending(err error) bool {
	return errors.Is(err, token.ErrNotReady) && errors.Is(err, token.ErrUnknownKey)
}

// outlastSender returns r with a context that does not end when the sender hangs up. The logout's own timeout still
// bounds the request.
func outlastSender(r *http.Request) *http.Request {
	return r.WithContext(context.WithoutCancel(r.Context()))
}
