package helm_test

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
	"rescind/internal/wiring/config"
)

// The schema catches a misspelled field under "helm template" too, where no hook runs.
func TestSchemaListsTheFieldsOfAnIssuer(t *testing.T) {
	t.Parallel()
	var schema any
	launch.Must(t, json.Unmarshal([]byte(fixtures.ReadText(t, chart+"/values.schema.json")), &schema))
	listed := at(t, schema, "properties", "issuers", "items", "properties").(map[string]any)

	var want []string
	for _, setting := range config.Settings() {
		if setting.Key == "tokens.issuers" {
			for _, field := range setting.Entry {
				want = append(want, field.Name)
			}
		}
	}
	slices.Sort(want)
	if got := slices.Sorted(maps.Keys(listed)); !slices.Equal(got, want) {
		t.Errorf("values.schema.json has the fields\n%v\nbut a node takes\n%v", got, want)
	}
}
