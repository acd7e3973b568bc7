package bans

import (
	"fmt"
	"slices"
	"strings"
)

const legend = `# In each grid, a row says who bans a user. Its first cell is the result of that ban.
# Each further cell says who then lifts such a ban, shortens it, or looks the user up.
# Before the other application lifts, it bans the same ID too.
#
#   Ag, Aa  the API's guard, and its admin API     C       the command with --database
#   Sg, Sa  the second program's                   CA, CS  the same, with --iss and the API's or the second's name
#
#   .  works                        P  success, but a token passes           L  a wrong look-up
#   e  an error                     S  success, but the user stays banned    X  reaches the separate application
#   -  the ban has not worked
`

// gridOf returns the result of a set-up as text.
func gridOf(of result) string {
	if of.refused != "" {
		return "  " + of.refused + " is refused at its start\n"
	}

	rows := of.rows
	const labelWidth = 22
	actions := strings.Repeat(" ", labelWidth)
	columns := actions
	for i, c := range rows[0] {
		if i > 0 && c.action != rows[0][i-1].action {
			columns += "| "
			actions = fmt.Sprintf("%-*s%s", len(columns), actions, c.action)
		}
		if i == 0 {
			columns += "ban "
		} else {
			columns += fmt.Sprintf("%-3s", c.by.column)
		}
	}

	lines := []string{actions, columns}
	for _, r := range rows {
		lines = append(lines, fmt.Sprintf("  %-*s%s", labelWidth-2, r[0].banner.label, r.marks()))
	}
	var grid strings.Builder
	for _, line := range lines {
		grid.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return grid.String()
}

func (r row) marks() string {
	marks := fmt.Sprintf("%-4s", r[0].outcome)
	for i, c := range r[1:] {
		if c.action != r[i].action {
			marks += "| "
		}
		marks += fmt.Sprintf("%-3s", c.outcome)
	}
	return marks
}

// goldenOf returns the content of a golden file. The set-ups of a family that have the same results share one grid.
func goldenOf(setUps []setUp, results map[setUp]result) string {
	type group struct {
		family, grid string
		variants     []string
	}
	var groups []*group
	for _, s := range setUps {
		grid := gridOf(results[s])
		i := slices.IndexFunc(groups, func(g *group) bool { return g.family == s.family() && g.grid == grid })
		if i < 0 {
			i = len(groups)
			groups = append(groups, &group{family: s.family(), grid: grid})
		}
		groups[i].variants = append(groups[i].variants, s.variant())
	}

	text := legend
	for _, g := range groups {
		text += fmt.Sprintf("\n%s\n- %s\n%s", g.family, strings.Join(g.variants, "\n- "), g.grid)
	}
	return text
}

// gridIn returns the grid that a golden file has for a set-up, or "".
func gridIn(golden string, s setUp) string {
	for block := range strings.SplitSeq(golden, "\n\n") {
		head, grid, _ := strings.Cut(block, "\n ")
		lines := strings.Split(head, "\n")
		if lines[0] == s.family() && slices.Contains(lines, "- "+s.variant()) {
			return " " + strings.TrimSuffix(grid, "\n") + "\n"
		}
	}
	return ""
}
