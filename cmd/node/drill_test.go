package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

// The drills follow docs/upgrade.md, keys.md and backup.md with real
// processes under load.

var (
	drills    = flag.Bool("drills", false, "run the drills: upgrade, change of the key, disaster recovery")
	drillFrom = flag.String("drills.from", "", "upgrade from this earlier binary to the sources, not from them onwards")
)

// drill is three members, a relay that follows them, and a follower of the relay.
type drill struct {
	*site
	load      *drillLoad
	settings  [][]string
	processes []*process
}

const drillMembers = 3

var namedMembers = []string{"--cluster.members", "n0,n1,n2"}

func needDrills(t *testing.T) {
	if !*drills {
		t.Skip("takes minutes; run .ci/step drills")
	}
}

// newDrill starts all nodes from program, the members with more settings, and the load.
func newDrill(t *testing.T, program string, more ...string) *drill {
	d := &drill{site: &site{t: t, dir: t.TempDir(), http: freePorts(t, 5), nats: freePorts(t, 1)[0]}}
	d.keys("generate")
	d.startJetStream()
	seeds, feeds := freePorts(t, drillMembers), freePorts(t, drillMembers+1)
	for i := range drillMembers {
		d.settings = append(d.settings, append([]string{
			"--cluster.key-file", "keys/cluster.key", "--data.dir", fmt.Sprint("data", i), "--follow.listen", feeds[i],
			"--gossip.bind", seeds[i], "--gossip.join", strings.Join(seeds, ","), "--nats.url", "nats://" + d.nats,
		}, more...))
	}
	members, relay := strings.Join(feeds[:drillMembers], ","), feeds[drillMembers]
	d.settings = append(d.settings,
		[]string{"--follow.key-file", "keys/relay.key", "--cluster.follow", members, "--follow.listen", relay},
		[]string{"--follow.key-file", "keys/follower.key", "--cluster.follow", relay})
	d.processes = make([]*process, len(d.settings))
	d.startAll(program)
	d.load = startLoad(d.site)
	return d
}

func (d *drill) keys(args ...string) {
	d.t.Helper()
	args = slices.Concat([]string{"keys"}, args, []string{"--dir", filepath.Join(d.dir, "keys")})
	if out, err := exec.Command(binary(d.t, "rescind"), args...).CombinedOutput(); err != nil {
		d.t.Fatalf("%s: %v\n%s", args, err, out)
	}
}

func (d *drill) serve(i int, program string) {
	d.processes[i] = start(d.t, d.dir, program, append([]string{
		"serve", "--node.name", fmt.Sprint("n", i), "--http.addr", d.http[i], "--shutdown.delay", "0s",
		"--admin.token-file", "keys/admin.token", "--tokens.issuers", "keys/issuers.yaml", "--log.level", "warn",
	}, d.settings[i]...)...)
}

func (d *drill) startAll(program string) {
	for i := range d.processes {
		d.serve(i, program)
	}
	d.ready()
}

func (d *drill) killAll() {
	for _, p := range d.processes {
		p.kill()
	}
}

// replace restarts these nodes from program, one at a time. After each, every node must have
// learned of new logouts at every other.
func (d *drill) replace(program string, nodes ...int) {
	for _, i := range nodes {
		d.load.without(i, func() {
			if err := d.processes[i].end(d.t, syscall.SIGTERM); err != nil {
				d.t.Errorf("node %d ends with %v", i, err)
			}
			d.serve(i, program)
			d.ready()
		})
		d.load.awaitProgress()
	}
}

// refuses waits until all nodes refuse all of these tokens, and accept another.
func (d *drill) refuses(logouts []drillLogout) {
	for _, l := range logouts {
		d.expect(401, l.token)
	}
	d.expect(200, d.load.valid)
	d.t.Logf("all nodes refuse all %d tokens that were logged out", len(logouts))
}

