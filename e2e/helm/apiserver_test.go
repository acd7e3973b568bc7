package helm_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// upgrade renders the chart as "helm upgrade" does: its lookups reach an API server that holds the installed objects.
func upgrade(t *testing.T, installed map[string]map[string]any, values string) (string, error) {
	t.Helper()
	type object = map[string]any
	resources := func(version, name, kind string) object {
		return object{"kind": "APIResourceList", "groupVersion": version,
			"resources": []object{{"name": name, "kind": kind, "namespaced": true, "verbs": []string{"get"}}}}
	}
	answers := map[string]object{
		"/version":      {"major": "1", "minor": "31", "gitVersion": "v1.31.0"},
		"/api/v1":       resources("v1", "configmaps", "ConfigMap"),
		"/apis/apps/v1": resources("apps/v1", "statefulsets", "StatefulSet"),

		"/api/v1/namespaces/auth/configmaps/r-rescind":         installed["ConfigMap/r-rescind"],
		"/apis/apps/v1/namespaces/auth/statefulsets/r-rescind": installed["StatefulSet/r-rescind"],
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answers[r.URL.Path] == nil {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(answers[r.URL.Path])
	}))
	defer server.Close()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	write(t, kubeconfig, fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: c,
  clusters: [{name: c, cluster: {server: %q}}], contexts: [{name: c, context: {cluster: c}}]}`, server.URL))
	return helm(t, values, "template", "r", chart, "--namespace", "auth", "--kube-version", "1.31.0",
		"--is-upgrade", "--dry-run=server", "--kubeconfig", kubeconfig)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestImpossibleResizesAreRefused(t *testing.T) {
	t.Parallel()
	const open, bootstrap = "\nmembers: false", "\nsettings: {cluster: {bootstrap: true}}"
	for _, c := range []struct {
		from, to     string // replicas, and further values
		earlierChart bool
		want         string // "": the upgrade is allowed
	}{
		{from: "7", to: "4"},
		{from: "3" + open, to: "2" + open},
		{from: "3", to: "3", earlierChart: true},
		{from: "3", to: "4", earlierChart: true, want: "First upgrade the chart and the image with replicas=3"},
		{from: "3", to: "2", want: "first upgrade with replicas=3 and members=false"},
		{from: "3", to: "1", want: "can only change to 3 to 9 names"},
		{from: "2", to: "3", want: "First upgrade with replicas=3 and members=false"},
		{from: "6", to: "3", want: "First upgrade with replicas=4"},
		{from: "1", to: "5", want: "First upgrade with replicas=3"},
		{from: "3" + bootstrap, to: "5", want: "First remove settings.cluster.bootstrap"},
	} {
		installed := render(t, needed+"replicas: "+c.from)
		if c.earlierChart {
			delete(installed["ConfigMap/r-rescind"]["metadata"].(map[string]any), "annotations")
		}
		out, err := upgrade(t, installed, needed+"replicas: "+c.to)
		if (err == nil) != (c.want == "") || !strings.Contains(out, c.want) {
			t.Errorf("%+v: %v\n%.600s", c, err, out)
		}
	}
}
