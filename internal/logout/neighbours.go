package logout

// Two issuer names may or may not stand for the same users, and no rule can tell. This file words the warnings for a
// user whose state differs under such names.

import (
	"fmt"
	"slices"
	"time"

	"rescind/internal/hooks"
	"rescind/internal/recordfmt"
)

// warningsOfNeighbours is WarningsOf for a suspension or a reinstatement that has just been stored.
func (s *Service) warningsOfNeighbours(req Request) []string {
	if req.Protocol != Administrator && req.Action == Suspend { // A guard logs its own advice on rivals, and only once.
		return nil
	}
	if req.names == nil {
		FileUnder(&req, NamesOf(s, req.Issuer))
	}
	return WarningsOf(s, *req.names, req.ID, s.endOf(req.Issuer, req.ID))
}

// WarningsOf returns the doubts of names, and a warning for each neighbour under which a user's suspension ends at
// another time than end. The zero time means that the user is not suspended.
func WarningsOf(s *Service, names hooks.Names, user string, end time.Time) []string {
	warnings := slices.Clone(names.Doubts)
	for _, neighbour := range names.Neighbours {
		switch theirs := s.endOf(neighbour.Name, user); {
		case outlasts(theirs, end):
			warnings = append(warnings, warnOf(neighbour.Name, "The user stays suspended under the issuer %q."))
		case neighbour.IsRival && outlasts(end, theirs):
			warnings = append(warnings, warnOf(neighbour.Name,
				"This suspension does not apply under the issuer %q, whose programs may accept the same tokens."))
		}
	}
	return warnings
}

// warnOf returns a finding about another issuer, followed by what to do.
func warnOf(issuer, finding string) string {
	where := "with the command's flags --database and --iss"
	if issuer == recordfmt.GuardIssuer { // A command cannot name an issuer that has no row.
		where = "in a program whose guard has no issuer name"
	}
	return fmt.Sprintf(finding+" If that is the same application, repeat the request under that name, %s. Then give all "+
		"of its programs the same guard.Config.Issuer.Issuer, and delete any row of the unused name in rescind_settings.",
		issuer, where)
}
