//go:build unix

package replicas

import (
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/miekg/dns"
)

// The names in the DNS server's zone.
const (
	apiName  = "api.rescind.test"
	natsName = "nats.rescind.test"
)

// dnsFault is the way in which DNS fails for one replica.
type dnsFault string

const (
	noFault  dnsFault = ""
	servfail dnsFault = "SERVFAIL"
	noAnswer dnsFault = "no answer"
)

// dnsServer resolves natsName to 127.0.0.1, and apiName to the replicas, as a headless Service of Kubernetes does. A name
// without addresses does not exist.
type dnsServer struct {
	addr string

	mu        sync.Mutex          // mu guards the fields below.
	replicas  []*replica          // A killed replica stays here, like a record that has not expired yet.
	onlyReady bool                // If onlyReady is true, the answer omits the replicas that are not ready.
	faults    map[string]dnsFault // The key is the IP address of the replica that asks.
}

func startDNS(t *testing.T) *dnsServer {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	d := &dnsServer{addr: conn.LocalAddr().String(), faults: map[string]dnsFault{}}
	started, ended := make(chan struct{}), make(chan error, 1)
	server := &dns.Server{PacketConn: conn, Handler: d, NotifyStartedFunc: func() { close(started) }}
	go func() { ended <- server.ActivateAndServe() }()
	select {
	case <-started:
	case err := <-ended:
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Shutdown(); <-ended })
	return d
}

func (d *dnsServer) add(r *replica, fault dnsFault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.replicas, d.faults[r.ip] = append(d.replicas, r), fault
}

func (d *dnsServer) listOnlyReady() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.onlyReady = true
}

func (d *dnsServer) repair() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.faults)
}

func (d *dnsServer) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	d.mu.Lock()
	fault := d.faults[w.RemoteAddr().(*net.UDPAddr).IP.String()]
	d.mu.Unlock()
	if fault == noAnswer {
		return
	}
	question := query.Question[0]
	reply := new(dns.Msg).SetReply(query)
	reply.Authoritative, reply.Compress = true, true
	switch ips := d.lookUp(question.Name); {
	case fault == servfail:
		reply.Rcode = dns.RcodeServerFailure
	case len(ips) == 0:
		reply.Rcode = dns.RcodeNameError
	case question.Qtype == dns.TypeA:
		for _, ip := range ips {
			header := dns.RR_Header{Name: question.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}
			reply.Answer = append(reply.Answer, &dns.A{Hdr: header, A: net.ParseIP(ip)})
		}
	}
	_ = w.WriteMsg(reply) // The replica may have been killed.
}

func (d *dnsServer) lookUp(name string) (ips []string) {
	d.mu.Lock()
	replicas, onlyReady := slices.Clone(d.replicas), d.onlyReady
	d.mu.Unlock()
	switch name {
	case dns.Fqdn(natsName):
		return []string{"127.0.0.1"}
	case dns.Fqdn(apiName):
		for _, r := range replicas {
			if !onlyReady || r.isReady() {
				ips = append(ips, r.ip)
			}
		}
	}
	return ips
}
