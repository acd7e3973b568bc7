package transport

import (
	"bytes"
	"errors"
	"net/netip"
	"slices"
	"testing"

	"rescind/internal/network/seal"
	"rescind/internal/protocol/survey"
)

func TestOnlyAnotherNameAndKeyMakeAnotherCluster(t *testing.T) {
	otherKey := bytes.Repeat([]byte{7}, 32)
	for name, tc := range map[string]struct {
		cluster string
		keys    [][]byte
		want    survey.Response
	}{
		"another name and key":              {"staging", [][]byte{otherKey}, survey.OtherCluster},
		"another key":                       {"prod", [][]byte{otherKey}, survey.Reset},
		"another name":                      {"staging", [][]byte{testKey}, survey.Reset},
		"another name, in a key's rotation": {"staging", [][]byte{otherKey, testKey}, survey.Reset},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			seed := startGossip(t, 1, func(c *MemberlistConfig) { c.Cluster, c.Keys = tc.cluster, tc.keys })
			node := startGossip(t, 2, nil, seed.Addr())
			if got := node.Survey(t.Context(), nil, nil).Sightings[seed.Addr()].Response; got != tc.want {
				t.Errorf("the seed %v, want that it %v", got, tc.want)
			}
			if node.contact(t.Context(), netip.MustParseAddrPort(seed.Addr())) == nil {
				t.Error("the node has joined the seed")
			}
			if got, want := node.SeedHasOtherKey(), tc.want == survey.Reset; got != want {
				t.Errorf("SeedHasOtherKey is %v, want %v", got, want)
			}
		})
	}
}

func TestASurveyFindsAMemberThatNoSeedLists(t *testing.T) {
	t.Parallel()
	node := startGossip(t, 1, nil)
	member := startGossip(t, 2, nil, node.Addr())
	awaitMembers(t, 1, node, member)
	sight := func() survey.Sighting { return node.Survey(t.Context(), nil, nil).Sightings[member.Addr()] }
	if seen := sight(); seen.Response != survey.Answered || seen.Origin != 2 {
		t.Errorf("the survey shows %+v, want the member's answer", seen)
	}
	if err := member.transport.Shutdown(); err != nil { // Memberlist still lists the member after this crash.
		t.Fatal(err)
	}
	if seen := sight(); seen.Response == survey.Answered {
		t.Errorf("the survey shows %+v for a member that has crashed", seen)
	}
}

// No reply that has this cluster's name, or one of its keys, passes for another cluster.
func FuzzFingerprint(f *testing.F) {
	ring, err := seal.NewRing("prod", pathKeys([][]byte{testKey}))
	if err != nil {
		f.Fatal(err)
	}
	own := fingerprint(ring)
	name, key := own[:1+fingerprintPart], own[1+fingerprintPart:]
	f.Add(own)
	f.Add(name)
	f.Add(key)
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		_ = compareFingerprint(ring, b) // It must not panic.
		for _, reply := range [][]byte{slices.Concat(name, b), slices.Concat(b, key)} {
			if len(b) > fingerprintPart && errors.Is(compareFingerprint(ring, reply), errOtherCluster) {
				t.Errorf("%x passes for another cluster", reply)
			}
		}
	})
}
