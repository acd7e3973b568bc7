package problem

import (
	"fmt"

	"rescind"
)

// ErrSubjectSuspended is the cause of a refusal because a subject is suspended. It matches rescind.ErrSuspended
// and rescind.ErrRevoked, and also ErrSuspended, which status lists report.
var ErrSubjectSuspended = fmt.Errorf("%w: %w", rescind.ErrSuspended, ErrSuspended)
