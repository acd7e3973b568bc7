package diagnosis

// NamingProblem describes stored revocations that the issuers' settings do not look up; see token.NamingProblem.
type NamingProblem struct {
	Issuer, Setting string
	What, Do        string
}

// naming reports the changes of an issuer's settings that may have revived tokens.
func naming(v View) (found []Problem) {
	const meaning = "This node may accept the tokens and users that those revocations ended. The finding lasts until " +
		"they expire."
	for _, p := range v.NamingProblems[:min(len(v.NamingProblems), maxOfIssuers)] {
		if p.Setting == "" {
			found = append(found, Problem{"issuer-name-unknown", Warning, p.What, meaning, p.Do})
		} else {
			found = append(found, Problem{"issuer-setting-changed", Warning, p.What, meaning, p.Do})
		}
	}
	return found
}
