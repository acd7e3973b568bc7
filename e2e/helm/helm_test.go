// Package helm_test renders the chart and looks at what comes out. Without helm
// on the PATH it is skipped; `.ci/step chart` installs it. Package kubernetes runs the chart.
package helm_test

import (
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

const chart = "../../deploy/helm/rescind"

// needed are the values that have no default.
const needed = `
secret: {name: keys}
issuers: [{issuer: "https://login.example.com", algorithms: [HS256], hs256-secret-file: /etc/rescind/secrets/hs256.secret}]
`

func TestMain(m *testing.M) { launch.Main(m, 1) }

// helm runs helm with values, and returns its output.
func helm(t *testing.T, values string, args ...string) (string, error) {
	t.Helper()
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip("helm is not on the PATH")
	}
	file := filepath.Join(t.TempDir(), "values.yaml")
	if err := os.WriteFile(file, []byte(values), 0o600); err != nil {
		t.Fatal(err)
	}
	got := launch.Try(t, exec.Command("helm", append(args, "--values", file)...))
	if got.Code != 0 {
		return got.Output(), fmt.Errorf("helm has exited with %d", got.Code)
	}
	return got.Output(), nil
}

// render returns the chart's objects by kind and name.
func render(t *testing.T, values string) map[string]map[string]any {
	t.Helper()
	out, err := helm(t, values, "template", "r", chart, "--namespace", "auth", "--kube-version", "1.31.0")
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return objectsIn(t, out)
}

func objectsIn(t *testing.T, out string) map[string]map[string]any {
	t.Helper()
	objects := map[string]map[string]any{}
	for d := yaml.NewDecoder(strings.NewReader(out)); ; {
		var o map[string]any
		if err := d.Decode(&o); errors.Is(err, io.EOF) {
			return objects
		} else if err != nil {
			t.Fatalf("%v in\n%s", err, out)
		}
		if o != nil {
			objects[at(t, o, "kind").(string)+"/"+at(t, o, "metadata", "name").(string)] = o
		}
	}
}

// at returns what is at a path of keys and indices.
func at(t *testing.T, o any, path ...any) any {
	t.Helper()
	for _, p := range path {
		switch p := p.(type) {
		case string:
			m, _ := o.(map[string]any)
			o = m[p]
		case int:
			l, _ := o.([]any)
			if p >= len(l) {
				t.Fatalf("nothing at %v", path)
			}
			o = l[p]
		}
	}
	return o
}

func TestChartIsClean(t *testing.T) {
	t.Parallel()
	for name, values := range map[string]string{
		"disk":      needed,
		"sql":       inDatabase,
		"jetstream": needed + "store: {kind: jetstream, assumeSync: true}\nnats: {url: \"nats://nats:4222\"}\n",
		"followers": needed +
			"followers: {enabled: true, secret: f, autoscaling: {enabled: true}, clients: [{podSelector: {}}]}\n",
		"all": needed +
			"serviceMonitor: {enabled: true}\npodLabels: {a: b}\npodAnnotations: {c: d}\nnetworkPolicy: {enabled: " +
			"true, clients: [{podSelector: {}}]}\n",
	} {
		if out, err := helm(t, values, "lint", "--strict", chart); err != nil {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
		render(t, values)
	}
}

func TestReadinessCanFollowStaleness(t *testing.T) {
	t.Parallel()
	for values, want := range map[string][2]string{
		"followers: {enabled: true, secret: s}\nreadyOnlyIfFresh: true\n": {"/readyz/fresh", "/readyz"},
		"followers: {enabled: true, secret: s, readyOnlyIfFresh: true}\n": {"/readyz", "/readyz/fresh"},
	} {
		objects := render(t, needed+values)
		for i, name := range []string{"StatefulSet/r-rescind", "Deployment/r-rescind-follower"} {
			got := at(t, objects[name], "spec", "template", "spec", "containers", 0, "readinessProbe", "httpGet", "path")
			if got != want[i] {
				t.Errorf("%q: %s probes %v", values, name, got)
			}
		}
	}
}

// TestProbesSpeakTLS where the node does.
func TestProbesSpeakTLS(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]string{
		"": "HTTP", "settings: {http: {tls-cert-file: /tls/tls.crt, tls-key-file: /tls/tls.key}}\n": "HTTPS",
	} {
		o := render(t, needed+settings)["StatefulSet/r-rescind"]
		for _, probe := range []string{"startupProbe", "livenessProbe", "readinessProbe"} {
			if got := at(t, o, "spec", "template", "spec", "containers", 0, probe, "httpGet", "scheme"); got != want {
				t.Errorf("%q: %s speaks %v", settings, probe, got)
			}
		}
	}
}

