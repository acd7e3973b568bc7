package diagnosis

import "strings"

// suspensions reports the nodes that are too old to enforce a suspension which is in effect.
func suspensions(v View) (found []Problem) {
	if v.NotEnforcing == nil {
		return nil
	}
	const effect = "They refuse the tokens that a suspended user already had, but accept new ones."
	if names := v.NotEnforcing.Members; len(names) > 0 {
		found = append(found, Problem{"suspension-old-member", Critical,
			"A subject is suspended, and these members are too old to enforce that: " + firstNames(names) + ".",
			effect + " Further suspensions are refused.",
			"Upgrade these members. They already hold the suspensions, and enforce them after the upgrade."})
	}
	if names := v.NotEnforcing.Followers; len(names) > 0 {
		found = append(found, Problem{"suspension-old-follower", Warning,
			"A subject is suspended, and these followers or feed readers are too old to enforce that: " +
				firstNames(names) + ".", effect,
			"Upgrade them. A feed reader that enforces suspensions sends the header Rescind-Accept-Suspensions: 1."})
	}
	return found
}

// firstNames joins up to maxMembers names.
func firstNames(names []string) string {
	if len(names) > maxMembers {
		return strings.Join(names[:maxMembers], ", ") + " and others"
	}
	return strings.Join(names, ", ")
}
