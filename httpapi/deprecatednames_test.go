package httpapi

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
)

// TestDeprecatedMetrics checks that each deprecated series repeats a current one, and that the setting removes
// exactly those series.
func TestDeprecatedMetrics(t *testing.T) {
	with, without := newRig(t), newRig(t, func(c *Config) { c.NoDeprecatedMetrics = true })
	with.node.status, without.node.status = fullStatus(), fullStatus()
	page, current := scrape(t, with), scrape(t, without)
	wantLines(t, page, `rescind_members{state="silent"} 1`, `rescind_members{state="unreachable"} 1`,
		`rescind_carrier_sent_messages_total{carrier="gossip"} 11`, `rescind_healed_total 17`, `rescind_unsound_total 18`,
		`rescind_records_swept_total 5`, `rescind_comparison_bytes_total 21`,
		`rescind_comparisons_total{outcome="equal"} 22`)
	if strings.Contains(current, "eprecated") || strings.Contains(current, `"silent"`) {
		t.Errorf("deprecated metrics are exported although they are turned off:\n%s", current)
	}

	renames := []string{`state="silent"`, `state="unreachable"`, "{carrier=", "{transport="}
	for _, m := range regexp.MustCompile(`# HELP (\w+) Deprecated: use (\w+)\.`).FindAllStringSubmatch(page, -1) {
		renames = append(renames, m[1], m[2])
	}
	series := regexp.MustCompile(`(?m)^rescind_.*`)
	for _, line := range series.FindAllString(page, -1) {
		wantLines(t, current, strings.NewReplacer(renames...).Replace(line))
	}
	wantLines(t, page, series.FindAllString(current, -1)...)
}

func TestRenamedFindingsKeepTheirOldNames(t *testing.T) {
	r := newRig(t)
	r.node.status = fullStatus()
	r.node.status.Transports[0].Connected = false
	type finding struct {
		Name       string `json:"name"`
		Deprecated bool   `json:"deprecated"`
	}
	found := map[finding]bool{}
	var view struct{ Problems []finding }
	if err := json.Unmarshal(r.do("GET", "/v1/cluster", testAdmin, "", "").Body.Bytes(), &view); err != nil {
		t.Fatal(err)
	}
	for _, f := range view.Problems {
		found[f] = true
	}
	if !found[finding{"transport-down", false}] || !found[finding{"carrier-down", true}] {
		t.Errorf("the findings are %v", found)
	}
}
