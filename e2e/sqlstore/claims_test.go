package sqlstore

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"rescind"
	"rescind/internal/testing/sqltest"
)

// Two replicas get overlapping bursts of links and refreshes. Their batches then mix winners with losers, and new
// counters with stored ones.
func TestBatchesOfClaimsHaveOneWinnerEach(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		replicas := openTogether(t, d, 2)
		refresh := func(session int, value rescind.Counter) rescind.Token {
			token := linkOf("refresh")
			token.Session = fmt.Sprint(rescind.DerivedIDPrefix, session)
			token.IssuedAt = value.IssuedBefore()
			return token
		}
		var first, second []rescind.Token
		for i := range 100 {
			first = append(first, linkOf(fmt.Sprint("first-", i)), refresh(2*i, rescind.Counter(1+i)))
			second = append(second, linkOf(fmt.Sprint("second-", i)), refresh(i, rescind.Counter(2+i/2)))
		}

		for _, tokens := range [][]rescind.Token{first, second} {
			won := make([]atomic.Int32, len(tokens))
			undecided := make([]atomic.Bool, len(tokens)) // On a busy machine, such a use may take the token.
			atOnce(3*len(tokens), func(i int) {
				number := i % len(tokens)
				switch err := replicas[i/len(tokens)%2].Consume(t.Context(), tokens[number], rescind.Strict); {
				case err == nil:
					won[number].Add(1)
				case errors.Is(err, rescind.ErrUndecided), errors.Is(err, rescind.ErrUnavailable):
					undecided[number].Store(true)
				case !errors.Is(err, rescind.ErrConsumed):
					t.Error(err)
				}
			})
			for i, token := range tokens {
				if winners := won[i].Load(); winners > 1 || (winners == 0 && !undecided[i].Load()) {
					t.Errorf("%s %s has %d winners, want one", token.ID, token.Session, winners)
				}
			}
		}
	})
}
