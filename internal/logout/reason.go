package logout

import (
	"fmt"

	"rescind"
	"rescind/internal/base/misprint"
)

// MaxReason bounds a caller's reason, in bytes.
const MaxReason = 512

// CheckReason returns an error unless a caller's reason may become Target.Reason, which the audit log prints.
func CheckReason(reason string) error {
	switch {
	case misprint.HasToken(reason):
		return &rescind.InvalidError{Field: "reason", Problem: "contains a token, which must not reach the audit log; " +
			"remove the token from it"}
	case len(reason) > MaxReason:
		return &rescind.InvalidError{
			Field: "reason", Problem: fmt.Sprintf("is too long; at most %d bytes are allowed", MaxReason),
		}
	}
	return nil
}
