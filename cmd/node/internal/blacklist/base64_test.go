package blacklist

import (
	"slices"
	"strings"
	"testing"
)

func TestASortedListOfBase64HasNoPrefix(t *testing.T) {
	id := identifierForms["base64url"]
	ids := []string{"bl_" + id(0)[3:], "Bl_" + id(1)[3:]}
	for n := range 5000 {
		ids = append(ids, id(n))
	}
	slices.Sort(ids)
	ids = append(ids, "bl_"+id(2)) // Only this row has a prefix.
	keys := func(prefix string) *strings.Reader { return strings.NewReader(prefix + strings.Join(ids, "\n"+prefix)) }
	opts := Options{StripPrefix: new("shop:")}

	rows := rowsOf(t, keys("shop:"), opts)
	if failed := slices.IndexFunc(rows, func(row string) bool { return strings.Contains(row, "!") }); failed != 5002 {
		t.Errorf("the first failure is at index %d of %d rows", failed, len(rows))
	}
	if _, err := Open(keys("shop:-"), opts); err == nil || !strings.Contains(err.Error(), `"shop:-"`) {
		t.Errorf("a hyphen before every identifier: %v", err)
	}
}
