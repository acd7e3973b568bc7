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

// These bytes belong to memberlist's wire format. memberlist_envelope.go shows the layout of the envelope.
const (
	labelType       = 244 // the first byte of a label; the length of the cluster's name and the name follow
	pingType        = 0   // the first byte of an unencrypted ping
	userMessageType = 8   // the first byte of a message that memberlist passes to its delegate
	unpaddedVersion = 1   // the version of the encryption that members use

	// streamVersionOffset is the offset of the version in a stream, not counting the label.
	streamVersionOffset = streamEnvelope - 1
)

// prodName is the name of the tests' cluster. Memberlist authenticates it with each encrypted message.
const prodName = "prod"

var (
	prodLabel = append([]byte{labelType, byte(len(prodName))}, prodName...)

	// elsewhere is the source address of the packets that tests pass directly to a transport.
	elsewhere = netip.MustParseAddrPort("127.0.0.1:9")

	// badlyPadded is a message whose last byte, read as the length of its padding, exceeds the message's size.
	badlyPadded        = userMessage(badlyPaddedPayload)
	badlyPaddedPayload = bytes.Repeat([]byte{255}, 20)
)

// userMessage returns the plaintext that makes a member deliver payload to its handler.
func userMessage(payload []byte) []byte {
	return slices.Concat([]byte{userMessageType, frameData}, payload)
}

// encrypted returns content as memberlist encrypts it under testKey: the version, the nonce and the ciphertext.
func encrypted(content, authenticated []byte) []byte {
	block, _ := aes.NewCipher(testKey)
	gcm, _ := cipher.NewGCMWithRandomNonce(block)
	return gcm.Seal([]byte{unpaddedVersion}, nil, content, authenticated)
}

// packetOf returns an encrypted packet with its label.
func packetOf(content []byte) []byte {
	return slices.Concat(prodLabel, encrypted(content, []byte(prodName)))
}

// unlabelledStreamOf returns an encrypted stream without a label, which is the form of a response.
func unlabelledStreamOf(content []byte) []byte {
	head := binary.BigEndian.AppendUint32([]byte{encryptedStream}, uint32(emptyEncrypted+len(content)))
	return slices.Concat(head, encrypted(content, slices.Concat(head, []byte(prodName))))
}

// labelledStreamOf returns an encrypted stream with its label, which is the form of a request.
func labelledStreamOf(content []byte) []byte {
	return slices.Concat(prodLabel, unlabelledStreamOf(content))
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

// Each of these inputs would crash memberlist. Only the stream without content needs the key.
func TestAttackAlteredEnvelope(t *testing.T) {
	for name, attack := range map[string]func(*testing.T, peerNode){
		"its own complaint, sent back": func(t *testing.T, a peerNode) {
			// A member responds to an unencrypted request with an encrypted error message.
			complaint := ask(t, a.Memberlist, slices.Concat(prodLabel, []byte{pingType}))
			complaint[streamVersionOffset] = paddedVersion
			ask(t, a.Memberlist, slices.Concat(prodLabel, complaint))
		},
		"a recorded packet": func(t *testing.T, a peerNode) {
			packet := packetOf(badlyPadded)
			a.transport.packet(packet, elsewhere)
			a.in.await(t, badlyPaddedPayload)
			packet[len(prodLabel)] = paddedVersion
			a.transport.packet(packet, elsewhere)
		},
		"the answer of a seed": func(t *testing.T, a peerNode) {
			answer := unlabelledStreamOf(badlyPadded)
			answer[streamVersionOffset] = paddedVersion
			a.present.Load().list.Join([]string{impostor(t, saying(answer))})
		},
		"a stream without content": func(t *testing.T, a peerNode) {
			ask(t, a.Memberlist, labelledStreamOf(nil))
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

// The filter finds an altered version wherever the reads split the stream, and passes an intact stream unchanged.
func TestEnvelopeInPieces(t *testing.T) {
	e := newEnvelopes(prodName, new(counters))
	stream := labelledStreamOf(badlyPadded)
	versionOffset := len(prodLabel) + streamVersionOffset
	altered := bytes.Clone(stream)
	altered[versionOffset] = paddedVersion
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
		if _, err := conn.Read(make([]byte, 1)); len(got) > versionOffset || !errors.Is(err, errEnvelope) {
			t.Errorf("cut at %d, %d bytes of the altered stream came, and then: %v", cut, len(got), err)
		}
	}
}

// FuzzAlteredGossip modifies a recorded packet and stream, and sends them to a member with a key. The member must
// deliver nothing but the recorded messages, and must keep running.
func FuzzAlteredGossip(f *testing.F) {
	for at := range uint8(len(prodLabel) + streamEnvelope + 1) {
		f.Add(at, []byte{1}, uint8(0), []byte(nil)) // Flip one bit in each byte of the label and the envelope.
	}
	m := startFuzzed(f, testKey)
	packet, stream := packetOf(badlyPadded), labelledStreamOf(badlyPadded)

	// The member delivers packets in order, so the sentinel's arrival shows that it has handled the altered packet.
	const sentinel = "m"
	sentinelPacket := packetOf(userMessage([]byte(sentinel)))

	f.Fuzz(func(t *testing.T, at uint8, flips []byte, cut uint8, more []byte) {
		// alter drops the last cut bytes, appends more, and XORs flips into the bytes from offset at.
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
		m.transport.packet(sentinelPacket, elsewhere)
		for end := time.After(time.Minute); ; {
			select {
			case msg := <-m.got:
				if string(msg) == sentinel {
					return
				}
				if !bytes.Equal(msg, badlyPaddedPayload) {
					t.Fatalf("%x was delivered", msg)
				}
			case <-end:
				t.Fatal("the packet after the altered messages was not delivered")
			}
		}
	})
}
