package kubernetes

import (
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"rescind/cmd/node/e2e/internal/launch"
)

const nameLabel = "app.kubernetes.io/name"

// workload is a Deployment or a StatefulSet. Its Service and its pods' nameLabel have its name.
type workload struct {
	in    namespace
	kind  string
	name  string
	port  string // The pods serve HTTP on this port.
	check string // This route answers a token with 200 or 401.
}

func (w workload) String() string { return w.kind + "/" + w.name }

// address returns the host and port of the workload's Service.
func (w workload) address() string {
	service := "service/" + w.name
	return net.JoinHostPort(w.in.get(service, ".spec.clusterIP"), w.in.get(service, ".spec.ports[0].port"))
}

type pod struct {
	Metadata struct{ Name, UID, DeletionTimestamp string }
	Status   struct {
		PodIP             string
		ContainerStatuses []container
	}
}

type container struct {
	ContainerID  string
	Started      bool // The process runs, and has passed its startup probe.
	Ready        bool
	RestartCount int
}

func (p pod) container() container {
	if len(p.Status.ContainerStatuses) == 0 {
		return container{}
	}
	return p.Status.ContainerStatuses[0]
}

func (p pod) isUnready() bool { return !p.container().Ready || p.Metadata.DeletionTimestamp != "" }

func (w workload) selector() string { return "--selector=" + nameLabel + "=" + w.name }

func (w workload) pods() []pod {
	var list struct{ Items []pod }
	text := w.in.kubectl("get", "pods", w.selector(), "--output=json")
	launch.Must(w.in.t, json.Unmarshal([]byte(text), &list))
	return list.Items
}

func (w workload) readyPods() []pod { return slices.DeleteFunc(w.pods(), pod.isUnready) }

// settle waits until the rollout is over and the old pods are gone. It demands that no process has been restarted.
func (w workload) settle() {
	w.in.t.Helper()
	w.in.kubectl("rollout", "status", w.String(), "--timeout", patience.String())

	var pods []pod
	replicas := w.in.get(w.String(), ".spec.replicas")
	w.in.await("only ready pods are left", func() bool {
		pods = w.pods()
		return fmt.Sprint(len(pods)) == replicas && !slices.ContainsFunc(pods, pod.isUnready)
	})
	for _, p := range pods {
		if p.container().RestartCount > 0 {
			w.in.t.Errorf("%s was restarted:\n%s", p.Metadata.Name, w.in.kubectl("logs", "--previous", p.Metadata.Name))
		}
	}
	w.keepLogs()
}

// keepLogs streams the current pods' logs to a file, because Kubernetes deletes a pod's log with the pod. A test that
// fails shows the end of that file.
func (w workload) keepLogs() {
	follow := w.in.command("kubectl", "logs", w.selector(),
		"--follow", "--prefix", "--tail=-1", "--max-log-requests=20")
	launch.Start(w.in.t, w.String(), follow)
}

func (w workload) roll() {
	w.in.t.Helper()
	w.in.step("rollout of " + w.name)
	w.in.kubectl("rollout", "restart", w.String())
	w.settle()
}

func (w workload) scale(replicas int) {
	w.in.t.Helper()
	w.in.step(fmt.Sprint("scaling ", w.name, " to ", replicas))
	w.in.kubectl("scale", w.String(), fmt.Sprint("--replicas=", replicas))
	w.settle()
}

// restartTogether stops all pods at once.
func (w workload) restartTogether() {
	w.in.t.Helper()
	w.in.step("total restart of " + w.name)
	w.in.kubectl("delete", "pods", w.selector())
	w.settle()
}

// cordon is held while the node takes no new pods. The pods of the other tests are pending for that long.
var cordon sync.Mutex

// drain evicts the workload's pods from the only node. No replacement can start, so only one pod may go.
func (w workload) drain() {
	t := w.in.t
	t.Helper()
	defer w.settle()
	cordon.Lock()
	defer cordon.Unlock()

	w.in.step("drain of " + w.name)
	pods := w.pods()
	node := w.in.get("pod/"+pods[0].Metadata.Name, ".spec.nodeName")
	mark := "drained=" + w.in.name + "-" + w.name
	w.in.kubectl("label", "pods", w.selector(), mark)

	defer w.in.kubectl("uncordon", node)
	drain := launch.Start(t, "drain",
		w.in.command("kubectl", "drain", node, "--pod-selector", mark, "--delete-emptydir-data"))
	defer drain.Kill()
	w.in.await("a pod is evicted", func() bool { return strings.Contains(drain.Log(), " evicted") })

	isEvicted := func(p pod) bool { return p.Metadata.DeletionTimestamp != "" || !p.container().Started }
	if left := len(slices.DeleteFunc(w.pods(), isEvicted)); left != len(pods)-1 {
		t.Errorf("the drain has left %d of %d pods of %v", left, len(pods), w)
	}
}
