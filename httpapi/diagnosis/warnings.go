package diagnosis

import "fmt"

// RevocationWarning is a warning that appeared in the receipts of recent revocations, and whose cause persists.
type RevocationWarning struct {
	Warning     string
	Revocations uint64
}

// revocationWarnings reports the causes that will affect the next revocation too.
func revocationWarnings(v View) (found []Problem) {
	for _, w := range v.RevocationWarnings {
		found = append(found, Problem{"revocation-warning", Warning,
			fmt.Sprintf("Recent revocations with this warning: %d. %s", w.Revocations, w.Warning),
			"These revocations are stored, but may not have the effect that their callers expect.",
			"Search the audit log for the warning to find the caller. Remove the cause, then revoke again."})
	}
	return found
}
