package transport

import (
	"context"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
)

// The first two labels of each name say how the server treats the A and the AAAA query.
func TestASeedWorksIfItHasAddressesOrDoesNotExist(t *testing.T) {
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &dns.Server{PacketConn: socket, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		question, reply := query.Question[0], new(dns.Msg).SetReply(query)
		labels := strings.Split(question.Name, ".")
		treatment, record := labels[0], " A 127.0.0.1"
		if question.Qtype == dns.TypeAAAA {
			treatment, record = labels[1], " AAAA ::1"
		}
		switch reply.Authoritative = true; treatment {
		case "ignored":
			return
		case "fails":
			reply.Rcode = dns.RcodeServerFailure
		case "missing":
			reply.Rcode = dns.RcodeNameError
		default:
			answer, _ := dns.NewRR(question.Name + record)
			reply.Answer = []dns.RR{answer}
		}
		_ = w.WriteMsg(reply)
	})}
	stopped := make(chan error)
	go func() { stopped <- server.ActivateAndServe() }()
	defer func() { _ = server.Shutdown(); <-stopped }()
	useResolver(t, func(context.Context) (net.Conn, error) {
		return net.DialUDP("udp", nil, socket.LocalAddr().(*net.UDPAddr))
	})

	for name, want := range map[string][]string{ // nil means that the lookup fails.
		"works.fails":     {"127.0.0.1:1"},
		"works.ignored":   {"127.0.0.1:1"},
		"fails.works":     {"[::1]:1"},
		"missing.missing": {},
		"fails.missing":   nil,
		"missing.fails":   nil,
	} {
		m := &Memberlist{cfg: MemberlistConfig{Join: []string{"dns+" + name + ".invalid.:1"}}}
		m.present.Store(&presence{})
		if got := m.lookUpSeeds(t.Context())[0]; (got.Error != nil) != (want == nil) || !slices.Equal(got.Addresses, want) {
			t.Errorf("%s: got %v and the error %v, want %v", name, got.Addresses, got.Error, want)
		}
	}
}
