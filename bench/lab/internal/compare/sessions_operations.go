package compare

// This file has the operations that lab sessions times.

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
)

const (
	// activeTokens is how many access tokens of each kind send requests.
	activeTokens = 1000

	// requestBatch is how many requests without a look-up are timed together, because reading the clock would distort
	// the time of one.
	requestBatch = 200
)

// operation is one row of the table of costs. A round times each of its batches.
type operation struct {
	key, name          string // These name the operation in figures and in tables.
	batches, batchSize int
	call               func() error

	// untimedCalls precede each round. Without them, the first operation of a round would pay for the page faults of a
	// heap that the runtime has returned to the system, and the next one would look faster.
	untimedCalls int
}

// operations returns all operations. Those that a ratio compares are neighbours, so that the same noise affects them.
func (b *sessionsBench) operations(ctx context.Context) []operation {
	inMemory := func(key, name string, call func() error) operation {
		return operation{
			key: key, name: name, call: call,
			batches: b.calls, batchSize: requestBatch, untimedCalls: b.calls * requestBatch,
		}
	}
	inDatabase := func(key, name string, call func() error) operation {
		return operation{key: key, name: name, batches: b.calls, batchSize: 1, call: call}
	}
	guarded := appOf(b.managed.guard)
	lookingUp := denylistApp(b.signer, b.table)

	return []operation{
		inMemory("request.rescind", "request, a session's token", requests(guarded, b.managed.clients)),
		inDatabase("request.table", "request, a look-up in the table", requests(lookingUp, b.table.clients)),

		inDatabase("login.table", "login, the table", logins(ctx, b.table, b.rows)),
		inDatabase("login.rescind", "login, Rescind", logins(ctx, b.managed, b.rows)),

		inDatabase("refresh.table", "refresh, the table", refreshes(ctx, b.table, b.table.clients)),
		inDatabase("refresh.rescind", "refresh, Rescind", refreshes(ctx, b.managed, b.managed.clients)),

		inDatabase("list.table", "list, the table", lists(ctx, b.table, b.rows)),
		inDatabase("list.rescind", "list, Rescind", lists(ctx, b.managed, b.rows)),
	}
}

// requests returns a call that sends a random client's access token to the application. It allocates nothing itself.
func requests(a app, clients []userSession) func() error {
	var headers []string
	for _, client := range clients[:min(activeTokens, len(clients))] {
		headers = append(headers, "Bearer "+client.access)
	}
	w := &statusWriter{status: http.StatusOK}
	r := httptest.NewRequest(http.MethodGet, "/", nil)

	return func() error {
		i := rand.IntN(len(headers)) // #nosec G404 -- it only spreads the load
		r.Header["Authorization"] = headers[i : i+1]
		a.hello(w, r)
		if w.status != http.StatusOK {
			return fmt.Errorf("a valid token got the status %d", w.status)
		}
		return nil
	}
}

// logins returns a call that adds a session to a random user of a table with this many rows.
func logins(ctx context.Context, keeper sessionKeeper, rows int) func() error {
	return func() error {
		_, err := keeper.login(ctx, randomUser(rows))
		return err
	}
}

// refreshes returns a call that refreshes the next client. No client refreshes twice, so its row is no warmer in the
// server's cache than any other.
func refreshes(ctx context.Context, keeper sessionKeeper, clients []userSession) func() error {
	return func() error {
		client := clients[0]
		clients = clients[1:]
		_, err := keeper.refresh(ctx, client.refresh)
		return err
	}
}

// lists returns a call that lists the sessions of a random user of a table with this many rows.
func lists(ctx context.Context, keeper sessionKeeper, rows int) func() error {
	return func() error {
		listed, err := keeper.list(ctx, randomUser(rows))
		if err == nil && len(listed) == 0 {
			return errNoSession
		}
		return err
	}
}
