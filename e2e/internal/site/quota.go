package site

import (
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// quota names the file of a control group that limits its processor time in each period of 100 ms.
type quota struct{ root, file, unlimited string }

var (
	quotaV1 = quota{root: "/sys/fs/cgroup/cpu", file: "cpu.cfs_quota_us", unlimited: "-1"}
	quotaV2 = quota{root: "/sys/fs/cgroup", file: "cpu.max", unlimited: "max"}
)

// Throttle gives the node's present process only this much processor time in each 100 ms, as the CPU limit of a
// container does. It returns a function that lifts the limit.
func (n *Node) Throttle(perPeriod time.Duration) (lift func()) {
	s := n.Site
	s.T.Helper()
	q := quotaV2
	if _, err := os.Stat(filepath.Join(quotaV1.root, quotaV1.file)); err == nil {
		q = quotaV1
	}

	group, err := os.MkdirTemp(q.root, "rescind-test-")
	s.Must(err)
	process := n.Process()
	id := strconv.Itoa(process.ID())
	s.T.Cleanup(func() {
		if !process.HasExited() { // Only an empty group can be removed.
			s.Must(os.WriteFile(filepath.Join(q.root, "cgroup.procs"), []byte(id), 0))
		}
		s.Must(os.Remove(group))
	})

	write := func(file, value string) { s.Must(os.WriteFile(filepath.Join(group, file), []byte(value), 0)) }
	write(q.file, strconv.FormatInt(perPeriod.Microseconds(), 10))
	write("cgroup.procs", id)
	return func() { write(q.file, q.unlimited) }
}
