package wire

import (
	"crypto/sha256"
	"encoding/binary"

	"rescind"
	"rescind/internal/protocol/identity"
)

// The replicas of a large fleet exchange no heartbeats, so they do not know each other's public keys. A batch that asks
// for acknowledgements therefore carries its writer's key, and each acknowledgement carries its sender's.

// In place of its MACs, such a batch has ackWanted, and then the key.
const (
	ackWanted = 1
	keyMACs   = identity.PublicSize / BatchMACSize

	// AskingMACs is the number of MACs whose place they take.
	AskingMACs = 1 + keyMACs
)

// AskFleet makes b ask each receiver for a FleetAck. It replaces the MACs of b.
func (b *Batch) AskFleet(writer [identity.PublicSize]byte) {
	b.MACs = []uint64{ackWanted}
	for i := range keyMACs {
		b.MACs = append(b.MACs, binary.BigEndian.Uint64(writer[i*BatchMACSize:]))
	}
}

// AsksFleet reports whether AskFleet has marked b, and returns the key that b states.
func (b *Batch) AsksFleet() (writer [identity.PublicSize]byte, asks bool) {
	if len(b.MACs) != AskingMACs || b.MACs[0] != ackWanted {
		return writer, false
	}
	for i, mac := range b.MACs[1:] {
		binary.BigEndian.PutUint64(writer[i*BatchMACSize:], mac)
	}
	return writer, true
}

// FleetAck is the part of an Ack that only a large fleet sends. The MAC of the Ack covers it.
type FleetAck struct {
	Public [identity.PublicSize]byte // the sender's public key
	Name   string                    // the sender's display name

	// The sender has read the receiver's records up to Logged in the shared log. It has received the later ones, up to
	// Ack.At, only in batches, which any holder of the cluster key can forge. Checksum covers those later records, so
	// that the receiver can compare them with its own.
	Logged   uint64
	Checksum uint64
}

// NewFleetAck returns an Ack of the records up to at.
func NewFleetAck(at Position, f FleetAck) *Ack { return &Ack{At: at, fleet: &f} }

// Fleet returns what NewFleetAck has put into a, or nil.
func (a *Ack) Fleet() *FleetAck { return a.fleet }

// ChecksumOf returns FleetAck.Checksum for the records.
func ChecksumOf(records []rescind.Record) uint64 {
	sum := sha256.Sum256(appendRecords(nil, records))
	return binary.BigEndian.Uint64(sum[:])
}

// append appends nothing if f is nil.
func (f *FleetAck) append(b []byte) []byte {
	if f == nil {
		return b
	}
	b = append(b, f.Public[:]...)
	b = appendName(b, f.Name)
	b = binary.AppendUvarint(b, f.Logged)
	return binary.BigEndian.AppendUint64(b, f.Checksum)
}

// read reads nothing if f is nil.
func (f *FleetAck) read(r *reader) {
	if f == nil {
		return
	}
	copy(f.Public[:], r.Take(len(f.Public)))
	f.Name = r.name()
	f.Logged = r.Uvarint()
	f.Checksum = r.Uint64()
}
