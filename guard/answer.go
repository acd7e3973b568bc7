package guard

import (
	"context"
	"net/http"

	"rescind/internal/base/problem"
)

// writeError answers an end user's request that failed with err. The answer names no setting and no server, and has no
// advice for the developer. The log gets what the answer leaves out. Clients can repeat a cause at will, so each cause
// is logged once.
func (m *mismatchLog) writeError(w http.ResponseWriter, err error, realm string) {
	m.noteWithheld(err)
	problem.WriteToUser(w, err, realm)
}

// noteWithheld logs the details of err that problem.WriteToUser hides from the end user, once for each cause.
func (m *mismatchLog) noteWithheld(err error) {
	if _, withheld := problem.DescribeToUser(err); !withheld {
		return
	}

	kind := problem.Of(err)
	if m.isNew(kind.Name + ": " + problem.Advice(err)) {
		_, detail := problem.Describe(err)
		m.log.Warn("refused a request", "status", kind.Status, "detail", placeRenamer.Replace(detail),
			"error", placeRenamer.Replace(err.Error()))
	}
}

// noteWarnings logs each distinct warning of a logout once. The audit log has the warnings of every logout. It skips
// the warning that the node has seen no token yet, because a script that bans users never sees one.
func (m *mismatchLog) noteWarnings(ctx context.Context, warnings []string) {
	for _, warning := range warnings {
		if warning != problem.NoTokenSeen && m.isNew(warning) {
			m.log.WarnContext(ctx, "a logout may not have the intended effect", "warning", warning)
		}
	}
}
