package rotation

import (
	"fmt"

	"rescind"
	"rescind/internal/base/problem"
)

// ErrRetired refuses a token that a rotation has retired.
var ErrRetired = problem.Refuse(fmt.Errorf("%w: %w", rescind.ErrRevoked, problem.ErrReused), "revocation",
	"the token has already been exchanged for a new one")
