package kubernetes

import (
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"testing"
)

// resize changes replicas, and demands that the member list follows without a restart or any command.
func (r *release) resize(replicas int) {
	r.t.Helper()
	first := r.members.pods()[0].Metadata.UID
	r.upgrade(fmt.Sprint("replicas=", replicas))
	r.members.settle()

	pods := r.members.pods()
	for _, p := range pods {
		r.await(p.Metadata.Name+" has only the new list", func() bool {
			var cluster struct {
				Quorum struct{ Names, Before []string }
			}
			_, body := send(net.JoinHostPort(p.Status.PodIP, "8081"), "GET /v1/cluster", r.secrets["admin.token"], "")
			if err := json.Unmarshal([]byte(body), &cluster); err != nil {
				return false
			}
			return len(cluster.Quorum.Names) == replicas && len(cluster.Quorum.Before) == 0
		})
	}
	if pods[0].Metadata.UID != first {
		r.t.Error("the change of replicas has restarted the pods")
	}
}

func TestResize(t *testing.T) {
	r := newRelease(newNamespace(t), "")
	r.install("replicas=1")
	users := r.startTraffic(spreadsWithin, r.members)

	for _, replicas := range []int{3, 5, 3, 7} { // The last step reuses the volumes of two removed members.
		r.resize(replicas)
	}
	users.audit()
}

// TestResizeToTwoAndBack follows the steps that the chart's refusals print.
func TestResizeToTwoAndBack(t *testing.T) {
	r := newRelease(newNamespace(t), "")
	r.install()
	users := r.startTraffic(spreadsWithin, r.members)
	switchList := func(value string) {
		users.interrupt(func() {
			r.upgrade(value)
			r.members.restartTogether()
		})
	}

	switchList("members=false," + asOpenCluster)
	for _, value := range []string{"replicas=2", "replicas=3"} {
		r.upgrade(value)
		r.members.settle()
	}
	switchList("members=true")
}

// TestThreeMembersOnTheVolumesOfSeven follows the manual's steps for a release that is installed again, but smaller.
func TestThreeMembersOnTheVolumesOfSeven(t *testing.T) {
	r := newRelease(newNamespace(t), "")
	r.install("replicas=7")
	users := r.startTraffic(spreadsWithin, r.members)

	users.interrupt(func() {
		// Helm would delete the Service too, and the users know its address.
		r.kubectl("delete", r.members.String(), "configmap/rescind", "--cascade=foreground")
		r.upgrade("replicas=3")
		r.await("the log names the cause", func() bool {
			return strings.Contains(r.try("kubectl", "", "logs", "rescind-0").Stdout, "a cluster with other members")
		})
		r.resize(7)
	})
	r.resize(4)
	r.resize(3)
	users.audit()
}
