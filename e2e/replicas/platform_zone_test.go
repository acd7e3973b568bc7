//go:build unix

package replicas

import (
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/miekg/dns"
)

// zone is the DNS server of a platform. It resolves apiName like a headless Service that includes unready pods. No
// other name exists.
type zone struct {
	*machine

	mu      sync.Mutex // mu guards the fields below.
	faults  zoneFaults
	changes []zoneChange
}

// zoneFaults is the zero value if DNS works perfectly.
type zoneFaults struct {
	lag      time.Duration // how long a change takes to appear
	limit    int           // If limit is not 0, an answer has at most that many addresses, chosen at random.
	nxdomain string        // the address of a client that gets NXDOMAIN
	servfail bool
	timeout  bool // Queries for apiName get no answer.

	views map[string][]net.IP // the answers for clients that see another network, by the client's address
}

type zoneChange struct {
	ip     string
	listed bool
	at     time.Time
}

func startZone(m *machine) *zone {
	p, z := m.p, &zone{machine: m}
	var conn net.PacketConn
	var err error
	p.must(p.network.Inside(m.host, func() { conn, err = net.ListenPacket("udp", ":53") }))
	p.must(err)
	var serving sync.WaitGroup
	serving.Go(func() { _ = dns.ActivateAndServe(nil, conn, z) }) // It ends with the socket.
	p.t.Cleanup(func() { conn.Close(); serving.Wait() })
	return z
}

func (z *zone) setFaults(faults zoneFaults) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.faults = faults
}

func (z *zone) list(ip string)   { z.change(ip, true) }
func (z *zone) unlist(ip string) { z.change(ip, false) }

func (z *zone) change(ip string, listed bool) {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.changes = append(z.changes, zoneChange{ip, listed, time.Now().Add(z.faults.lag)})
}

func (z *zone) addressesLocked() (ips []net.IP) {
	listed := map[string]bool{}
	for _, c := range z.changes {
		if !c.at.After(time.Now()) {
			listed[c.ip] = c.listed
		}
	}
	for ip, is := range listed {
		if is {
			ips = append(ips, net.ParseIP(ip))
		}
	}
	rand.Shuffle(len(ips), func(i, j int) { ips[i], ips[j] = ips[j], ips[i] })
	if z.faults.limit > 0 {
		return ips[:min(len(ips), z.faults.limit)]
	}
	return ips
}

func (z *zone) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	z.mu.Lock()
	ips, faults := z.addressesLocked(), z.faults
	z.mu.Unlock()
	question, client := query.Question[0], w.RemoteAddr().(*net.UDPAddr).IP.String()
	if view, ok := faults.views[client]; ok {
		ips = view
	}
	reply := new(dns.Msg).SetReply(query)
	reply.Authoritative, reply.Compress = true, true
	switch {
	case faults.timeout && question.Name == dns.Fqdn(apiName):
		return
	case faults.servfail:
		reply.Rcode, ips = dns.RcodeServerFailure, nil
	case len(ips) == 0 || question.Name != dns.Fqdn(apiName) || client == faults.nxdomain:
		reply.Rcode, ips = dns.RcodeNameError, nil
	}
	header := dns.RR_Header{Name: question.Name, Rrtype: question.Qtype, Class: dns.ClassINET}
	for _, ip := range ips {
		if is4 := ip.To4() != nil; is4 && question.Qtype == dns.TypeA {
			reply.Answer = append(reply.Answer, &dns.A{Hdr: header, A: ip})
		} else if !is4 && question.Qtype == dns.TypeAAAA {
			reply.Answer = append(reply.Answer, &dns.AAAA{Hdr: header, AAAA: ip})
		}
	}
	_ = w.WriteMsg(reply) // The client may have been killed.
}
