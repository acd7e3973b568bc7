package keys

import (
	"bytes"
	"encoding/base64"
	"strings"
	"testing"
)

func TestNodesOneStepApartWorkTogether(t *testing.T) {
	first := bytes.Repeat([]byte{1}, 32)
	before := RingOf(first)
	for i := range 3 * (maxSecrets - 1) {
		stepped, err := before.Step()
		if err != nil {
			t.Fatal(err)
		}
		after := RingOf(stepped.Text())
		if !holds(before.Accepted(), after.Accepted()[0]) || !holds(after.Accepted(), before.Accepted()[0]) {
			t.Fatalf("step %d, %s, parts the cluster", i, before.Due())
		}
		if OfDigests(after.Text(), "c") != OfDigests(first, "c") {
			t.Fatalf("step %d changes the digests", i)
		}
		if accepted := holds(after.Accepted(), first); accepted != (i < 2) {
			t.Fatalf("after step %d the first key is accepted: %t", i, accepted)
		}
		before = after
	}
	if _, err := before.Step(); err == nil {
		t.Error("a ring grows beyond what can be read")
	}
}

func TestKeyFiles(t *testing.T) {
	key := func(b byte) string { return base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{b}, 32)) }
	keys := strings.NewReplacer("1", key(1), "2", key(2), "3", key(3), ";", "\r\n")
	for text, good := range map[string]bool{
		"1;": true, "# note;retired 1;accepted 2;current 3;": true, "current 1;accepted 2": true,
		"": false, "1;2": false, "retired 1": false, "current 1;retired 2": false, "current 1;current 2": false,
		"retired 1;current 1": false, "accepted 1;current 2;accepted 3": false, "1 2": false, "current x": false,
	} {
		_, err := FromFile([]byte(keys.Replace(text)))
		if (err == nil) != good || err != nil && strings.Contains(err.Error(), key(1)) {
			t.Errorf("%q: %v", text, err)
		}
	}
}