// nextRelease builds the program with the versions of both protocols raised by one.
func nextRelease(t *testing.T) string {
	dir, replace := t.TempDir(), map[string]string{}
	number := regexp.MustCompile(`(?m)^(const Version|\tVersion) += \d+$`)
	for _, path := range []string{"../../gossip/internal/wire/version.go", "../../follow/frame.go"} {
		source, err := os.ReadFile(path)
		if err != nil || !number.Match(source) {
			t.Fatalf("there is no version in %s: %v", path, err)
		}
		replace[path] = filepath.Join(dir, filepath.Base(path))
		if err := os.WriteFile(replace[path], number.ReplaceAll(source, []byte("$0 + 1")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	overlay, program := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "rescind-next")
	text, _ := json.Marshal(map[string]any{"Replace": replace})
	if err := os.WriteFile(overlay, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-overlay", overlay, "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("build the next release: %v\n%s", err, out)
	}
	return program
}

func TestDrillUpgrade(t *testing.T) {
	needDrills(t)
	old, next := *drillFrom, binary(t, "rescind")
	if old == "" {
		old, next = next, nextRelease(t)
	}
	for name, settings := range map[string][]string{"named": namedMembers, "open": nil} {
		t.Run(name, func(t *testing.T) {
			d := newDrill(t, old, slices.Concat(settings, strictOneTime)...)
			d.raceOneTimeTokens()
			d.replace(old, 0, 1, 2, 3, 4)
			d.load.logStaleness("restarts alone")
			d.replace(next, 4, 0, 1)
			d.load.awaitFresh()
			d.raceOneTimeTokens()
			// A released binary may speak the same protocol version as the sources.
			if m := d.load.view(0).Members; len(m) != 2 || *drillFrom == "" && m[0].Protocol != m[1].Protocol+1 {
				t.Errorf("n0 does not speak the new version with n1 and the old one with n2: %+v", m)
			}
			d.replace(next, 2, 3)
			for began := time.Now(); time.Since(began) < 6*time.Second; { // until broadcasts are upgraded, too
				d.load.awaitProgress()
			}
			d.load.awaitFresh()
			d.raceOneTimeTokens()
			d.load.logStaleness("upgrade")
			d.replace(old, 4, 0, 1)
			d.load.awaitFresh()
			d.replace(old, 2, 3)
			d.load.logStaleness("downgrade")
			d.refuses(d.load.stop())
		})
	}
}

func TestDrillChangeKey(t *testing.T) {
	needDrills(t)
	sharedLog := strings.Fields("--store.kind jetstream --store.dangerously-assume-sync true --store.max-bytes 64MiB")
	for name, settings := range map[string][]string{"disks": namedMembers, "shared log": sharedLog} {
		t.Run(name, func(t *testing.T) {
			program := binary(t, "rescind")
			d := newDrill(t, program, settings...)
			if err := os.CopyFS(filepath.Join(d.dir, "leaked"), os.DirFS(filepath.Join(d.dir, "keys"))); err != nil {
				t.Fatal(err)
			}
			d.keys("cluster", "add")
			d.replace(program, 0, 1, 2, 3)
			d.keys("cluster", "use")
			d.replace(program, 4, 0, 3, 1, 2)
			if out, err := d.administer(0, "status"); !strings.Contains(out, "change 1, step use") {
				t.Errorf("the status does not show the step: %v\n%s", err, out)
			}
			d.keys("cluster", "retire")
			d.replace(program, 0, 1, 2, 3)
			d.load.logStaleness("change of the key")
			logouts := d.load.stop()
			d.killAll()
			d.startAll(program)
			d.refuses(logouts)

			foreign := regexp.MustCompile("not encrypted with this cluster's key|does not have this cluster's key")
			for i, file := range map[int]string{2: "cluster.key", 4: "follower.key"} {
				d.processes[i].kill()
				d.settings[i][1] = "leaked/" + file
				d.serve(i, program)
				fixtures.Eventually(t, "the old "+file+" is refused", func() bool {
					code, body := request(t, "GET", "http://"+d.http[i]+"/readyz", "")
					return code == 503 && foreign.MatchString(body+d.processes[i].out.String())
				})
			}
		})
	}
}

func TestDrillRestore(t *testing.T) {
	needDrills(t)
	program := binary(t, "rescind")
	d := newDrill(t, program, namedMembers...)
	d.load.awaitProgress()
	held := d.load.heldBy(0)
	if out, err := d.administer(0, "backup", "backup.rescind"); err != nil || len(held) == 0 {
		t.Fatalf("backup of %d logouts: %v\n%s", len(held), err, out)
	}
	d.load.stop()
	for _, newKey := range []bool{false, true} {
		d.killAll()
		for i := range drillMembers {
			if err := os.RemoveAll(filepath.Join(d.dir, fmt.Sprint("data", i))); err != nil {
				t.Fatal(err)
			}
		}
		if newKey {
			d.keys("cluster", "add")
			d.keys("cluster", "use")
			d.keys("cluster", "retire")
		}
		d.startAll(program)
		d.expect(200, held[0].token) // all is lost
		out, err := d.administer(1, "restore", "backup.rescind")
		if newKey {
			if err == nil || !strings.Contains(out, "--allow-retired-key") {
				t.Errorf("a backup of the retired key is restored unasked: %v\n%s", err, out)
			}
			out, err = d.administer(1, "restore", "--allow-retired-key", "backup.rescind")
		}
		if err != nil {
			t.Fatalf("restore: %v\n%s", err, out)
		}
		d.killAll() // it is durable once the command has ended
		d.startAll(program)
		d.refuses(held)
	}
}
