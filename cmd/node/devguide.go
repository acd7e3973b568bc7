package main

import (
	"fmt"
	"net"
	"strings"

	"rescind/internal/server/dashboard"
)

// nodesInCommands is how many nodes the guide's commands ask at most, so that its lines stay within 100 columns.
const nodesInCommands = 3

const guideCommands = `
In a second terminal, log in and out. Each node's 200 turns into 401:
  TOKEN=$(curl -sS '{first}/login' -d user=ada)
  curl -so /dev/null -w '%{http_code}\n' '{each}/me' --oauth2-bearer "$TOKEN"
  curl -so /dev/null -X POST '{first}/logout' --oauth2-bearer "$TOKEN"
  curl -so /dev/null -w '%{http_code}\n' '{each}/me' --oauth2-bearer "$TOKEN"
In the clone, measure how long a token outlives its logout:
  go run ./bench propagation --quick \
    --api '{urls}'

Playground: http://{first}` + dashboard.PlaygroundPath + `
Dashboard:  http://{first}/ with the admin token {admin}
`

// guide returns what runs, and what to try.
func (d *dev) guide() string {
	var text strings.Builder
	if d.nodes == 1 {
		text.WriteString("One API node with its revocation list runs until Ctrl-C:\n")
	} else {
		fmt.Fprintf(&text, "%d API nodes, each with its own revocation list, joined by gossip and NATS, run until Ctrl-C:\n",
			d.nodes)
	}
	for i, s := range d.services {
		fmt.Fprintf(&text, "  %s  http://%s\n", devNodeName(i), s.Addr())
	}

	if d.members == nil {
		fmt.Fprintf(&text, "The cluster has no named members: %s.\n", d.whyOpen)
	}
	if d.follow != devFollow {
		fmt.Fprintf(&text, "Followers connect to %s.\n", d.follow)
	}
	return text.String() + d.commands()
}

// commands returns guideCommands with the addresses of this run.
func (d *dev) commands() string {
	var ports, urls []string
	for _, s := range d.services[:min(d.nodes, nodesInCommands)] {
		_, port, _ := net.SplitHostPort(s.Addr().String())
		ports = append(ports, port)
		urls = append(urls, "http://"+s.Addr().String())
	}

	first := d.services[0].Addr().String()
	host, _, _ := net.SplitHostPort(first)
	return strings.NewReplacer(
		"{first}", first,
		"{each}", net.JoinHostPort(host, "{"+strings.Join(ports, ",")+"}"), // curl asks each port in the braces.
		"{urls}", strings.Join(urls, ","),
		"{admin}", d.admin,
	).Replace(guideCommands)
}
