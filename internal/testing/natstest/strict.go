package natstest

import (
	"errors"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// Decide repeats a strict use of a one-time token until the store decides it, because a busy machine or a slow disk can
// exceed any timeout. mayHaveWon is true if an attempt had an unknown outcome. That attempt may have consumed the
// token. Any goroutine may call Decide.
func Decide(use func() error) (mayHaveWon bool, err error) {
	fixtures.Poll(func() bool {
		err = use()
		isUndecided := errors.Is(err, rescind.ErrUndecided) || errors.Is(err, rescind.ErrUnavailable)
		if isUndecided && !errors.Is(err, rescind.ErrNotConsumed) {
			mayHaveWon = true
		}
		return !isUndecided
	})
	return mayHaveWon, err
}

// DecideAlone is like Decide, for a token that nobody else uses meanwhile. It returns nil if one of its attempts has
// consumed the token.
func DecideAlone(use func() error) error {
	mayHaveWon, err := Decide(use)
	if mayHaveWon && errors.Is(err, rescind.ErrConsumed) {
		return nil
	}
	return err
}
