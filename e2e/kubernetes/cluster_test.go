// Package kubernetes runs the manifests and the Helm chart of deploy on a real cluster, while users log in and out.
//
// The tests never use the current context of kubectl. They need -kubeconfig, and what .ci/kubernetes/one-node provides:
// the command import-image, the variables NODE_IP and NODE_DIR, and a route to pods and Services. As root:
//
//	.ci/step kubernetes -run TestReplicasInMemory
package kubernetes

import (
	"crypto/rand"
	"flag"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
)

var (
	kubeconfig = flag.String("kubeconfig", "", "the cluster for the tests, which drain its node")
	previous   = flag.String("previous", "", "the source tree of the last release")
)

// root is the top of this source tree.
const root = "../.."

// patience bounds each wait. A rollout takes minutes on a busy machine.
const patience = 5 * time.Minute

func TestMain(m *testing.M) { launch.Main(m, 1) }

// namespace is one test's part of the cluster. It ends with the test.
type namespace struct {
	t    *testing.T
	name string
}

// newNamespace makes the test parallel, and calls newSoleNamespace.
func newNamespace(t *testing.T) namespace {
	t.Helper()
	t.Parallel()
	return newSoleNamespace(t)
}

// newSoleNamespace skips the test if no cluster was given. A test of the followers' promise calls it directly, and has
// the node to itself, because that promise excludes a parent that is short of processor time.
func newSoleNamespace(t *testing.T) namespace {
	t.Helper()
	if *kubeconfig == "" {
		t.Skip("it runs with -kubeconfig, as in .ci/step kubernetes")
	}

	n := namespace{t: t, name: "test-" + strings.ToLower(rand.Text()[:8])}
	n.kubectl("create", "namespace", n.name)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(n.try("kubectl", "", "get", "pods", "--output=wide").Output())
			t.Log(n.try("kubectl", "", "events", "--types=Warning").Output())
			t.Log(n.try("kubectl", "", "logs", "--selector", nameLabel, "--prefix", "--tail=15", "--ignore-errors").Output())
		}
		n.kubectl("delete", "namespace", n.name, "--wait=false")
	})
	return n
}

// command returns a call of kubectl or helm that can reach only the given cluster.
func (n namespace) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, "--kubeconfig", *kubeconfig, "--namespace", n.name)
	cmd.Args = append(cmd.Args, args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(pair string) bool { return strings.HasPrefix(pair, "HELM_KUBE") })
	return cmd
}

// try runs kubectl or helm with that standard input.
func (n namespace) try(program, input string, args ...string) launch.Result {
	n.t.Helper()
	cmd := n.command(program, args...)
	cmd.Stdin = strings.NewReader(input)
	return launch.Try(n.t, cmd)
}

// must stops the test unless the program has succeeded.
func (n namespace) must(result launch.Result) {
	n.t.Helper()
	if result.Code != 0 {
		n.t.Fatal(result.Output())
	}
}

func (n namespace) kubectl(args ...string) string {
	n.t.Helper()
	return launch.Run(n.t, n.command("kubectl", args...))
}

// get returns a field of an object.
func (n namespace) get(object, path string) string {
	n.t.Helper()
	return n.kubectl("get", object, "--output=jsonpath={"+path+"}")
}

func (n namespace) apply(manifest string) {
	n.t.Helper()
	n.must(n.try("kubectl", manifest, "apply", "--filename=-"))
}

func (n namespace) createSecret(name string, entries map[string]string) {
	n.t.Helper()
	args := []string{"create", "secret", "generic", name}
	for key, value := range entries {
		args = append(args, "--from-literal="+key+"="+value)
	}
	n.must(n.try("kubectl", "", args...))
}

// await polls slowly, because most conditions start kubectl.
func (n namespace) await(what string, holds func() bool) {
	n.t.Helper()
	timeout := time.After(patience)
	for !holds() {
		select {
		case <-time.After(2 * time.Second):
		case <-timeout:
			n.t.Fatal("waited in vain until ", what)
		}
	}
}

// step notes what the scenario does next, with the time of day that the judge's reports have too.
func (n namespace) step(what string) {
	n.t.Helper()
	n.t.Log(time.Now().Format(time.TimeOnly), what)
}
