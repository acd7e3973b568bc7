package logout

// Two issuer names may or may not stand for the same users, and no rule can tell. This file words the warnings for a
// user whose state differs under such names.

import (
	"fmt"
	"slices"
	"time"

	"rescind/internal/protocol/recordfmt"
	"rescind/internal/tokens/issuernames"
)

// warningsOfNeighbours is WarningsOf for a suspension or a reinstatement that has just been stored.
func (s *Service) warningsOfNeighbours(what Target, from Sender) []string {
	if from.Protocol != Administrator && what.Action == Suspend { // The replicas that miss it report its record.
		return nil
	}
	if what.names == nil {
		what.FileUnder(s.NamesOf(what.Issuer))
	}
	return s.WarningsOf(*what.names, what.ID, s.endOf(what.Issuer, what.ID))
}

// WarningsOf returns the doubts of names, and a warning for each neighbour under which a user's suspension ends at
// another time than end. The zero time means that the user is not suspended.
func (s *Service) WarningsOf(names issuernames.Names, user string, end time.Time) []string {
	warnings := slices.Clone(names.Doubts)
	for _, neighbour := range names.Neighbours {
		theirs := s.endOf(neighbour.Name, user)
		switch {
		case outlasts(theirs, end):
			finding := fmt.Sprintf("The user stays suspended under the issuer %q until %s.", neighbour.Name, stamp(theirs))
			warnings = append(warnings, finding+adviceToRepeat(neighbour.Name)+adviceToRename)
		case !neighbour.IsRival, !outlasts(end, theirs): // Both names agree, or no program depends on the other.
			continue
		case theirs.IsZero():
			warnings = append(warnings, missesRival(neighbour.Name))
		default: // To repeat the request under that name would only move the difference to the other side.
			finding := fmt.Sprintf("Under the issuer %q, the suspension ends earlier, at %s.", neighbour.Name, stamp(theirs))
			warnings = append(warnings, finding+adviceToRename)
		}
	}
	return warnings
}

// warningsOfRevocation returns the doubts of a revocation, and a warning for each rival that it misses.
func warningsOfRevocation(names issuernames.Names) []string {
	warnings := slices.Clone(names.Doubts)
	for _, neighbour := range names.Neighbours {
		if neighbour.IsRival && !slices.Contains(names.AlsoUnder, neighbour.Name) {
			warnings = append(warnings, missesRival(neighbour.Name))
		}
	}
	return warnings
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func missesRival(issuer string) string {
	finding := fmt.Sprintf("This does not apply under the issuer %q, whose programs may accept the same tokens.", issuer)
	return finding + adviceToRepeat(issuer) + adviceToRename
}

func adviceToRepeat(issuer string) string {
	if issuer == recordfmt.GuardIssuer { // A command cannot name an issuer that has no row.
		return " If those are the same users, repeat the request in a program whose guard has no issuer name."
	}
	return " If those are the same users, repeat the request with the command's flags --database and --iss."
}

const adviceToRename = " Give all programs of an application the same guard.Config.Issuer.Issuer."