// TestWrongValuesAreRefused before Kubernetes sees anything.
func TestWrongValuesAreRefused(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"":                                                    "secret.name",
		"secret: {name: keys}":                                "issuers and issuer.url are empty",
		needed + "followers: {enabled: true}":                 "followers.secret",
		needed + "gossip: {enabled: false}":                   "neither gossip.enabled nor nats.url",
		needed + "store: {kind: jetstream}":                   "nats.url is empty",
		"issuers: [{issuer: a, audiences: [b]}]":              "audiences",
		needed + "replicas: 2":                                "needs named members",
		needed + "replicas: 10":                               "needs named members",
		needed + "members: false":                             "needs named members",
		needed + "replicaCount: 5":                            "replicaCount",
		needed + "grpc: {enabled: true, port: 7946}":          "are the same",
		needed + "followers: {settings: {admin: {addr: x}}}":  "followers.settings.admin.addr",
		needed + "store: {kind: floppy}":                      "store.kind",
		needed + "resources: {limits: {memory: 1.5Gi}}":       "whole number",
		needed + "store: {kind: disk, replicas: 2}":           "store.replicas",
		needed + "settings: {http: {addr: \"0.0.0.0:9000\"}}": "settings.http.addr",
		needed + "settings: {gossip: {bind: \"0.0.0.0:1\"}}":  "settings.gossip.bind",
		needed + "nats: {urls: [\"nats://nats:4222\"]}\n":     "urls",
	} {
		out, err := helm(t, values, "template", "r", chart, "--kube-version", "1.31.0")
		if err == nil || !strings.Contains(strings.ReplaceAll(out, "/", "."), want) {
			t.Errorf("%q: %v, %s; want it to speak of %s", values, err, out, want)
		}
	}
}

// TestGossipFindsPodsThatAreNotReady: else a cluster that starts cold waits for
// itself.
func TestGossipFindsPodsThatAreNotReady(t *testing.T) {
	t.Parallel()
	o := render(t, needed)
	service := o["Service/r-rescind-gossip"]
	if at(t, service, "spec", "publishNotReadyAddresses") != true || at(t, service, "spec", "clusterIP") != "None" {
		t.Errorf("the service of gossip: %v", service["spec"])
	}
	set := o["StatefulSet/r-rescind"]
	if at(t, set, "spec", "podManagementPolicy") != "Parallel" || at(t, set, "spec", "serviceName") != "r-rescind-gossip" {
		t.Errorf("the stateful set: %v", set["spec"])
	}
	config := nodeConfig(t, o)
	if join := at(t, config, "gossip", "join", 0); join != "dns+r-rescind-gossip:7946" {
		t.Errorf("joins %v", join)
	}
}

