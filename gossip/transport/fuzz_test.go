package transport

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"rescind/internal/network/delivery"
	"rescind/internal/testing/fixtures"
)

// fuzzed is a member that receives arbitrary input, together with the messages that reached its handler.
type fuzzed struct {
	*Memberlist
	got chan []byte
}

func startFuzzed(f *testing.F, keys ...[]byte) fuzzed {
	f.Helper()
	got := make(chan []byte, 1<<16)
	m, err := NewMemberlist(MemberlistConfig{
		Cluster: "prod", Name: "fuzzed", Node: 1, Bind: "127.0.0.1:0", Keys: keys, Logger: quiet,
		Handler: func(_ string, msg []byte) { got <- bytes.Clone(msg) },
	})
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		m.Close(ctx)
	})
	return fuzzed{m, got}
}

// delivered returns what the handler was given.
func (m fuzzed) delivered() (all [][]byte) {
	for {
		select {
		case msg := <-m.got:
			all = append(all, msg)
		default:
			return all
		}
	}
}

// stream sends raw on a connection of its own.
func (m fuzzed) stream(raw []byte) {
	here, there := net.Pipe()
	m.transport.admit(there)
	here.SetDeadline(time.Now().Add(time.Minute))
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		here.Write(raw) // This fails if the member has already closed the connection.
		here.Close()
	}()
	io.Copy(io.Discard, here)
	<-sent
}

// FuzzMemberSays passes arbitrary frames and member announcements to the delegate. The results must stay within
// bounds, and a member that has gone must receive nothing.
func FuzzMemberSays(f *testing.F) {
	many := binary.AppendUvarint([]byte{frameMany}, 3)
	f.Add(frame(frameData, []byte("message")), "a", []byte{127, 0, 0, 1})
	f.Add(append(many, "abc\x01d"...), "b", []byte{10, 0, 0, 1})
	f.Add(binary.AppendUvarint([]byte{frameMany}, 1<<63), "", []byte(nil))
	f.Add(frame(frameGoodbye, []byte("a")), "a", make([]byte, 16))
	f.Add(appendMetadata(nil, 1, "fuzzed"), "fuzzed", []byte{1})
	m := startFuzzed(f)
	f.Fuzz(func(t *testing.T, said []byte, name string, addr []byte) {
		d := delegate{m.Memberlist, m.present.Load()}
		before := bytes.Clone(said)
		d.NotifyMsg(said)
		size := 0
		for _, msg := range m.delivered() {
			if size += len(msg); len(msg) == 0 || len(msg) > delivery.MaxMessage || !bytes.Contains(said, msg) {
				t.Fatalf("%x delivered %x", said, msg)
			}
		}
		if size > len(said) || !bytes.Equal(said, before) {
			t.Fatalf("%x delivered %d bytes, and is now %x", before, size, said)
		}
		d.MergeRemoteState(said, true)
		node := &memberlist.Node{Name: name, Addr: addr, Port: 7946, Meta: said}
		d.NotifyJoin(node)
		d.NotifyUpdate(node)
		for _, p := range m.Peers() {
			if len(p.Name) > max(maxName, len(name)) {
				t.Fatalf("a peer's name has %d bytes", len(p.Name))
			}
		}
		if d.NotifyLeave(node); len(m.roster.reachable()) != 0 {
			t.Fatalf("%q is still sent to", name)
		}
		m.roster.prune(time.Now().Add(2 * rememberGone))
	})
}

// FuzzBytesOfGossip sends raw datagrams and streams to a member without a key, so that memberlist parses all of
// them. No input may crash or block the member: a later message must still be delivered. The known exception is
// ext32.
func FuzzBytesOfGossip(f *testing.F) {
	const ping, indirect, ack, user, compound, compressed, withSum = 0, 1, 2, 8, 7, 9, 12 // of memberlist
	for _, seed := range [][]byte{
		{ping}, {indirect}, {ack}, {user, frameData, 'x'}, {compound, 2, 0, 2, 0, 1, user, 'a', user},
		{compressed, 0x82}, {withSum, 0, 0, 0, 0, user},
		[]byte("\x00\x82\xa5SeqNo\x01\xa4Node\xa6fuzzed"), []byte("\x06\x83\xa5Nodes\x01\xacUserStateLen\x05\xa4Join\xc3"),
		{pathMark, 1, 2, 3}, {dataMark, 'x'}, {dataMark, 0, 0, 0, 1, 'x'},
		{244, 0}, {244, 255, 'x'}, {compound, 255, 0, 1},
	} {
		f.Add(seed, false)
		f.Add(append(bytes.Clone(prodLabel), seed...), true)
	}
	m := startFuzzed(f)
	last := append(bytes.Clone(prodLabel), user, frameData)
	n := uint64(0)
	f.Fuzz(func(t *testing.T, raw []byte, labelled bool) {
		if labelled {
			raw = append(bytes.Clone(prodLabel), raw...)
		}
		if len(raw) == 0 || bytes.IndexByte(raw, ext32) >= 0 {
			return
		}
		m.transport.packet(raw, elsewhere)
		m.stream(raw)

		n++
		mark := binary.BigEndian.AppendUint64([]byte("mark"), n)
		m.transport.packet(append(bytes.Clone(last), mark...), elsewhere)
		for end := time.After(time.Minute); ; {
			select {
			case msg := <-m.got:
				if bytes.Equal(msg, mark) {
					return
				}
			case <-end:
				t.Fatalf("%x: what comes behind it is not delivered", raw)
			}
		}
	})
}

// ext32 begins an extension of MessagePack with a length of four bytes. Memberlist's decoder allocates that
// length before it reads, up to 4 GiB; see docs/internals/threat-model.md.
const ext32 = 0xc9

// Only a holder of the key can reach that decoder. FuzzBytesOfGossip found this ping.
func TestAttackHugeExtension(t *testing.T) {
	a := startGossip(t, 1, nil)
	ping := []byte("\xf4\x04prod\x00\x82\xa5S\xc9\xc9\xc9\xc9\xc9\xc9\xc9\xc9d\xff\xff\xff\x80z")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	a.transport.packet(ping, elsewhere)
	a.transport.packet(append([]byte("\xf4\x04prod\x01"), big(100)...), elsewhere) // under another key, which is counted
	fixtures.Eventually(t, "both are done with", func() bool { return a.Status().Foreign > 0 })
	here, there := net.Pipe()
	a.transport.admit(there)
	here.Write(ping)
	io.Copy(io.Discard, here) // Wait until the member closes the connection.
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; took > 100<<20 {
		t.Errorf("it took %d MiB", took>>20)
	}
}
