package report

import (
	"strings"
	"testing"
)

func TestOnlyOthersMakeAMachineBusy(t *testing.T) {
	const stat = "cpu  700 0 200 100 0 0 0 0 0 0\ncpu0 700 0 200 100 0 0 0 0 0 0\n"
	r := &Result{before: pressure{load: 40}}
	for own, want := range map[string]string{"600 200 50 0": "", "10 0 700 150": "", "300 100 0 0": "took 50 %"} {
		after := pressureOf("40.0", stat, "7 (a (b) c) S 1 7 7 0 -1 4194304 90 0 0 0 "+own+" 20 0 1")
		if got := strings.Join(r.disturbances(after), " "); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("with own ticks %s: %q, want %q", own, got, want)
		}
	}
}

func TestTheUsersServersAreNoOtherWork(t *testing.T) {
	r := new(Result)
	r.MeasuresUsersServers()

	if why := r.disturbances(pressure{total: 1000, others: 900}); len(why) > 0 || r.Busy {
		t.Errorf("busy is %v, with the warnings %q", r.Busy, why)
	}
	expectRefusal(t, r, "servers that the bench starts")

	why := r.disturbances(pressure{total: 1000, others: 600, steal: 300})
	if len(why) != 1 || !strings.Contains(why[0], "hypervisor gave 30 %") {
		t.Errorf("the warnings are %q, want only the one about the hypervisor", why)
	}
}
