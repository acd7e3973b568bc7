package site

import (
	"cmp"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/miekg/dns"
)

// These are the names that the DNS server knows.
const (
	APIName  = "api.rescind.test"  // This name has the addresses of the nodes.
	NATSName = "nats.rescind.test" // ListNATS gives this name its address.
)

// DNS is the DNS server of a site. It resolves APIName like a headless Service of Kubernetes: a name without addresses
// does not exist, and the address of a crashed node stays.
type DNS struct {
	*Machine
	Port string

	mu      sync.Mutex // mu guards the fields below.
	faults  DNSFaults
	changes []dnsChange
	natsIP  string
}

// DNSFaults describes how DNS fails. The zero value means no fault.
type DNSFaults struct {
	Lag         time.Duration // A change takes this long to appear.
	Limit       int           // If Limit is not 0, an answer has at most that many addresses, chosen at random.
	OnlyServing bool          // An answer omits the nodes that do not serve.

	// Failures says which clients get no addresses. The key is a client's IP address, or AllClients.
	Failures map[string]DNSFailure

	// Views holds the answers for clients that see another network. The key is a client's IP address.
	Views map[string][]net.IP
}

// AllClients is the key in DNSFaults.Failures that stands for every client.
const AllClients = ""

// DNSFailure is a way in which a query fails.
type DNSFailure string

const (
	NXDomain DNSFailure = "NXDOMAIN"
	ServFail DNSFailure = "SERVFAIL"
	NoAnswer DNSFailure = "no answer" // Only queries for names that the server knows time out.
)

type dnsChange struct {
	ip       string
	isListed bool
	at       time.Time
}

func (s *Site) startDNS() *DNS {
	d := &DNS{Machine: s.AddMachine(), Port: "53"}
	addr := ":" + d.Port // The machine may get an IPv6 address later.
	if s.Network == nil {
		d.Port = s.FreePort()
		addr = net.JoinHostPort(d.IP, d.Port)
	}
	var conn net.PacketConn
	d.Inside(func() (err error) {
		conn, err = net.ListenPacket("udp", addr)
		return err
	})

	var serving sync.WaitGroup
	serving.Go(func() { _ = dns.ActivateAndServe(nil, conn, d) }) // It ends with the socket.
	s.T.Cleanup(func() {
		conn.Close()
		serving.Wait()
	})
	return d
}

// SetFaults replaces the faults.
func (d *DNS) SetFaults(faults DNSFaults) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults = faults
}

// List adds an address to APIName. AddNode calls it.
func (d *DNS) List(ip string) { d.change(ip, true) }

// Unlist removes an address from APIName. Terminate calls it.
func (d *DNS) Unlist(ip string) { d.change(ip, false) }

func (d *DNS) change(ip string, isListed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changes = append(d.changes, dnsChange{ip: ip, isListed: isListed, at: time.Now().Add(d.faults.Lag)})
}

// ListNATS gives NATSName the address of a server.
func (d *DNS) ListNATS(n *NATS) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.natsIP = n.IP
}

// ServeDNS answers one query.
func (d *DNS) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	question := query.Question[0]
	client := w.RemoteAddr().(*net.UDPAddr).IP.String()
	ips, failure := d.lookUp(question.Name, client)

	reply := new(dns.Msg).SetReply(query)
	reply.Authoritative = true
	reply.Compress = true
	isKnownName := question.Name == dns.Fqdn(APIName) || question.Name == dns.Fqdn(NATSName)
	switch {
	case failure == NoAnswer && isKnownName:
		return
	case failure == ServFail:
		reply.Rcode = dns.RcodeServerFailure
	case failure == NXDomain, len(ips) == 0:
		reply.Rcode = dns.RcodeNameError
	default:
		reply.Answer = recordsOf(question, ips)
	}
	_ = w.WriteMsg(reply) // The client may have been killed.
}

func (d *DNS) lookUp(name, client string) ([]net.IP, DNSFailure) {
	d.mu.Lock()
	faults := d.faults
	changes := slices.Clone(d.changes)
	natsIP := d.natsIP
	d.mu.Unlock()

	failure := cmp.Or(faults.Failures[client], faults.Failures[AllClients])
	view, hasView := faults.Views[client]
	switch {
	case name == dns.Fqdn(NATSName) && natsIP != "":
		return []net.IP{net.ParseIP(natsIP)}, failure
	case name != dns.Fqdn(APIName):
		return nil, failure
	case hasView:
		return view, failure
	}
	return d.addresses(changes, faults), failure
}

// addresses returns what APIName resolves to now.
func (d *DNS) addresses(changes []dnsChange, faults DNSFaults) (ips []net.IP) {
	listed := map[string]bool{}
	for _, c := range changes {
		if !c.at.After(time.Now()) {
			listed[c.ip] = c.isListed
		}
	}
	for ip, isListed := range listed {
		if isListed && (!faults.OnlyServing || d.isServing(ip)) {
			ips = append(ips, net.ParseIP(ip))
		}
	}

	rand.Shuffle(len(ips), func(i, j int) { ips[i], ips[j] = ips[j], ips[i] })
	if faults.Limit > 0 {
		return ips[:min(len(ips), faults.Limit)]
	}
	return ips
}

func (d *DNS) isServing(ip string) bool {
	return slices.ContainsFunc(d.Site.Running(), func(n *Node) bool { return n.IP == ip && n.IsServing() })
}

func recordsOf(question dns.Question, ips []net.IP) (records []dns.RR) {
	header := dns.RR_Header{Name: question.Name, Rrtype: question.Qtype, Class: dns.ClassINET}
	for _, ip := range ips {
		isIPv4 := ip.To4() != nil
		switch {
		case isIPv4 && question.Qtype == dns.TypeA:
			records = append(records, &dns.A{Hdr: header, A: ip})
		case !isIPv4 && question.Qtype == dns.TypeAAAA:
			records = append(records, &dns.AAAA{Hdr: header, AAAA: ip})
		}
	}
	return records
}
