package admin

// renamedFindings maps the current name of a finding to the name under which a release reported it.
var renamedFindings = map[string]deprecatedFinding{
	"transport-down":   deprecatedFinding("carrier-down"),
	"transport-losses": deprecatedFinding("carrier-losses"),
}

// deprecatedFinding is a name that programs may still look for in GET /v1/cluster.
type deprecatedFinding string

// appendProblem appends p to list. A renamed finding is followed by a copy under its deprecated name.
func appendProblem(list []problemJSON, p problemJSON) []problemJSON {
	list = append(list, p)
	if name, renamed := renamedFindings[p.Name]; renamed {
		p.Name, p.Deprecated = string(name), true
		list = append(list, p)
	}
	return list
}
