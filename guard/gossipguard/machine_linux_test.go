package gossipguard_test

// This file imitates a machine. A process of its own gets a network namespace, whose interfaces lead nowhere.

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"rescind/guard"
	"rescind/guard/gossipguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqlmodel"
)

func TestMain(m *testing.M) {
	fixtures.RunInParallel(32) // A machine mostly waits, because a guard's first start in a database takes seconds.
	m.Run()
}

type machine struct {
	name string

	// has lists the interfaces, each as its name and its addresses. The word "default" adds the default routes, and
	// "idle" takes the carrier away, as from a bridge without containers.
	has []string

	isPortTaken, forbidsNetlink bool
	bind, advertise, seed       string // These are the values of the RESCIND_GOSSIP_* variables.

	want outcomes
}

const namespaceVariable = "TEST_IS_IN_NAMESPACE"

func isInNamespace() bool { return os.Getenv(namespaceVariable) != "" }

func inNewNamespace(line ...string) *exec.Cmd {
	return exec.Command("unshare", append([]string{"--net", "--map-root-user"}, line...)...)
}

var tryNamespace = sync.OnceValue(func() error { return inNewNamespace("ip", "link", "add", "type", "veth").Run() })

// repeatInNamespace runs the subtest t again, in a new process with an empty network.
func repeatInNamespace(t *testing.T) {
	if err := tryNamespace(); err != nil {
		t.Skip("needs unshare, ip and the right to make a network namespace: ", err)
	}
	only := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := inNewNamespace(os.Args[0], "-test.v", "-test.run", only)
	cmd.Env = append(cmd.Environ(), namespaceVariable+"=1")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Errorf("in the namespace: %v\n%s", err, out)
	}
}

func (m machine) setUp(t *testing.T) {
	ip(t, "link set lo up")
	for _, description := range m.has {
		addInterface(t, description)
	}
	if m.isPortTaken {
		holder, err := net.Listen("tcp", ":7946")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { holder.Close() })
	}
	if m.forbidsNetlink {
		forbidNetlink(t)
	}
}

func addInterface(t *testing.T, description string) {
	words := strings.Fields(description)
	name := words[0]
	peer := "peer" + rand.Text()[:8]
	commands := []string{"link add " + name + " up type veth peer name " + peer}
	hasCarrier := !slices.Contains(words, "idle")
	if hasCarrier {
		commands = append(commands, "link set "+peer+" up")
	}

	for _, word := range words[1:] {
		prefix, err := netip.ParsePrefix(word)
		if err != nil {
			continue
		}
		add, everything := "addr add "+word+" dev "+name, "0.0.0.0/0"
		if prefix.Addr().Is6() {
			add, everything = add+" nodad", "::/0"
		}
		commands = append(commands, add)
		if slices.Contains(words, "default") {
			commands = append(commands, "route replace "+everything+" dev "+name)
		}
	}
	ip(t, commands...)

	fixtures.Eventually(t, "the kernel reports the carrier of "+name, func() bool {
		added, err := net.InterfaceByName(name)
		return err == nil && (added.Flags&net.FlagRunning != 0) == hasCarrier
	})
}

func ip(t *testing.T, commands ...string) {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("ip %q: %v: %s", commands, err, out)
	}
}

// forbidNetlink makes every thread's socket(AF_NETLINK) fail, by a seccomp filter as systemd does.
func forbidNetlink(t *testing.T) {
	const (
		load       = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		jumpIfSame = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K

		callNumber    = 0 // These are offsets in struct seccomp_data.
		firstArgument = 16
	)
	filter := []unix.SockFilter{
		{Code: load, K: callNumber},
		{Code: jumpIfSame, K: unix.SYS_SOCKET, Jf: 3},
		{Code: load, K: firstArgument},
		{Code: jumpIfSame, K: unix.AF_NETLINK, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EAFNOSUPPORT)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC,
		uintptr(unsafe.Pointer(&program)))
	if _, err := net.Interfaces(); err == nil {
		t.Fatalf("the interfaces can still be listed; seccomp has returned %d", errno)
	}
}

// openWithDatabase returns the outcome of a guard with a database.
func (m machine) openWithDatabase(t *testing.T) string {
	return m.open(t, new(sqlmodel.Database).Connect(t).DB, m.seed)
}

// openInMemory returns the outcome of a guard without a database. The default seed shows no route, like a name that DNS
// does not list yet.
func (m machine) openInMemory(t *testing.T) string {
	return m.open(t, nil, cmp.Or(m.seed, "127.0.0.1:9"))
}

func (m machine) open(t *testing.T, db *sql.DB, seed string) string {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var log listeningLog
	if seed != "" {
		log.onListening = cancel // Open would wait for the seed, which never answers.
	}

	cfg := m.config(&log, seed)
	cfg.DB = db
	g, err := gossipguard.Open(ctx, cfg)
	switch {
	case err == nil:
		defer g.Close()
	case ctx.Err() == nil:
		t.Log(err)
		return fails
	}
	return log.outcome(t)
}

func (m machine) config(log *listeningLog, seed string) guard.Config {
	cfg := configWith(map[string]string{
		"RESCIND_CLUSTER_KEY":      strings.Repeat("0123456789abcdef", 4),
		"RESCIND_GOSSIP_JOIN":      seed,
		"RESCIND_GOSSIP_BIND":      m.bind,
		"RESCIND_GOSSIP_ADVERTISE": m.advertise,
	})
	cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
	return cfg
}

// listeningLog takes the addresses from the line that gossip logs when it starts.
type listeningLog struct {
	onListening       func() // This function may be nil.
	bound, advertised netip.AddrPort
}

var listeningLine = regexp.MustCompile(`gossip: listening.* address=(\S+) advertised=(\S+)`)

func (l *listeningLog) Write(line []byte) (int, error) {
	if match := listeningLine.FindStringSubmatch(string(line)); match != nil {
		l.bound = netip.MustParseAddrPort(match[1])
		l.advertised = netip.MustParseAddrPort(match[2])
		if l.onListening != nil {
			l.onListening()
		}
	}
	return len(line), nil
}

func (l *listeningLog) outcome(t *testing.T) string {
	if l.advertised.Port() != l.bound.Port() {
		t.Errorf("gossip advertises %v, but listens at %v", l.advertised, l.bound)
	}

	const firstEphemeralPort = 32768 // Each new namespace has Linux's default range.
	outcome := l.advertised.String()
	if l.advertised.Port() >= firstEphemeralPort {
		outcome = net.JoinHostPort(l.advertised.Addr().String(), "random")
	}
	if !l.bound.Addr().IsUnspecified() {
		outcome += " only"
	}
	return outcome
}
