package diagnosis

import "rescind/internal/tokens/rotation"

// RevocationWarning is a warning that appeared in the receipts of recent revocations, and whose cause persists.
type RevocationWarning struct {
	Warning     string
	Revocations uint64
}

// revocationWarnings reports the causes that will affect the next revocation too.
func revocationWarnings(v View) (found []Problem) {
	for _, w := range v.RevocationWarnings {
		if w.Warning == rotation.Skipped {
			found = append(found, finding("rotations-skipped").describe("%s Their number is %d.", w.Warning, w.Revocations))
			continue
		}
		found = append(found, finding("revocation-warning").describe(
			"Recent revocations with this warning: %d. %s", w.Revocations, w.Warning))
	}
	return found
}
