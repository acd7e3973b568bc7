package netfault

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// Dial connects to a TCP address as seen inside a host. A socket belongs to the
// namespace in which it was made.
func (n *Network) Dial(ctx context.Context, host int, addr string) (conn net.Conn, err error) {
	inside := n.Inside(host, func() { conn, err = new(net.Dialer).DialContext(ctx, "tcp", addr) })
	return conn, errors.Join(inside, err)
}

// Inside calls f on a thread that is inside a host.
//
// It unlocks that thread even if f ends its goroutine, as t.Fatal does. A locked thread would end with the goroutine,
// and the kernel would then kill every server that any test has started from that thread.
func (n *Network) Inside(host int, f func()) (err error) {
	other, err := os.Open("/run/netns/" + n.name(host))
	if err != nil {
		return err
	}
	defer other.Close()

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer own.Close()

	if err := unix.Setns(int(other.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter %s: %w", n.name(host), err)
	}
	defer func() {
		if back := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); back != nil {
			runtime.LockOSThread() // No other goroutine may get a thread that is stuck in the host.
			err = fmt.Errorf("come back from %s: %w", n.name(host), back)
		}
	}()
	f()
	return nil
}

// Forget makes a host's firewall forget every connection, as happens when it is replaced or its table is full.
func (n *Network) Forget(host int) (err error) {
	inside := n.Inside(host, func() { err = flushConnections() })
	return errors.Join(inside, err)
}

// flushConnections is "conntrack -F": a message to delete, without saying what.
func flushConnections() error {
	s, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW, unix.NETLINK_NETFILTER)
	if err != nil {
		return fmt.Errorf("talk to the firewall: %w", err)
	}
	defer unix.Close(s)
	const deleteConnections = unix.NFNL_SUBSYS_CTNETLINK<<8 | 2 // IPCTNL_MSG_CT_DELETE
	msg := binary.NativeEndian.AppendUint32(nil, 20)
	msg = binary.NativeEndian.AppendUint16(msg, deleteConnections)
	msg = binary.NativeEndian.AppendUint16(msg, unix.NLM_F_REQUEST|unix.NLM_F_ACK)
	msg = append(msg, make([]byte, 12)...) // the number, the sender, and which family: all
	if err := unix.Sendto(s, msg, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return fmt.Errorf("have the firewall forget: %w", err)
	}
	answer := make([]byte, 4096)
	k, _, err := unix.Recvfrom(s, answer, 0)
	if err != nil || k < 20 {
		return fmt.Errorf("hear whether the firewall has forgotten: %d bytes, %w", k, err)
	}
	if code := int32(binary.NativeEndian.Uint32(answer[16:])); code != 0 {
		return fmt.Errorf("the firewall does not forget: %w", unix.Errno(-code))
	}
	return nil
}
