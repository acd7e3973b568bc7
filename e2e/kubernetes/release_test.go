package kubernetes

import (
	"crypto/rand"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
)

const issuer = "https://login.example.com"

// baseValues are the values of every release. The small requests let several releases fit on one node.
const baseValues = `
image: {repository: localhost/current, tag: test}
secret: {name: keys}
settings: {log: {level: warn}}
issuers: [{issuer: "` + issuer + `", hs256-secret-file: /etc/rescind/secrets/jwt.secret}]
resources: {requests: {cpu: 20m}}
followers: {secret: follower, resources: {requests: {cpu: 20m}}}
`

// These values have the format of "helm --set".
const (
	inDatabase    = "store.kind=sql"
	withFollowers = "followers.enabled=true"
	withGivenKey  = "settings.cluster.key-file=/etc/rescind/secrets/cluster.key"
)

// release is an installation of the chart under the name "rescind".
type release struct {
	namespace
	source             string            // The chart comes from this source tree.
	secrets            map[string]string // These are the entries of the members' Secret.
	members, followers workload
}

// newRelease creates the Secrets of a release. Without the URL of a database, the members have disks.
func newRelease(n namespace, databaseURL string) *release {
	importServer(n.t, "current", root)
	dir := n.t.TempDir()
	launch.Run(n.t, exec.Command(buildServer(n.t, "current", root), "keys", "generate", "--dir", dir))

	r := &release{namespace: n, source: root}
	r.secrets = map[string]string{
		"admin.token":  newKey(),
		"jwt.secret":   newKey(),
		"cluster.key":  fixtures.ReadText(n.t, filepath.Join(dir, "cluster.key")),
		"database.url": databaseURL,
	}
	n.createSecret("keys", r.secrets)
	r.setFollowerKey(fixtures.ReadText(n.t, filepath.Join(dir, "follower.key")))

	r.members = workload{in: n, kind: "deployment", name: "rescind", port: "8080", check: "GET /v1/check"}
	r.followers = r.members
	r.followers.name = "rescind-follower"
	if databaseURL == "" {
		r.members.kind = "statefulset"
	}
	return r
}

func (r *release) setFollowerKey(key string) {
	r.kubectl("delete", "secret", "follower", "--ignore-not-found")
	r.createSecret("follower", map[string]string{
		"admin.token":  r.secrets["admin.token"],
		"jwt.secret":   r.secrets["jwt.secret"],
		"follower.key": key,
	})
}

func (r *release) chart() string { return filepath.Join(r.source, "deploy/helm/rescind") }

// helm runs a command such as "upgrade --reuse-values" on the release, with baseValues and these values.
func (r *release) helm(command string, values ...string) launch.Result {
	r.t.Helper()
	args := append(strings.Fields(command), "rescind", r.chart(), "--values=-", "--set", strings.Join(values, ","))
	return r.try("helm", baseValues, args...)
}

func (r *release) install(values ...string) {
	r.t.Helper()
	r.step("install with " + strings.Join(values, ","))
	r.must(r.helm("install", values...))
}

// upgrade changes some values, and does not wait for the pods.
func (r *release) upgrade(values ...string) {
	r.t.Helper()
	r.step("upgrade with " + strings.Join(values, ","))
	r.must(r.helm("upgrade --reuse-values", values...))
}

// expectRefusal demands that an upgrade fails with a message that contains want, and leaves the settings as they were.
func (r *release) expectRefusal(want string, values ...string) {
	r.t.Helper()
	const settings = ".items[*].data"
	before := r.get("configmaps", settings)

	got := r.helm("upgrade --reuse-values", values...)
	if got.Code == 0 || !strings.Contains(got.Output(), want) {
		r.t.Errorf("the upgrade with %v must fail with %q, but prints:\n%s", values, want, got.Output())
	}
	if r.get("configmaps", settings) != before {
		r.t.Fatalf("the upgrade with %v has changed the settings", values)
	}
}

// rescind runs the command in a member's pod, as the manual does.
func (r *release) rescind(args ...string) string {
	r.t.Helper()
	return r.kubectl(append([]string{"exec", "service/rescind", "--", "/rescind"}, args...)...)
}

// startTraffic sends users to the workloads. They log out at the first.
func (r *release) startTraffic(lag time.Duration, workloads ...workload) *traffic {
	logIn := func(string) string {
		now := time.Now()
		claims := jwt.MapClaims{
			"iss": issuer,
			"sub": rand.Text(),
			"sid": rand.Text(),
			"iat": now.Unix(),
			"exp": now.Add(2 * time.Hour).Unix(),
		}
		token, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(r.secrets["jwt.secret"]))
		return token
	}
	return startTraffic(application{workloads: workloads, logIn: logIn, logout: "DELETE /v1/session", lag: lag})
}
