package helm_test

import (
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
)

var allResizes = flag.Bool("resizes", false, "run every change of replicas; see .ci/nightly resizes")

// statefulSet runs the chart's members as real processes, in the order of the StatefulSet controller with
// podManagementPolicy Parallel (updateStatefulSet in Kubernetes' pkg/controller/statefulset).
type statefulSet struct {
	t       *testing.T
	program string
	dir     string // holds the Secret, and a directory for each pod
	objects map[string]map[string]any
	pods    []pod
	revoked []string // tokens whose logout a majority has acknowledged
}

type pod struct {
	name, http, gossip string
	process            *launch.Process // nil while the pod does not exist
	template           string          // from which it was created
}

func newStatefulSet(t *testing.T, program string) *statefulSet {
	s := &statefulSet{t: t, program: program, dir: t.TempDir(), pods: make([]pod, 7)}
	s.command("keys", "generate", "--dir", s.dir)
	for i := range s.pods {
		s.pods[i] = pod{name: fmt.Sprint("r-rescind-", i), http: launch.FreeAddr(t), gossip: launch.FreeAddr(t)}
	}
	return s
}

func (s *statefulSet) command(args ...string) string {
	s.t.Helper()
	return launch.Run(s.t, exec.Command(s.program, args...))
}

func (s *statefulSet) replicas() int {
	return at(s.t, s.objects["StatefulSet/r-rescind"], "spec", "replicas").(int)
}

func (s *statefulSet) template() string {
	return fmt.Sprint(at(s.t, s.objects["StatefulSet/r-rescind"], "spec", "template"))
}

// mount replaces a pod's node.yaml in one step, as the kubelet does.
func (s *statefulSet) mount(p *pod) string {
	path := filepath.Join(s.dir, p.name+".yaml")
	config := at(s.t, s.objects["ConfigMap/r-rescind"], "data", "node.yaml").(string)
	write(s.t, path+".new", strings.ReplaceAll(config, "/etc/rescind/secrets", s.dir))
	if err := os.Rename(path+".new", path); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// create starts a pod. Its data directory outlives it, like a PersistentVolumeClaim.
func (s *statefulSet) create(p *pod) {
	var seeds []string
	for _, q := range s.pods[:s.replicas()] {
		seeds = append(seeds, q.gossip)
	}
	p.template = s.template()
	p.process = launch.Start(s.t, p.name, exec.Command(s.program, "serve", "--config", s.mount(p),
		"--node.name", p.name, "--http.addr", p.http, "--gossip.bind", p.gossip, "--gossip.join", strings.Join(seeds, ","),
		"--data.dir", filepath.Join(s.dir, p.name), "--tokens.issuers", filepath.Join(s.dir, "issuers.yaml"),
		"--shutdown.delay", "0s"))
}

func (s *statefulSet) delete(p *pod) {
	p.process.Stop()
	p.process = nil
}

// apply upgrades the release, and does what the controller does at once: it creates and deletes pods.
func (s *statefulSet) apply(values string) {
	s.t.Helper()
	out, err := upgrade(s.t, s.objects, needed+values)
	if err != nil {
		s.t.Fatalf("%v\n%s", err, out)
	}
	s.objects = objectsIn(s.t, out)
	for i := range s.pods {
		switch p := &s.pods[i]; {
		case i < s.replicas() && p.process == nil:
			s.create(p)
		case i >= s.replicas() && p.process != nil:
			s.delete(p)
		}
	}
}

// rollOut delivers the ConfigMap to the running pods. Then it replaces outdated pods from the highest ordinal down,
// and waits for each pod to be ready.
func (s *statefulSet) rollOut() {
	s.t.Helper()
	for i := range s.replicas() {
		s.mount(&s.pods[i])
	}
	for i := s.replicas() - 1; i >= 0; i-- {
		p := &s.pods[i]
		if p.template != s.template() {
			s.delete(p)
			s.create(p)
		}
		s.await(p, "/readyz", func(status int, _ string) bool { return status == http.StatusOK })
	}
}

func (s *statefulSet) request(method string, p *pod, path, token string) (status int, body string) {
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+p.http+path, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := (&http.Client{Timeout: 20 * time.Second}).Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text)
}

