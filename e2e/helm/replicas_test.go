package helm_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestReplicasKeepTheirList checks the settings of the plain manifest without which Kubernetes could lose the list.
func TestReplicasKeepTheirList(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../deploy/kubernetes/replicas.yaml")
	if err != nil {
		t.Fatal(err)
	}
	objects := objectsIn(t, string(text))
	deployment, seed := objects["Deployment/api"], objects["Service/api-gossip"]
	pod := at(t, deployment, "spec", "template")
	container, spread := at(t, pod, "spec", "containers", 0), at(t, pod, "spec", "topologySpreadConstraints", 0)
	notes, port := at(t, pod, "metadata", "annotations"), fmt.Sprint(at(t, seed, "spec", "ports", 0, "port"))
	for _, c := range []struct {
		object any
		key    string
		want   any
	}{
		{at(t, deployment, "spec", "strategy", "rollingUpdate"), "maxUnavailable", 0},
		{at(t, seed, "spec"), "publishNotReadyAddresses", true},
		{at(t, container, "readinessProbe", "httpGet"), "path", "/ready"},
		{container, "livenessProbe", nil},
		{spread, "topologyKey", "kubernetes.io/hostname"},
		{spread, "whenUnsatisfiable", "DoNotSchedule"},
		{spread, "nodeTaintsPolicy", "Honor"},
		{spread, "matchLabelKeys", []string{"pod-template-hash"}},
		{notes, "traffic.sidecar.istio.io/excludeInboundPorts", port},
		{notes, "traffic.sidecar.istio.io/excludeOutboundPorts", port},
		{notes, "config.linkerd.io/skip-inbound-ports", port},
		{notes, "config.linkerd.io/skip-outbound-ports", port},
	} {
		if got := at(t, c.object, c.key); fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("%s is %v, want %v", c.key, got, c.want)
		}
	}
	for _, advice := range []string{"minReplicas: 2", "startupProbe"} {
		if !strings.Contains(string(text), advice) {
			t.Errorf("the manifest does not mention %s", advice)
		}
	}
}
