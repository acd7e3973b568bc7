package metrics_test

import (
	"regexp"
	"strings"
	"testing"

	"rescind/httpapi"
	"rescind/httpapi/internal/apitest"
)

// TestDeprecatedMetrics checks that each deprecated series repeats a current one, and that the setting removes
// exactly those series.
func TestDeprecatedMetrics(t *testing.T) {
	with, without := apitest.New(t), apitest.New(t, func(c *httpapi.Config) { c.NoDeprecatedMetrics = true })
	with.Node.State, without.Node.State = apitest.FullStatus(), apitest.FullStatus()
	page, current := apitest.Scrape(t, with), apitest.Scrape(t, without)
	apitest.WantLines(t, page, `rescind_members{state="silent"} 1`, `rescind_members{state="unreachable"} 1`,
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
		apitest.WantLines(t, current, strings.NewReplacer(renames...).Replace(line))
	}
	apitest.WantLines(t, page, series.FindAllString(current, -1)...)
}
