//go:build linux

package alerts_test

// The drills in this file break a node's memory, disk and settings.

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"rescind/internal/testing/fixtures"
)

// corrupt revokes enough to reach every shard, and flips a bit of each digest in the node's memory.
func (n *node) corrupt() {
	f, halves := n.f, map[uint64]bool{}
	for _, receipt := range regexp.MustCompile(`"digest":"(\w+)"`).FindAllStringSubmatch(n.revokeMany(1000), -1) {
		half, err := strconv.ParseUint(receipt[1][16:], 16, 64)
		f.must(err)
		halves[half] = true
	}
	f.awaitTrue(`min(rescind_revocations{scope="sid"}) >= %d`, len(halves))
	memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", n.ID()), os.O_RDWR, 0)
	f.must(err)
	defer memory.Close()
	n.Freeze()
	for line := range strings.Lines(fixtures.ReadText(f.T, fmt.Sprintf("/proc/%d/maps", n.ID()))) {
		var from, to int64
		if _, err := fmt.Sscanf(line, "%x-%x rw-p", &from, &to); err != nil {
			continue // it is not writable
		}
		region := make([]byte, to-from)
		_, err := memory.ReadAt(region, from)
		f.must(err)
		for i := int64(0); i < to-from; i += 8 {
			if word := binary.NativeEndian.Uint64(region[i:]); word != 0 && halves[word] {
				_, err := memory.WriteAt(binary.NativeEndian.AppendUint64(nil, word^1<<32), from+i)
				f.must(err)
			}
		}
	}
	n.Thaw()
}

func flippedBits(f *fixture) (fault, fix func()) {
	a := f.alone(nil)
	return a.corrupt, a.restart
}

func badMemory(f *fixture) (fault, fix func()) {
	_, _, c := f.trio(named)
	return c.corrupt, func() { c.stop().wipe().start() }
}

// tamper has strace change what system calls do, until the node's process ends.
func (n *node) tamper(calls, how string) {
	p := n.f.spawn("strace", "strace", "-f", "-o", os.DevNull, "-p", strconv.Itoa(n.ID()),
		"--trace="+calls, "--inject="+calls+":"+how)
	p.Await("strace is attached", func() bool { return strings.Contains(p.Log(), "attached") })
}

func slowDisk(f *fixture) (fault, fix func()) {
	a, _, c := f.trio(named)
	fault = func() {
		c.tamper("fsync,fdatasync", "delay_enter=1500ms")
		a.keepRevoking()
	}
	return fault, func() {
		c.stop()
		f.must(os.CopyFS(f.path("fast"), os.DirFS(f.path("c"))))
		c.set(object{"data.dir": "fast"}).start()
	}
}

func fillingDisk(f *fixture) (fault, fix func()) {
	disk := f.path("disk")
	f.must(os.Mkdir(disk, 0o700))
	f.must(syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=200m"))
	f.Cleanup(func() { f.must(syscall.Unmount(disk, syscall.MNT_DETACH)) })
	f.alone(object{"data.dir": "disk/a"})
	fault = func() { f.write("disk/logs", strings.Repeat("x", 100<<20)) }
	return fault, func() { f.must(os.Remove(f.path("disk/logs"))) }
}

// unreadableTables fails reads. A write that fails would end the node: see crashLoop.
func unreadableTables(f *fixture) (fault, fix func()) {
	a, b, _ := f.pair(nil)
	for range 3 { // each start writes a table, with which the next one is merged
		b.awaitReady()
		b.revokeMany(100)
		b.restart()
	}
	return func() {
		b.tamper("pread64", "error=EIO")
		f.await("a table to be written and read", func() bool {
			a.revokeMany(10_000)
			return strings.Contains(b.Log(), "input/output error")
		})
	}, func() { b.stop().wipe().start() }
}

// crashLoop plays the supervisor of a node whose disk is full.
func crashLoop(f *fixture) (fault, fix func()) {
	a := f.alone(nil)
	return func() {
		f.await("three starts to be noticed", func() bool {
			a.tamper("fsync,fdatasync", "error=ENOSPC")
			f.await("the node to end", func() bool { a.revoke(); return a.HasExited() })
			a.start().awaitReady()
			f.awaitTrue("timestamp(rescind_ready) > %d", time.Now().Unix()+1)
			return f.firing("RescindRestarts") != nil
		})
	}, a.keepRevoking // the last process has a disk with free space
}

func fullList(f *fixture) (fault, fix func()) {
	a := f.alone(object{"revocations.max": 100})
	return func() { a.revokeMany(2000); a.keepRevoking() }, func() { a.set(object{"revocations.max": 100_000}) }
}

func busyCaller(f *fixture) (fault, fix func()) {
	a := f.alone(object{"admin.rate": 2})
	return a.keepRevoking, func() { a.set(object{"admin.rate": 100}) }
}

func oddSettings(f *fixture) (fault, fix func()) {
	a, b, c := f.trio(named)
	reject := object{"checks.on-stale": "reject"}
	return func() { a.set(reject) }, func() { b.set(reject); c.set(reject) }
}

func brokenSettings(f *fixture) (fault, fix func()) {
	a := f.alone(nil)
	return func() { a.set(object{"log.level": "loud"}) }, func() { a.set(object{"log.level": "warn"}) }
}

func pendingSettings(f *fixture) (fault, fix func()) {
	a := f.alone(nil)
	return func() { a.set(object{"tokens.leeway": "9s"}) }, a.restart
}

func oldCertificate(f *fixture) (fault, fix func()) {
	public, private, err := ed25519.GenerateKey(nil)
	f.must(err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	f.must(err)
	f.write("tls.key", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	issue := func(days int) {
		c := &x509.Certificate{NotBefore: time.Now().AddDate(0, 0, days-90), NotAfter: time.Now().AddDate(0, 0, days)}
		der, err := x509.CreateCertificate(rand.Reader, c, c, public, private)
		f.must(err)
		f.write("tls.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
	}
	issue(30)
	f.alone(object{"http.tls-cert-file": "tls.crt", "http.tls-key-file": "tls.key"}).scheme = "https"
	return func() { issue(2) }, func() { issue(89) }
}
