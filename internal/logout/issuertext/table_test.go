package issuertext

import (
	"slices"
	"testing"

	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/issuerrow"
	"rescind/internal/tokens/filing"
)

// tableOf returns a table whose rows have the reader's secret. It takes each row's claims by its issuer.
func tableOf(rows map[string]string) Table {
	read := issuerrow.Snapshot{Fingerprints: 7}
	for name, claims := range rows {
		read.Rows = append(read.Rows, issuerrow.Row{Issuer: name, Claims: claims, Fingerprints: read.Fingerprints})
	}
	return TableOf(&read)
}

func TestOnlyAProvenRowOfAnOlderReleaseStandsInForRecordedIssuers(t *testing.T) {
	table := tableOf(map[string]string{"older": `{}`, "unproven": `{"tentative":true}`, "newer": `{"stating":true}`})
	if used := table.Rows(filing.Entry{}).Used; !slices.Equal(used, []string{"older"}) {
		t.Errorf("the names in use without recorded issuers are %q", used)
	}
}

func TestAnUnprovenNameIsAdoptedOnlyWithoutABetterOne(t *testing.T) {
	const proven, unproven = `{}`, `{"tentative":true}`
	for _, c := range []struct {
		rows map[string]string
		want []string
	}{
		{map[string]string{"shop": proven, "shpo": unproven}, []string{"shop"}},
		{map[string]string{"shop": unproven}, []string{"shop"}},
		{map[string]string{recordfmt.GuardIssuer: `{"allow_any_iss":true,"allow_no_iss":true}`, "shpo": unproven}, nil},
	} {
		var got []string
		table := tableOf(c.rows)
		for _, i := range table.named(filing.Of(nil), table.hasSameSecret) {
			got = append(got, i.Issuer)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("with the rows %v, the candidates are %q, want %q", c.rows, got, c.want)
		}
	}
}
