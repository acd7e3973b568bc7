package diagnosis

// NamingProblem describes stored revocations that the issuers' settings do not look up; see token.NamingProblem.
type NamingProblem struct {
	Issuer, Setting string
	What, Do        string
}

// naming reports the changes of an issuer's settings that may have revived tokens.
func naming(v View) (found []Problem) {
	for _, n := range v.NamingProblems[:min(len(v.NamingProblems), maxOfIssuers)] {
		p := finding("issuer-setting-changed")
		if n.Setting == "" {
			p = finding("issuer-name-unknown")
		}
		p.What, p.Do = n.What, n.Do
		found = append(found, p)
	}
	return found
}