// await polls a path as the administrator until ok accepts the answer.
func (s *statefulSet) await(p *pod, path string, ok func(status int, body string) bool) {
	s.t.Helper()
	admin, err := os.ReadFile(filepath.Join(s.dir, "admin.token"))
	if err != nil {
		s.t.Fatal(err)
	}
	poll := time.NewTicker(50 * time.Millisecond)
	defer poll.Stop()
	for end := time.Now().Add(time.Minute); ; <-poll.C {
		status, body := s.request("GET", p, path, strings.TrimSpace(string(admin)))
		if ok(status, body) {
			return
		}
		if time.Now().After(end) {
			s.t.Fatalf("%s answers %s with %d %s", p.name, path, status, body)
		}
	}
}

// newToken returns a token of a new user.
func (s *statefulSet) newToken() string {
	s.t.Helper()
	return s.command("keys", "token", "--dir", s.dir, "--user", rand.Text(), "--device", rand.Text())
}

func (s *statefulSet) logOut(p *pod) {
	s.t.Helper()
	token := s.newToken()
	if status, body := s.request("DELETE", p, "/v1/session?ack=majority", token); status != http.StatusOK {
		s.t.Fatalf("logout at %s: %d %s", p.name, status, body)
	}
	s.revoked = append(s.revoked, token)
}

// check demands that every pod refuses all earlier logouts, and that the last pod gets a new one acknowledged.
func (s *statefulSet) check() {
	s.t.Helper()
	for i := range s.replicas() {
		for _, token := range s.revoked {
			if status, body := s.request("GET", &s.pods[i], "/v1/check", token); status != http.StatusUnauthorized {
				s.t.Errorf("%s answers a revoked token with %d %s", s.pods[i].name, status, body)
			}
		}
	}
	s.logOut(&s.pods[s.replicas()-1])
}

// resize changes replicas, and demands that the list follows without a restart or any command.
func (s *statefulSet) resize(to int) {
	s.t.Helper()
	from, first := s.replicas(), s.pods[0].process
	s.apply(fmt.Sprint("replicas: ", to))
	for i := from; i < to; i++ { // the kubelet is slow, so the added pods meet members that have the old list
		s.await(&s.pods[i], "/readyz", func(status int, body string) bool {
			if strings.Contains(body, "cluster.bootstrap") {
				s.t.Fatalf("an added pod recommends cluster.bootstrap: %s", body)
			}
			return status != 0
		})
	}
	s.logOut(&s.pods[0])
	s.rollOut()
	for i := range to {
		s.await(&s.pods[i], "/v1/cluster", func(_ int, body string) bool {
			var view struct {
				Quorum struct{ Names, Before []string }
			}
			return json.Unmarshal([]byte(body), &view) == nil && len(view.Quorum.Names) == to && len(view.Quorum.Before) == 0
		})
	}
	if s.pods[0].process != first {
		s.t.Error("the change of replicas has restarted the pods")
	}
	s.check()
}

func TestResize(t *testing.T) {
	t.Parallel()
	program := build(t)
	install := func(t *testing.T, replicas int) *statefulSet {
		if !*allResizes && replicas != 1 {
			t.Skip("it runs with -resizes, as in .ci/nightly resizes")
		}
		s := newStatefulSet(t, program)
		s.apply(fmt.Sprint("replicas: ", replicas))
		s.rollOut()
		s.check()
		return s
	}
	for _, sizes := range [][]int{{1, 3}, {3, 4, 3}, {3, 5}, {5, 3, 5}, {3, 7, 4}} {
		t.Run(strings.Trim(fmt.Sprint(sizes), "[]"), func(t *testing.T) {
			s := install(t, sizes[0])
			for _, size := range sizes[1:] {
				s.resize(size)
			}
		})
	}
	t.Run("3 2 3 by the steps of the refusals", func(t *testing.T) {
		s := install(t, 3)
		restartTogether := func() {
			for i := range s.replicas() {
				s.delete(&s.pods[i])
			}
			for i := range s.replicas() {
				s.create(&s.pods[i])
			}
		}
		if out, err := upgrade(t, s.objects, needed+"replicas: 2"); err == nil {
			t.Fatalf("the upgrade is allowed:\n%s", out)
		}
		for _, step := range []struct {
			values  string
			restart bool
		}{
			{"replicas: 3\nmembers: false", true}, {"replicas: 2\nmembers: false", false},
			{"replicas: 3\nmembers: false", false}, {"replicas: 3", true},
		} {
			if s.apply(step.values); step.restart {
				restartTogether()
			}
			s.rollOut()
			s.check()
		}
	})
}
