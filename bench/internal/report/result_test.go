package report

import (
	"slices"
	"testing"
)

func TestAVersionIsRecordedOnce(t *testing.T) {
	var r Result
	for _, version := range []string{"1", "1", "2"} {
		r.Uses("server", version)
	}
	want := []Module{{Name: "server", Version: "1"}, {Name: "server", Version: "2"}}
	if !slices.Equal(r.Modules, want) {
		t.Errorf("got %v, want %v", r.Modules, want)
	}
}
