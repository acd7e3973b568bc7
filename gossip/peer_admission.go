package gossip

// maxIntroduced limits how many of the peers in the table can come from one member's reports.
const maxIntroduced = 256

// admission records the evidence that a peer is a real member, and not an origin that another node invented. Evidence
// is never withdrawn: once admitted or reported is true, it stays true. admission also counts the nodes that the peer
// has introduced, so that a faulty peer cannot fill the peer table with invented origins.
type admission struct {
	admitted bool // the peer has echoed a heartbeat of this node, or was loaded from storage
	reported bool // another peer, itself admitted, has reported this peer as a member

	introducer Origin // the peer whose indirect report added this peer to the table, or 0
	introduced int    // how many peers in the table come from this peer's reports; from 0 to maxIntroduced
}

// admit makes the peer a member, and reports whether this is its first admission.
func (a *admission) admit() (first bool) {
	first, a.admitted = !a.admitted, true
	return first
}

// noteReport records that another peer, which is itself admitted, has reported this peer as a member.
func (a *admission) noteReport() { a.reported = true }

func (a *admission) isAdmitted() bool { return a.admitted }

func (a *admission) isReportedAsMember() bool { return a.reported }

// mayIntroduce reports whether the peer's reports may add another unknown node to the peer table.
func (a *admission) mayIntroduce() bool { return a.introduced < maxIntroduced }

// chargeIntroduction records that this peer was added to the peer table because introducer reported it. The addition
// counts against introducer's quota, maxIntroduced.
func (a *admission) chargeIntroduction(introducer *peer) {
	a.introducer = introducer.origin
	introducer.admission.introduced++
}

// refundIntroduction is called when this peer is dropped. The peer that first reported this peer gets one unit of its
// quota (maxIntroduced) back, if it is still in the table.
func (a *admission) refundIntroduction(peers *peerTable) {
	if p := peers.get(a.introducer); p != nil && p.admission.introduced > 0 {
		p.admission.introduced--
	}
}
