package wire

import (
	"encoding/hex"
	"reflect"
	"strings"
	"testing"

	"rescind/internal/protocol/identity"
)

func exampleFleetAck() *Ack {
	part := FleetAck{Public: [identity.PublicSize]byte{0: 0xaa, 31: 0xbb}, Name: "a", Logged: 3, Checksum: 5}
	return NewFleetAck(Position{Epoch: 1, Seq: 4}, part)
}

func TestEncodingOfAFleetAck(t *testing.T) {
	m := Message{From: 1, Epoch: 1, Clock: 2, Body: exampleFleetAck()}
	encoded := m.Append(nil)

	header := "090d" + "0000000000000001" + "01" + "02"
	part := "aa" + strings.Repeat("00", 30) + "bb" + "0161" + "03" + "0000000000000005"
	rest := "0104" + "00" + strings.Repeat("00", MACSize)
	if got := hex.EncodeToString(encoded); got != header+part+rest {
		t.Errorf("the encoding is %s, want %s", got, header+part+rest)
	}

	if got, err := Decode(encoded); err != nil || !reflect.DeepEqual(got, m) {
		t.Errorf("the message is read as %+v, %v", got.Body, err)
	}
	for length := range encoded {
		if _, err := Decode(encoded[:length]); err == nil {
			t.Errorf("the first %d bytes are read as a message", length)
		}
	}
}

func TestTheMACCoversAFleetAck(t *testing.T) {
	hashOf := func(ack *Ack) Hash { return new(Hasher).Sum(1, 1, ack) }
	for name, change := range map[string]func(*Ack){
		"the position":      func(a *Ack) { a.At.Seq++ },
		"the logged number": func(a *Ack) { a.fleet.Logged++ },
		"the checksum":      func(a *Ack) { a.fleet.Checksum++ },
		"the name":          func(a *Ack) { a.fleet.Name = "b" },
		"the kind":          func(a *Ack) { a.fleet = nil },
	} {
		changed := exampleFleetAck()
		change(changed)
		if hashOf(changed) == hashOf(exampleFleetAck()) {
			t.Errorf("the MAC does not cover %s", name)
		}
	}
}

func TestABatchCarriesItsWritersKeyInItsCodes(t *testing.T) {
	b := &Batch{First: 1, Head: 1, MACs: []uint64{2, 3, 4, 5, 6}}
	if _, asks := b.AsksFleet(); asks {
		t.Error("a batch with five MACs asks a large fleet")
	}

	writer := identity.New().Public()
	b.AskFleet(writer)
	m, err := Decode(Message{From: 1, Epoch: 1, Body: b}.Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	if got, asks := m.Body.(*Batch).AsksFleet(); !asks || got != writer {
		t.Errorf("the batch asks: %t, with the key %x", asks, got)
	}
}
