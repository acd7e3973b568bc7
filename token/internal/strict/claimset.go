package strict

import (
	"encoding/json/jsontext"
	"slices"
	"strings"
)

// spellingError refuses a claim whose name a reader that ignores case would confuse with a registered claim.
type spellingError struct{ name, problem string }

func (*spellingError) Error() string { return ErrJSON.Error() }

// ReadClaims is ReadObject for a claims set with at most 64 registered names. A name that differs from a registered
// one only in the case of ASCII letters is the application's own claim, as Sid is in ASP.NET. Two spellings of one
// registered name are refused, because a reader that ignores case might take the one that was not checked.
func ReadClaims(
	raw []byte, maxDepth int, registered []string, member func(name string, dec *jsontext.Decoder) error,
) error {
	var seen uint64 // Bit i is set once registered[i] has occurred in any spelling.
	return readMembers(raw, maxDepth, func(quoted jsontext.Value, dec *jsontext.Decoder) error {
		name, i := unquoteName(quoted, registered)
		if i < 0 {
			i = slices.IndexFunc(registered, func(known string) bool { return strings.EqualFold(name, known) })
		}
		if i >= 0 {
			switch known := registered[i]; {
			case seen&(1<<i) != 0:
				return &spellingError{name, "a second spelling of " + known + ", in another letter case"}
			case len(name) != len(known):
				return &spellingError{name, known + " with a letter that is not ASCII"}
			}
			seen |= 1 << i
		}
		return member(name, dec)
	})
}
