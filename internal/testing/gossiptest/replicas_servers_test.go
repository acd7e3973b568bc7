package gossiptest

import (
	"fmt"
	"slices"
	"time"

	"rescind/internal/protocol/survey"
)

// natsServer models one server of NATS.
type natsServer struct {
	survey.NATSServer
	address string        // A wall can stand around this address.
	upAt    time.Duration // The server is down until this time.

	// routesAt is when the server regains its routes to the other servers. Its clients reach it meanwhile.
	routesAt time.Duration
}

// natsClient models a replica's connection to NATS.
type natsClient struct {
	natsServer int               // the index of the server that the replica uses, or is about to use
	natsAt     time.Duration     // when the connection was or will be established; forGood while no server is found
	lastServer survey.NATSServer // what the transport reports

	hasFailed bool          // The client has found no server, so it pauses between its attempts.
	noticesAt time.Duration // If not 0, a wall has silenced the connection, and the client's pings show that by then.

	wanted survey.NATSServer // The client reconnects to find this server,
	moves  int               // at most this many more times.
}

// setServers gives NATS n servers. The arguments say what the servers reveal to their clients.
func (f *fleet) setServers(n int, isCluster, hasNames bool) {
	f.servers = nil
	for i := range n {
		s := &natsServer{address: fmt.Sprint("nats", i)}
		s.ID, s.IsAlone = uint32(i+1), !isCluster
		s.HasOthers = isCluster && n > 1 // The URL lists the servers of a cluster.
		if hasNames {
			s.Name = s.address
		}
		f.servers = append(f.servers, s)
	}
}

// splitNATS makes the next partition run between two servers of a cluster. The given replicas use the second one.
func (f *fleet) splitNATS(apart ...*replica) {
	f.splitsNATS = true
	f.setServers(2, true, false)
	for _, r := range f.replicas {
		if r.natsServer = 0; slices.Contains(apart, r) {
			r.natsServer = 1
		}
	}
}

// restartServer stops s, and starts it with a new ID after the given time.
func (f *fleet) restartServer(s *natsServer, downFor time.Duration) {
	f.note("%s restarts, and is down until %v", s.address, f.now+downFor)
	s.ID, s.upAt = s.ID+uint32(len(f.servers)), f.now+downFor
	for _, r := range f.replicas {
		if f.serverOf(r) == s {
			r.natsAt = forGood
		}
	}
}

func (f *fleet) serverOf(r *replica) *natsServer { return f.servers[r.natsServer] }

func (f *fleet) isWalledOff(r *replica, s *natsServer) bool {
	if len(f.walls) == 0 {
		return false
	}
	own, theirs := f.walls[r.address], f.walls[s.address]
	return own != theirs && (theirs != nil || own.stopsNATS)
}

func (f *fleet) canReach(r *replica, s *natsServer) bool {
	isPartitioned := f.now < f.apartUntil && !f.isHidden
	isCutOff := isPartitioned && (f.splitsNATS && s != f.serverOf(r) || !f.splitsNATS && r.apart)
	return f.nats && f.now >= max(f.natsUpAt, s.upAt, r.admittedAt) && !isCutOff && !f.isWalledOff(r, s)
}

func (f *fleet) isOnNATS(r *replica) bool { return f.now >= r.natsAt && f.canReach(r, f.serverOf(r)) }

// meetOnNATS reports whether NATS carries messages between a and b.
func (f *fleet) meetOnNATS(a, b *replica) bool {
	if !f.isOnNATS(a) || !f.isOnNATS(b) {
		return false
	}
	s, t := f.serverOf(a), f.serverOf(b)
	return s == t || f.now >= max(s.routesAt, t.routesAt) && f.walls[s.address] == f.walls[t.address]
}

// keepConnected does for r what the NATS client does.
func (f *fleet) keepConnected(r *replica) {
	s := f.serverOf(r)
	switch {
	case r.natsAt != forGood && f.canReach(r, s):
		r.noticesAt = 0
		if f.now >= r.natsAt {
			f.useConnection(r, s)
		}
	case f.now >= r.natsAt && r.noticesAt == 0 && f.isWalledOff(r, s):
		r.noticesAt = f.now + 4*time.Second + f.upTo(2*time.Second)
	case f.now >= r.natsAt && f.now < r.noticesAt:
	default:
		f.dial(r)
	}
}

func (f *fleet) useConnection(r *replica, s *natsServer) {
	if r.lastServer.ID != s.ID && r.moves == 0 {
		f.note("%s is connected to %s", r.name, s.address)
	}
	r.lastServer, r.hasFailed = s.NATSServer, false
	switch {
	case r.moves == 0:
	case s.Is(r.wanted):
		f.note("%s has found %s", r.name, s.address)
		r.moves = 0
	case f.now > r.natsAt: // Messages pass for a moment at each server.
		r.moves--
		f.dial(r)
	}
}

// dial connects r to a random server that it can reach.
func (f *fleet) dial(r *replica) {
	var reachable []int
	for i, s := range f.servers {
		if f.canReach(r, s) {
			reachable = append(reachable, i)
		}
	}
	r.noticesAt = 0
	if len(reachable) == 0 {
		r.natsAt, r.hasFailed, r.moves = forGood, true, 0
		return
	}

	longestPause := 30 * time.Millisecond
	if r.hasFailed {
		longestPause = 2400 * time.Millisecond
	}
	r.natsServer, r.natsAt = pick(f, reachable...), f.now+fleetTick+f.upTo(longestPause)
}

// knowsNATSDown reports whether r's transport knows that it has no connection.
func (f *fleet) knowsNATSDown(r *replica) bool { return f.nats && !f.isOnNATS(r) && r.noticesAt == 0 }
