package transport

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/iotest"
	"time"
)

var (
	prodLabel = []byte("\xf4\x04prod")
	elsewhere = netip.MustParseAddrPort("127.0.0.1:9")

	// badlyPadded is a message for the delegate whose last byte, read as a padding length, exceeds its size.
	badlyPadded = slices.Concat([]byte{8, frameData}, bytes.Repeat([]byte{255}, 20))
)

// encrypted returns content as memberlist encrypts it under testKey.
func encrypted(content, authenticated []byte) []byte {
	block, _ := aes.NewCipher(testKey)
	gcm, _ := cipher.NewGCMWithRandomNonce(block)
	return gcm.Seal([]byte{1}, nil, content, authenticated)
}

func packetOf(content []byte) []byte {
	return slices.Concat(prodLabel, encrypted(content, []byte("prod")))
}

// answerOf returns a stream without its label.
func answerOf(content []byte) []byte {
	head := binary.BigEndian.AppendUint32([]byte{encryptedStream}, uint32(emptyEncrypted+len(content)))
	return slices.Concat(head, encrypted(content, slices.Concat(head, []byte("prod"))))
}

// ask sends a stream as an unauthenticated client, and returns the response.
func ask(t *testing.T, to *Memberlist, stream []byte) []byte {
	t.Helper()
	conn, err := net.Dial("tcp", to.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.Write(stream) // This fails if the member has already closed the connection.
	conn.(*net.TCPConn).CloseWrite()
	answer, _ := io.ReadAll(conn)
	return answer
}

// Each of these inputs would crash memberlist. Only the last one needs the key.
func TestAttackAlteredEnvelope(t *testing.T) {
	for name, attack := range map[string]func(*testing.T, peerNode){
		"its own complaint, sent back": func(t *testing.T, a peerNode) {
			complaint := ask(t, a.Memberlist, slices.Concat(prodLabel, []byte{0}))
			complaint[streamEnvelope-1] = paddedVersion
			ask(t, a.Memberlist, slices.Concat(prodLabel, complaint))
		},
		"a recorded packet": func(t *testing.T, a peerNode) {
			packet := packetOf(badlyPadded)
			a.transport.packet(packet, elsewhere)
			a.in.await(t, badlyPadded[2:])
			packet[len(prodLabel)] = paddedVersion
			a.transport.packet(packet, elsewhere)
		},
		"the answer of a seed": func(t *testing.T, a peerNode) {
			answer := answerOf(badlyPadded)
			answer[streamEnvelope-1] = paddedVersion
			a.present.Load().list.Join([]string{impostor(t, saying(answer))})
		},
		"a stream without content": func(t *testing.T, a peerNode) {
			ask(t, a.Memberlist, slices.Concat(prodLabel, answerOf(nil)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := startGossip(t, 1, nil)
			attack(t, a)
			if s := a.Status(); s.Errors != 1 || s.LastError != errEnvelope.Error() {
				t.Errorf("%d errors are counted, the last: %s", s.Errors, s.LastError)
			}
			awaitMembers(t, 1, a, startGossip(t, 2, nil, a.Addr()))
		})
	}
}

// readerConn is a connection that can only be read.
type readerConn struct {
	net.Conn
	io.Reader
}

func (c readerConn) Read(p []byte) (int, error) { return c.Reader.Read(p) }

func TestEnvelopeInPieces(t *testing.T) {
	e := newEnvelopes("prod", new(counters))
	stream, version := slices.Concat(prodLabel, answerOf(badlyPadded)), len(prodLabel)+streamEnvelope-1
	altered := bytes.Clone(stream)
	altered[version] = paddedVersion
	for cut := range stream {
		read := func(b []byte) net.Conn {
			pieces := io.MultiReader(bytes.NewReader(b[:cut]), iotest.OneByteReader(bytes.NewReader(b[cut:])))
			return e.accepted(readerConn{Reader: pieces})
		}
		if got, err := io.ReadAll(read(stream)); err != nil || !bytes.Equal(got, stream) {
			t.Errorf("cut at %d, %x came: %v", cut, got, err)
		}
		conn := read(altered)
		got, _ := io.ReadAll(conn)
		if _, err := conn.Read(make([]byte, 1)); len(got) > version || !errors.Is(err, errEnvelope) {
			t.Errorf("cut at %d, %d bytes of the altered stream came, and then: %v", cut, len(got), err)
		}
	}
}

// FuzzAlteredGossip modifies a recorded packet and stream, and sends them to a member with a key. The member must
// deliver nothing but the recorded messages, and must keep running.
func FuzzAlteredGossip(f *testing.F) {
	for at := range uint8(len(prodLabel) + streamEnvelope + 1) {
		f.Add(at, []byte{1}, uint8(0), []byte(nil))
	}
	m := startFuzzed(f, testKey)
	packet, stream := packetOf(badlyPadded), slices.Concat(prodLabel, answerOf(badlyPadded))
	mark := packetOf([]byte{8, frameData, 'm'})
	f.Fuzz(func(t *testing.T, at uint8, flips []byte, cut uint8, more []byte) {
		alter := func(recorded []byte) []byte {
			b := slices.Concat(recorded[:max(1, len(recorded)-int(cut))], more)
			for i, flip := range flips {
				b[(int(at)+i)%len(b)] ^= flip
			}
			return b
		}
		if p := alter(packet); p[0] != dataMark { // The handler rejects application messages. See FuzzOpen.
			m.transport.packet(p, elsewhere)
		}
		if s := alter(stream); s[0] != dataMark {
			m.stream(s)
		}
		m.transport.packet(mark, elsewhere)
		for end := time.After(time.Minute); ; {
			select {
			case msg := <-m.got:
				if string(msg) == "m" {
					return
				} else if !bytes.Equal(msg, badlyPadded[2:]) {
					t.Fatalf("%x was delivered", msg)
				}
			case <-end:
				t.Fatal("what comes behind it is not delivered")
			}
		}
	})
}
