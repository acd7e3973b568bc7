package wire

import (
	"testing"

	"rescind/internal/protocol/identity"
)

func TestMACBindsKeySenderEpochAndBody(t *testing.T) {
	a, b, c := identity.Of([32]byte{1}), identity.Of([32]byte{2}), identity.Of([32]byte{3})
	sender, receiver, third := NewMACKey(a, b.Public()), NewMACKey(b, a.Public()), NewMACKey(c, a.Public())
	var hasher Hasher
	for _, m := range examples() {
		body, ok := m.Body.(Tagged)
		if !ok {
			continue
		}
		sender.Add(hasher.Sum(1, 2, body), body)
		if !receiver.Verify(hasher.Sum(1, 2, body), body) {
			t.Errorf("%T: the receiver rejects a valid MAC", body)
		}
		if third.Verify(hasher.Sum(1, 2, body), body) {
			t.Errorf("%T: the MAC is valid under another pair's key", body)
		}
		for what, hash := range map[string]Hash{
			"sender": hasher.Sum(9, 2, body),
			"epoch":  hasher.Sum(1, 9, body),
			"body":   hasher.Sum(1, 2, &Ack{At: Position{Epoch: 9, Seq: 9}}),
		} {
			if receiver.Verify(hash, body) {
				t.Errorf("%T: the MAC is valid for another %s", body, what)
			}
		}
	}

	batch := &Batch{First: 1, Head: 1}
	batch.MACs = []uint64{sender.BatchMAC(hasher.Sum(1, 2, batch))}
	hash := hasher.Sum(1, 2, batch)
	if receiver.BatchMAC(hash) != batch.MACs[0] || third.BatchMAC(hash) == batch.MACs[0] {
		t.Error("the MAC of a batch must be valid for its receiver, and for no other member")
	}
}
