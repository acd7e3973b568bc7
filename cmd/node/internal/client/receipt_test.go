package client

import (
	"strings"
	"testing"

	"rescind/internal/logout"
)

func TestAReceiptSaysWhoEnforcesTheChange(t *testing.T) {
	for _, c := range []struct {
		inDatabase, confirmed bool
		want                  string
	}{
		{inDatabase: true, confirmed: true, want: "enforced by every replica"},
		{inDatabase: true, want: "enforced by the replicas that have read it from the database"},
		{confirmed: true, want: "acknowledged by the member that accepted it"},
		{want: "missing -"},
	} {
		var out strings.Builder
		err := printReceipt(&out, logout.Receipt{Confirmed: c.confirmed}, "suspended", c.inDatabase)
		if words := strings.Join(strings.Fields(out.String()), " "); err != nil || !strings.HasSuffix(words, c.want) {
			t.Errorf("the receipt is %q with the error %v, want it to end with %q", words, err, c.want)
		}
	}
}
