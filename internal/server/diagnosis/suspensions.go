package diagnosis

import "strings"

// suspensions reports the nodes that are too old to enforce a suspension which is in effect.
func suspensions(v View) (found []Problem) {
	if v.NotEnforcing == nil {
		return nil
	}
	if names := v.NotEnforcing.Followers; len(names) > 0 {
		found = append(found, finding("suspension-old-follower").describe(
			"A subject is suspended, and these followers or feed readers are too old to enforce that: %s.",
			firstNames(names)))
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
