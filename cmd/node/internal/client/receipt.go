package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"rescind"
)

// receiptView is what the table shows of a receipt.
type receiptView struct {
	Scope, Digest, Version string
	IssuedBefore           *time.Time `json:"issued_before"`
	ExpiresAt              time.Time  `json:"expires_at"`
	Until                  *time.Time // the end of a suspension
	Confirmed              bool
	Acknowledged           []struct {
		Node string
		MS   float64
	}
	Missing  []string
	Note     string
	Warnings []string
}

func (r receiptView) print(to io.Writer, done string) error {
	before := "any time"
	if r.IssuedBefore != nil {
		before = r.IssuedBefore.Format(time.RFC3339)
	}
	nodes := make([]string, 0, len(r.Acknowledged))
	for _, a := range r.Acknowledged {
		nodes = append(nodes, fmt.Sprintf("%s (%.1f ms)", a.Node, a.MS))
	}
	w := tabwriter.NewWriter(to, 0, 8, 2, ' ', 0)
	fmt.Fprintf(w, "%s\t%s %s\n", done, r.Scope, r.Digest)
	switch {
	case r.Until != nil:
		fmt.Fprintf(w, "until\t%s\n", r.Until.Format(time.RFC3339))
	case done == "revoked":
		fmt.Fprintf(w, "issued before\t%s\nuntil\t%s\n", before, r.ExpiresAt.Format(time.RFC3339))
	case r.IssuedBefore != nil && r.IssuedBefore.Unix() > 0:
		fmt.Fprintf(w, "still rejected\ttokens issued up to %s\n", before)
	}
	fmt.Fprintf(w, "version\t%s\n", r.Version)
	fmt.Fprintf(w, "acknowledged by\t%s\n", cmp.Or(strings.Join(nodes, ", "), "the member that accepted it"))
	if !r.Confirmed { // else nobody waited for the others
		fmt.Fprintf(w, "missing\t%s\n", cmp.Or(strings.Join(r.Missing, ", "), "-"))
	}
	return w.Flush()
}

// noteEnforcement tells a user who chose the expiry that the revocation outlasts it.
func (r receiptView) noteEnforcement(to io.Writer) {
	fmt.Fprintf(to, "note: nodes enforce this revocation until at least %s (%.0fs after it expires), "+
		"and then until a background sweep removes it\n",
		r.ExpiresAt.Add(rescind.RetentionMargin).Format(time.RFC3339), rescind.RetentionMargin.Seconds())
}
