package helm_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// manifest returns a file of deploy/kubernetes.
func manifest(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../deploy/kubernetes/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestReplicasOutlastTheirDatabase checks the settings that keep the pods running while the database is down.
func TestReplicasOutlastTheirDatabase(t *testing.T) {
	t.Parallel()
	objects := objectsIn(t, manifest(t, "database.yaml"))
	deployment := at(t, objects["Deployment/api"], "spec")
	container := at(t, deployment, "template", "spec", "containers", 0)
	for _, c := range []struct {
		object any
		key    string
		want   any
	}{
		{at(t, deployment, "strategy", "rollingUpdate"), "maxUnavailable", 0},
		{at(t, objects["PodDisruptionBudget/api"], "spec"), "maxUnavailable", 1},
		{at(t, container, "readinessProbe", "httpGet"), "path", "/ready"},
		{container, "livenessProbe", nil},
	} {
		if got := at(t, c.object, c.key); got != c.want {
			t.Errorf("%s is %v, want %v", c.key, got, c.want)
		}
	}
}

// TestReplicasKeepTheirList checks the settings without which Kubernetes could lose a list in memory.
func TestReplicasKeepTheirList(t *testing.T) {
	t.Parallel()
	text := manifest(t, "replicas.yaml")
	objects := objectsIn(t, text)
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
	for _, advice := range []string{"minReplicas: 3", "startupProbe"} {
		if !strings.Contains(text, advice) {
			t.Errorf("the manifest does not mention %s", advice)
		}
	}
}
