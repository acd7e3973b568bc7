package names

import "time"

// suspensionChecker is token.SuspensionChecker.
type suspensionChecker interface {
	SuspendedUntil(issuer, subject string) (until time.Time, ok bool)
}

// SuspendedUntil returns when the suspension of a subject ends. ok is false if the subject is not suspended, or if
// checker knows nothing of suspensions.
func SuspendedUntil(checker any, issuer, subject string) (until time.Time, ok bool) {
	if c, can := checker.(suspensionChecker); can && subject != "" {
		return c.SuspendedUntil(issuer, subject)
	}
	return time.Time{}, false
}
