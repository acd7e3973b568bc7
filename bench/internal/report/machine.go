package report

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
)

// Machine describes the machine on which the figures were measured. A field is empty if the system does not report it.
type Machine struct {
	Go     string  `json:"go"`
	OS     string  `json:"os"`
	Arch   string  `json:"arch"`
	CPUs   int     `json:"cpus"` // the number of processors that Go may use
	CPU    string  `json:"cpu"`  // the processor's model
	Kernel string  `json:"kernel"`
	Memory float64 `json:"memory_bytes"`
	Load   float64 `json:"load"` // the load average of the minute before the run; -1 if unknown
}

func thisMachine() Machine {
	m := Machine{Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH, CPUs: runtime.NumCPU()}
	m.CPU = field("/proc/cpuinfo", "model name")
	if b, err := os.ReadFile("/proc/sys/kernel/osrelease"); err == nil {
		m.Kernel = strings.TrimSpace(string(b))
	}
	m.Memory = ProcBytes("meminfo", "MemTotal")
	return m
}

// ProcBytes returns a size that a file below /proc states, such as VmHWM of self/status. It is 0 where the system does
// not report it.
func ProcBytes(file, name string) float64 {
	kib, _ := strconv.ParseFloat(strings.TrimSuffix(field("/proc/"+file, name), " kB"), 64)
	return kib * 1024
}

// String says what the machine is.
func (m Machine) String() string {
	return strings.TrimSpace(fmt.Sprintf("%s, %d CPUs, %s/%s, %.1f GiB, %s",
		m.CPU, m.CPUs, m.OS, m.Arch, m.Memory/(1<<30), m.Go))
}

// field returns the value of the first line of a file that begins with name
// and a colon.
func field(path, name string) string {
	b, err := os.ReadFile(path)
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(b)) {
		key, value, found := strings.Cut(line, ":")
		if found && strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// measured lists the modules whose versions a result records.
var measured = []string{
	"github.com/HdrHistogram/hdrhistogram-go", "github.com/bits-and-blooms/bloom/v3",
	"github.com/cockroachdb/pebble/v2", "github.com/golang-jwt/jwt/v5",
	"github.com/hashicorp/memberlist", "github.com/nats-io/nats-server/v2", "github.com/nats-io/nats.go",
	"github.com/redis/go-redis/v9", "github.com/redis/rueidis", "github.com/jackc/pgx/v5",
}

// versions returns the commit that the program was built from and the modules
// it holds.
func versions() (own string, modules []Module) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "", nil
	}
	for _, m := range info.Deps {
		if slices.Contains(measured, m.Path) {
			modules = append(modules, Module{m.Path, m.Version})
		}
	}
	return cmp.Or(stampedCommit(info), commitOfGoRun(), info.Main.Version), modules
}
