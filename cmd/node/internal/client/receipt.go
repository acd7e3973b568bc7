package client

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/pflag"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/logout"
)

// printReceipt prints r as a table. done is the first word, such as "revoked". inDatabase says that the command has
// written to the database itself, so that no node has answered it.
func printReceipt(to io.Writer, r logout.Receipt, done string, inDatabase bool) error {
	before := "any time"
	if r.IssuedBefore != nil {
		before = r.IssuedBefore.Format(time.RFC3339)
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
	switch {
	case inDatabase && r.Confirmed:
		fmt.Fprint(w, "enforced by\tevery replica\n")
	case inDatabase:
		fmt.Fprint(w, "enforced by\tthe replicas that have read it from the database\n")
	default:
		printAcknowledgements(w, r)
	}
	return w.Flush()
}

func printAcknowledgements(w io.Writer, r logout.Receipt) {
	nodes := make([]string, 0, len(r.Acknowledged))
	for _, a := range r.Acknowledged {
		nodes = append(nodes, fmt.Sprintf("%s (%.1f ms)", a.Node, a.MS))
	}
	fmt.Fprintf(w, "acknowledged by\t%s\n", cmp.Or(strings.Join(nodes, ", "), "the member that accepted it"))
	if !r.Confirmed { // A confirmed revocation did not wait for the remaining nodes.
		fmt.Fprintf(w, "missing\t%s\n", cmp.Or(strings.Join(r.Missing, ", "), "-"))
	}
}

// noteEnforcement warns a user who chose the expiry that the revocation outlasts it.
func noteEnforcement(to io.Writer, r logout.Receipt) {
	fmt.Fprintf(to, "note: nodes enforce this revocation until at least %s (%.0fs after it expires), "+
		"and then until a background sweep removes it\n",
		r.ExpiresAt.Add(rescind.RetentionMargin).Format(time.RFC3339), rescind.RetentionMargin.Seconds())
}

// report prints the receipt in the answer to c, or returns the refusal.
func (c change) report(e Env, answer response, asJSON bool) (err error) {
	if answer.status != http.StatusCreated && answer.status != http.StatusAccepted {
		var p struct{ Type string }
		if answer.decode(&p) == nil && p.Type == problem.Pending.Type() && asJSON {
			_ = answer.printJSON(e.Stdout) // The refusal below is the more important error.
		}
		return answer.problem()
	}
	var receipt logout.Receipt
	if err := answer.decode(&receipt); err != nil {
		return err
	}
	if asJSON {
		err = answer.printJSON(e.Stdout)
	} else {
		err = printReceipt(e.Stdout, receipt, c.done, answer.isFromDatabase)
		if c.body["expires_at"] != nil {
			noteEnforcement(e.Stderr, receipt)
		}
	}
	for _, warning := range receipt.Warnings {
		fmt.Fprintf(e.Stderr, "warning: %s\n", warning)
	}
	if err == nil && answer.status == http.StatusAccepted {
		err = &ExitError{
			ExitUnconfirmed,
			errors.New(cmp.Or(receipt.Note, "too few nodes confirmed the revocation in time; it is in effect and "+
				"continues to replicate")),
		}
	}
	return err
}

// ackFlags select how many nodes must confirm a write, and how long the command waits for them.
type ackFlags struct {
	ack     *string
	timeout *time.Duration
}

// addAckFlags adds those flags to fs. what is the kind of write.
func addAckFlags(fs *pflag.FlagSet, what string) ackFlags {
	return ackFlags{
		ack: fs.String("ack", "", "which nodes must confirm the "+what+": local, majority, all or a number of "+
			"other nodes; the default is the node's revocations.ack"),
		timeout: Duration(fs, "timeout", 2*time.Second, "how long to wait for other nodes, at most 1m"),
	}
}

// check returns a usage error of the named command if a flag is invalid.
func (f ackFlags) check(command string) error {
	if _, err := rescind.ParseAck(*f.ack); err != nil {
		return Usage("%s: --%w", command, err)
	}
	if *f.timeout <= 0 || *f.timeout > time.Minute {
		return Usage("%s: --timeout is %v; use more than 0s and at most 1m", command, *f.timeout)
	}
	return nil
}

// query returns the flags as the parameters of a request.
func (f ackFlags) query() url.Values {
	query := url.Values{"timeout": {f.timeout.String()}}
	if *f.ack != "" {
		query.Set("ack", *f.ack)
	}
	return query
}
