package logout

import (
	"testing"

	"rescind"
	"rescind/internal/tokens/sessiontoken"
	"rescind/token"
)

func TestErrorDespiteUnread(t *testing.T) {
	empty, malformed := token.ErrNoToken, error(&rescind.InvalidError{Field: "token", Problem: "is given twice"})
	for name, c := range map[string]struct{ ended, ifEmpty, ifMalformed error }{
		"success":           {ifMalformed: malformed},
		"the session ended": {ended: sessiontoken.ErrEnded, ifEmpty: sessiontoken.ErrEnded, ifMalformed: malformed},
		"another 401":       {ended: token.ErrExpired, ifEmpty: empty, ifMalformed: malformed},
		"any other error":   {ended: rescind.ErrFull, ifEmpty: rescind.ErrFull, ifMalformed: rescind.ErrFull},
	} {
		if got := combineErrors(c.ended, empty); got != c.ifEmpty {
			t.Errorf("%s, with empty places: %v, want %v", name, got, c.ifEmpty)
		}
		if got := combineErrors(c.ended, malformed); got != c.ifMalformed {
			t.Errorf("%s, with a malformed place: %v, want %v", name, got, c.ifMalformed)
		}
	}
}