// TestPodsAreNamedMembers where they have disks and are few enough.
func TestPodsAreNamedMembers(t *testing.T) {
	t.Parallel()
	const three = "[r-rescind-0 r-rescind-1 r-rescind-2]"
	const open = needed + "settings: {checks: {on-stale: serve}}\n"
	for values, want := range map[string]string{
		needed: three, open + "replicas: 2\n": "<nil>", open + "replicas: 12\n": "<nil>",
		open + "members: false\n":                        "<nil>",
		needed + "settings: {cluster: {members: [a]}}\n": "[a]",
		needed + "store: {kind: jetstream, assumeSync: true}\nnats: {url: \"nats://nats:4222\"}\n": "<nil>",
	} {
		if got := fmt.Sprint(at(t, nodeConfig(t, render(t, values)), "cluster", "members")); got != want {
			t.Errorf("%q: members %s, want %s", values, got, want)
		}
	}
}

func nodeConfig(t *testing.T, objects map[string]map[string]any) map[string]any {
	t.Helper()
	var config map[string]any
	if err := yaml.Unmarshal([]byte(at(t, objects["ConfigMap/r-rescind"], "data", "node.yaml").(string)),
		&config); err != nil {
		t.Fatal(err)
	}
	return config
}

// TestStatelessPodsHaveNoVolume of their own.
func TestStatelessPodsHaveNoVolume(t *testing.T) {
	t.Parallel()
	o := render(t, needed+"store: {kind: jetstream, assumeSync: true}\nnats: {url: \"nats://nats:4222\"}\n")
	deployment := o["Deployment/r-rescind"]
	if deployment == nil || at(t, deployment, "spec", "volumeClaimTemplates") != nil || o["StatefulSet/r-rescind"] != nil {
		t.Errorf("want a Deployment without volumes, got %v", deployment)
	}
	if kind := at(t, nodeConfig(t, o), "store", "kind"); kind != "jetstream" {
		t.Errorf("store.kind is %v", kind)
	}
}

// The garbage collector gets the container's memory limit.
func TestMemoryLimit(t *testing.T) {
	t.Parallel()
	for limit, want := range map[string]string{"1Gi": "858993459", "512Mi": "429496729", "2G": "1600000000"} {
		pod := render(t, needed+"resources: {limits: {memory: "+limit+"}}\n")["StatefulSet/r-rescind"]
		found := false
		for _, e := range at(t, pod, "spec", "template", "spec", "containers", 0, "env").([]any) {
			if at(t, e, "name") == "GOMEMLIMIT" {
				found = at(t, e, "value") == want
			}
		}
		if !found {
			t.Errorf("with a limit of %s GOMEMLIMIT is not %s", limit, want)
		}
	}
}

// build returns the path of the program.
func build(t *testing.T) string {
	t.Helper()
	if _, err := exec.LookPath("helm"); err != nil {
		t.Skip("helm is not on the PATH")
	}
	return launch.Rescind(t)
}

// shared are settings of the members. Followers need some of them, and must not get the others.
const shared = `
settings:
  cluster: {name: shop, max-members: 9}
  tokens: {leeway: 9s, max-lifetime: 48h}
  checks: {on-stale: reject, token-cookie: jwt}
  http: {trusted-proxies: [10.0.0.0/8], cors-origins: ["https://shop.example"], client-rate: 7}
  oauth: {resource: "https://api.example", status-list-ttl: 2m}
  admin: {scope: root}
  log: {format: json}
`

