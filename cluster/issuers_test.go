package cluster

import (
	"testing"

	"rescind/internal/storage/issuerrow"
)

func TestTheSettingsOfAMemberThatListensForFollowersAreNotTentative(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newDatabaseRig(t, 0)
		r.add(withGossip).RecordSettings(t.Context(), untriedSettings("script"))
		r.add(followed).RecordSettings(t.Context(), untriedSettings("login"))

		rows := must(r.nodes[0].SettingsReader().ReadSettings(t.Context())).Rows
		for issuer, want := range map[string]bool{"script": true, "login": false} {
			row, isRecorded := issuerrow.Find(rows, issuer)
			if !isRecorded || row.IsTentative() != want {
				t.Errorf("the row of %s is %+v, want one that is tentative: %v", issuer, row, want)
			}
		}
	})
}

func untriedSettings(issuer string) IssuerSettings {
	return IssuerSettings{Claims: map[string]string{issuer: `{}`}, Standing: issuerrow.Untried}
}
