package httpapi_test

import (
	"encoding/json"
	"testing"

	"rescind/httpapi/internal/apitest"
)

func TestRenamedFindingsKeepTheirOldNames(t *testing.T) {
	r := apitest.New(t)
	r.Node.State = apitest.FullStatus()
	r.Node.State.Transports[0].Connected = false
	type finding struct {
		Name       string `json:"name"`
		Deprecated bool   `json:"deprecated"`
	}
	found := map[finding]bool{}
	var view struct{ Problems []finding }
	if err := json.Unmarshal(r.Do("GET", "/v1/cluster", apitest.AdminToken, "", "").Body.Bytes(), &view); err != nil {
		t.Fatal(err)
	}
	for _, f := range view.Problems {
		found[f] = true
	}
	if !found[finding{"transport-down", false}] || !found[finding{"carrier-down", true}] {
		t.Errorf("the findings are %v", found)
	}
}
