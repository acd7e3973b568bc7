package logout

import (
	"strconv"

	"rescind/internal/base/problem"
)

// unconfirmedNoteForUsers replaces the note of an unconfirmed receipt, whose reason may name nodes and settings.
const unconfirmedNoteForUsers = "the logout is in effect, but not confirmed yet; it is safe to repeat the request"

// forEndUser returns r with all of its members, but without the names of nodes and without advice for developers. The
// nodes are numbered within the receipt, so a number does not identify a node across receipts.
func (r Receipt) forEndUser() Receipt {
	nodes := 0
	nextNode := func() string {
		nodes++
		return "replica-" + strconv.Itoa(nodes)
	}

	public := r
	public.Acknowledged = make([]Acknowledgement, len(r.Acknowledged))
	for i, a := range r.Acknowledged {
		public.Acknowledged[i] = Acknowledgement{Node: nextNode(), MS: a.MS}
	}
	public.Missing = make([]string, len(r.Missing))
	for i := range r.Missing {
		public.Missing[i] = nextNode()
	}

	if !r.Confirmed {
		public.Note = unconfirmedNoteForUsers
	}

	public.Warnings = nil
	for _, warning := range r.Warnings {
		if text := problem.UserWarning(warning); text != "" {
			public.Warnings = append(public.Warnings, text)
		}
	}
	return public
}
