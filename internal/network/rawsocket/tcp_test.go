package rawsocket

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"rescind/internal/network/netpolicy"
)

// connect returns a Stream, and the other end of its connection.
func connect(t *testing.T) (ours net.Conn, theirs *net.TCPConn) {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()

	dialed, err := net.DialTCP("tcp", nil, listener.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dialed.Close() })
	if theirs, err = listener.AcceptTCP(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { theirs.Close() })
	return Stream(dialed), theirs
}

func TestAStreamCarriesMoreThanItsBuffersHold(t *testing.T) {
	ours, theirs := connect(t)
	sent := make([]byte, 16<<20)
	rand.Read(sent)

	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() {
		defer theirs.Close()
		if _, err := io.CopyN(theirs, theirs, int64(len(sent))); err != nil {
			t.Error("the echo fails:", err)
		}
	})
	running.Go(func() {
		if n, err := ours.Write(sent); n != len(sent) || err != nil {
			t.Errorf("wrote %d of %d bytes, with the error %v", n, len(sent), err)
		}
	})
	if got, err := io.ReadAll(ours); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("read %d bytes with the error %v, want the %d that were sent", len(got), err, len(sent))
	}
}

func TestAStreamReportsAReset(t *testing.T) {
	ours, theirs := connect(t)
	theirs.SetLinger(0)
	theirs.Close()
	if _, err := ours.Read(make([]byte, 1)); !netpolicy.IsReset(err) {
		t.Errorf("a read returns %v", err)
	}
	if n, err := ours.Write([]byte("x")); n != 0 || !netpolicy.IsReset(err) {
		t.Errorf("a write returns %d and %v", n, err)
	}
}

func TestAStreamReportsADeadlineAndACloseAsPackageNetDoes(t *testing.T) {
	ours, _ := connect(t)
	expect := func(op string, want, err error) {
		t.Helper()
		if got, ok := errors.AsType[*net.OpError](err); !ok || got.Op != op || !errors.Is(err, want) {
			t.Errorf("a %s returns %v, want %v", op, err, want)
		}
	}

	ours.SetDeadline(time.Now())
	_, err := ours.Read(make([]byte, 1))
	expect("read", os.ErrDeadlineExceeded, err)
	_, err = ours.Write(make([]byte, 64<<20))
	expect("write", os.ErrDeadlineExceeded, err)

	ours.Close()
	_, err = ours.Read(make([]byte, 1))
	expect("read", net.ErrClosed, err)
	_, err = ours.Write([]byte("x"))
	expect("write", net.ErrClosed, err)
}

// Only the race detector can fail this test.
func TestAWriteHappensBeforeItsRead(t *testing.T) {
	ours, theirs := connect(t)
	var shared int
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() {
		shared = 1
		ours.Write([]byte("x"))
	})
	if _, err := theirs.Read(make([]byte, 1)); err != nil || shared != 1 {
		t.Errorf("the read returns %v, and sees %d", err, shared)
	}
}
