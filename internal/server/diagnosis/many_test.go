package diagnosis

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestNoIssuerHidesBehindOthers(t *testing.T) {
	v := healthy()
	v.Issuers = append(slices.Repeat([]Issuer{{Logouts: Messages{InVain: 1}}}, 50),
		Issuer{Logouts: Messages{InVain: 1, Proven: true}})
	if covered := fmt.Sprint(Problems(v)); !strings.Contains(covered, "issuer-messages-refused") ||
		!strings.Contains(covered, "19 more") {
		t.Error(covered)
	}
}
