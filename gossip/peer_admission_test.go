package gossip

import "testing"

func TestPeerIsAdmittedOnce(t *testing.T) {
	var a admission
	if a.noteReport(); a.isAdmitted() {
		t.Error("another peer's word admitted the peer")
	}
	if first, second := a.admit(), a.admit(); !first || second || !a.isAdmitted() {
		t.Errorf("admit returned %v and then %v", first, second)
	}
}

func TestDroppedPeerFreesItsIntroduction(t *testing.T) {
	peers := emptyPeerTable(maxIntroduced + 1)
	introducer := peers.add(0, 1, false)
	for o := range Origin(maxIntroduced) {
		peers.add(0, 2+o, false).admission.chargeIntroduction(introducer)
	}
	if introducer.admission.mayIntroduce() {
		t.Fatal("the peer may introduce more than maxIntroduced nodes")
	}
	if peers.drop(peers.get(2)); !introducer.admission.mayIntroduce() {
		t.Error("a dropped peer still counts against its introducer")
	}
}