func TestFollowersInheritSettings(t *testing.T) {
	t.Parallel()
	const fleet = `
secret: {name: keys}
issuer: {url: "https://auth.example", dpop-nonce: true}
followers: {enabled: true, secret: f, settings: {checks: {on-stale: serve}, http: {client-rate: 0}}}
`
	o := render(t, fleet+shared)
	var config map[string]any
	if err := yaml.Unmarshal([]byte(at(t, o["ConfigMap/r-rescind-follower"], "data", "node.yaml").(string)),
		&config); err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{
		"cluster.name": "shop", "tokens.leeway": "9s", "checks.token-cookie": "jwt", "log.format": "json",
		"http.trusted-proxies": "[10.0.0.0/8]", "http.cors-origins": "[https://shop.example]",
		"oauth.resource": "https://api.example", "checks.on-stale": "serve", "http.client-rate": "0",
		"tokens.max-lifetime": "<nil>", "admin.scope": "<nil>", "cluster.key-file": "<nil>", "cluster.members": "<nil>",
	} {
		section, name, _ := strings.Cut(key, ".")
		if got := fmt.Sprint(at(t, config, section, name)); got != want {
			t.Errorf("%s is %s, want %s", key, got, want)
		}
	}
	if own := at(t, config, "tokens", "issuers", 0); at(t, own, "sender-constrained") != "check" ||
		at(t, own, "dpop-nonce") != true {
		t.Errorf("followers treat the cluster's DPoP tokens differently from members: %v", own)
	}
	if at(t, o["Service/r-rescind-parents"], "spec", "publishNotReadyAddresses") != true {
		t.Error("followers cannot find members that lack the issuers' keys")
	}
	changed := render(t, fleet+strings.Replace(shared, "9s", "8s", 1))
	for _, name := range []string{"StatefulSet/r-rescind", "Deployment/r-rescind-follower"} {
		template := fmt.Sprint(at(t, o[name], "spec", "template"))
		if template == fmt.Sprint(at(t, changed[name], "spec", "template")) {
			t.Errorf("%s does not restart for a new tokens.leeway", name)
		}
		if !strings.Contains(template, "name:GOMEMLIMIT") {
			t.Errorf("%s has no GOMEMLIMIT", name)
		}
	}
}

// Members may read their issuers from a file in their own Secret. Followers then get the value "issuers".
func TestFollowersInheritNoFileOfIssuers(t *testing.T) {
	t.Parallel()
	o := render(t, needed+`
issuer: {url: "https://auth.example"}
settings: {tokens: {issuers: /etc/rescind/secrets/issuers.yaml}}
followers: {enabled: true, secret: f}
`)
	config := at(t, o["ConfigMap/r-rescind-follower"], "data", "node.yaml").(string)
	for _, want := range []string{"issuer: https://login.example.com", "issuer: https://auth.example"} {
		if !strings.Contains(config, want) {
			t.Errorf("the followers lack %q:\n%s", want, config)
		}
	}
}

// Members without issuer.audience let each login choose its aud, so their followers must not answer it with 503.
func TestFollowersAcceptTheAudiencesOfTheMembers(t *testing.T) {
	t.Parallel()
	for issuer, allowsAny := range map[string]bool{
		`{url: "https://auth.example"}`:                  true,
		`{url: "https://auth.example", audience: [api]}`: false,
	} {
		o := render(t, needed+"\nfollowers: {enabled: true, secret: f}\nissuer: "+issuer)
		config := at(t, o["ConfigMap/r-rescind-follower"], "data", "node.yaml").(string)
		if got := strings.Contains(config, "allow-any-audience: true"); got != allowsAny {
			t.Errorf("with %s, the followers allow any audience: %t, want %t", issuer, got, allowsAny)
		}
	}
}

// TestNodeTakesTheSettings: what the chart writes passes "rescind config check",
// with what settings adds, and with the secrets where the test can put them.
func TestNodeTakesTheSettings(t *testing.T) {
	t.Parallel()
	dir, binary := t.TempDir(), build(t)
	launch.Run(t, exec.Command(binary, "keys", "generate", "--dir", dir))
	if err := os.WriteFile(filepath.Join(dir, "hs256.secret"), []byte(rand.Text()+rand.Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	fixtures.ReplaceFile(t, filepath.Join(dir, "database.url"), "postgres://user:password@127.0.0.1/shop")
	const issuing = `
secret: {name: keys}
issuer: {url: "https://auth.example", audience: [shop], dpop-nonce: true}
followers: {enabled: true, secret: f}
` + shared
	const fleet = needed + listeners + "followers: {enabled: true, secret: f, settings: {checks: {on-stale: reject}}}\n"
	const databaseFleet = inDatabase + "followers: {enabled: true, secret: f}\n"
	const databaseWithNATS = inDatabase + "gossip: {enabled: false}\nnats: {url: \"nats://nats:4222\"}\n"
	for name, c := range map[string]struct{ values, object string }{
		"disk": {needed + "settings: {checks: {on-stale: reject, max-staleness: 5s}}\n", "r-rescind"},
		"jetstream": {needed + "store: {kind: jetstream, assumeSync: true}\nnats: {url: \"nats://nats:4222\"}\n",
			"r-rescind"},
		"members":   {fleet, "r-rescind"},
		"followers": {fleet, "r-rescind-follower"},
		"issuer":    {issuing, "r-rescind"},
		"its fleet": {issuing, "r-rescind-follower"},

		"sql":                 {inDatabase, "r-rescind"},
		"sql with NATS":       {databaseWithNATS, "r-rescind"},
		"sql, NATS and a key": {databaseWithNATS + givenKey, "r-rescind"},
		"sql with followers":  {databaseFleet, "r-rescind"},
		"followers of sql":    {databaseFleet, "r-rescind-follower"},
	} {
		config := at(t, render(t, c.values)["ConfigMap/"+c.object], "data", "node.yaml").(string)
		if c.values == issuing && !strings.Contains(config, "https://auth.example") {
			t.Errorf("%s: the tokens of issuer.url are refused:\n%s", name, config)
		}
		file := filepath.Join(dir, "node.yaml")
		if err := os.WriteFile(file, []byte(strings.ReplaceAll(config, "/etc/rescind/secrets", dir)), 0o600); err != nil {
			t.Fatal(err)
		}
		check := exec.Command(binary, "config", "check", "--config", file, "--node.name", "r-rescind-0")
		check.Env = append(os.Environ(), "RESCIND_DATA_DIR=/data") // The image sets this variable.
		got := launch.Try(t, check)
		if got.Code != 0 {
			t.Errorf("%s: %s\n%s", name, got.Output(), config)
		}
	}
}

const listeners = "grpc: {enabled: true}\n"

func TestOnlyTheNamespaceReachesTheAdminEndpointsByDefault(t *testing.T) {
	t.Parallel()
	o := render(t, needed)
	for object, want := range map[string]string{
		"ConfigMap/r-rescind":     "addr: 0.0.0.0:8081",
		"Service/r-rescind-admin": "targetPort:admin",
		"NetworkPolicy/r-rescind": "from:[map[podSelector:map[]]] ports:[map[port:admin]]",
	} {
		if got := fmt.Sprint(o[object]); !strings.Contains(got, want) {
			t.Errorf("%s lacks %q: %s", object, want, got)
		}
	}
	if public := fmt.Sprint(o["Service/r-rescind"]); strings.Contains(public, "admin") {
		t.Errorf("the Service for checks has the admin port: %s", public)
	}
}

// TestMembersAndFollowersAlike: a listener is in the settings, the pod, a Service and the policy of both.
func TestMembersAndFollowersAlike(t *testing.T) {
	t.Parallel()
	o := render(t, needed+listeners+`
followers: {enabled: true, secret: f}
serviceMonitor: {enabled: true}
prometheusRule: {enabled: true, runbookBase: "https://git.example/"}
openshift: true
extraEnv: [{name: A, value: b}]
extraVolumes: [{name: tls, emptyDir: {}}]
extraVolumeMounts: [{name: tls, mountPath: /tls}]
`)
	has := func(in any, wants ...string) {
		t.Helper()
		for _, want := range wants {
			if !strings.Contains(fmt.Sprint(in), want) {
				t.Errorf("no %q in %v", want, in)
			}
		}
	}
	for kind, name := range map[string]string{"StatefulSet/": "r-rescind", "Deployment/": "r-rescind-follower"} {
		pod := at(t, o[kind+name], "spec", "template", "spec")
		has(o["ConfigMap/"+name], ":8080", ":8081", ":9001")
		has(at(t, pod, "containers", 0, "ports"), "8080 name:http", "8081 name:admin", "9001 name:grpc")
		has(at(t, pod, "containers", 0, "env"), "name:A")
		has(at(t, pod, "containers", 0, "volumeMounts"), "name:tls")
		has(at(t, pod, "volumes"), "name:tls")
		has(o["Service/"+name], "targetPort:grpc")
		has(o["Service/"+name+"-admin"], "targetPort:admin")
		has(o["NetworkPolicy/"+name], "port:grpc", "from:[map[podSelector:map[]]] ports:[map[port:admin]]")
		has(o["ServiceMonitor/"+name], "port:admin")
		if user := at(t, pod, "securityContext", "runAsUser"); user != nil {
			t.Errorf("%s runs as %v, which OpenShift refuses", name, user)
		}
	}
	has(at(t, o["PrometheusRule/r-rescind"], "spec", "groups", 0, "rules", 0),
		"https://git.example/docs/runbooks.md#rescinddown", "{{ $labels.instance }}")
}

var schemas = flag.String("schemas", "", "kubeconform's schema locations, separated by commas; see .ci/step schemas")

// TestChartFitsTheSchemas of the oldest Kubernetes that the chart allows, and of later ones.
// A field that a version does not know fails, and so does a kind without a schema.
func TestChartFitsTheSchemas(t *testing.T) {
	t.Parallel()
	if *schemas == "" {
		t.Skip("it runs with -schemas, as in .ci/step schemas")
	}
	for name, values := range map[string]string{
		"disk":      needed,
		"sql":       inDatabase,
		"jetstream": needed + "store: {kind: jetstream, assumeSync: true}\nnats: {url: \"nats://nats:4222\"}\n",
		"all": needed + listeners + `
followers: {enabled: true, secret: f, autoscaling: {enabled: true}, clients: [{podSelector: {}}]}
networkPolicy: {clients: [{podSelector: {}}]}
serviceMonitor: {enabled: true, tlsConfig: {serverName: rescind}}
prometheusRule: {enabled: true}
store: {storageClass: fast}
openshift: true
imagePullSecrets: [{name: registry}]
priorityClassName: high
nodeSelector: {disk: ssd}
tolerations: [{operator: Exists}]
extraEnv: [{name: A, value: b}]
extraVolumes: [{name: tls, emptyDir: {}}]
extraVolumeMounts: [{name: tls, mountPath: /tls}]
`,
	} {
		for _, version := range kubeVersions {
			objects, err := helm(t, values, "template", "r", chart, "--kube-version", version)
			if err != nil {
				t.Fatalf("%v\n%s", err, objects)
			}
			validate(t, name, version, objects)
		}
	}
}

// TestReplicasFitTheSchemas validates the plain manifests in the same way as the chart.
func TestReplicasFitTheSchemas(t *testing.T) {
	t.Parallel()
	if *schemas == "" {
		t.Skip("it runs with -schemas, as in .ci/step schemas")
	}
	for _, name := range []string{"database.yaml", "replicas.yaml", "services.yaml"} {
		for _, version := range kubeVersions {
			validate(t, name, version, manifest(t, name))
		}
	}
}

// kubeVersions are the oldest version that the chart accepts, the latest one, and one between them.
var kubeVersions = []string{"1.27.0", "1.33.0", "1.38.0"}

// validate checks objects against the schemas of one version of Kubernetes.
func validate(t *testing.T, name, version, objects string) {
	t.Helper()
	cmd := exec.Command("kubeconform", "-strict", "-summary", "-kubernetes-version", version)
	for location := range strings.SplitSeq(*schemas, ",") {
		cmd.Args = append(cmd.Args, "-schema-location", location)
	}
	cmd.Stdin = strings.NewReader(objects)
	got := launch.Try(t, cmd)
	t.Logf("%s, %s: %s", name, version, got.Output())
	if got.Code != 0 {
		t.Errorf("kubeconform has exited with %d", got.Code)
	}
}
