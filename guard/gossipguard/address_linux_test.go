package gossipguard_test

import "testing"

// These are the outcomes that are no address of the machine.
const (
	loopback = "127.0.0.1:random only"
	fails    = "Open fails"
)

// These interfaces recur. The public addresses are from the ranges for documentation.
const (
	public     = "eth0 203.0.113.9/24 default"
	publicIPv6 = "eth0 2001:db8::9/64 default"
	private    = "eth1 10.0.0.5/24"
	wifi       = "wlan0 192.168.1.20/24 default"
	docker     = "docker0 172.17.0.1/16"
	compose    = "br-0a1b2c3d4e5f 172.18.0.1/16"
	libvirt    = "virbr0 192.168.122.1/24"
	wireGuard  = "wg0 10.8.0.2/24"
	tailscale  = "tailscale0 100.100.1.2/32 fd7a:115c:a1e0::2/128"
)

// machines holds the address that a guard advertises on each kind of machine. Its port listens on all interfaces,
// unless the outcome ends in "only". Fleets depend on these choices, so change only those that are loopback or fails.
var machines = []machine{
	// Laptops
	{name: "laptop", has: []string{wifi}, want: both("192.168.1.20:7946")},
	{name: "laptop with bridges", has: []string{docker, compose, libvirt, wifi}, want: both("192.168.1.20:7946")},
	{
		name: "laptop with a cable too", has: []string{"eth0 192.168.2.7/24", wifi},
		want: both("192.168.1.20:7946"),
	},
	{name: "laptop offline", want: noChoice},
	{name: "laptop offline with Docker", has: []string{docker}, want: both("172.17.0.1:7946")},
	{name: "laptop offline with bridges", has: []string{docker, libvirt}, want: noChoice},
	{name: "laptop without a lease", has: []string{"wlan0 169.254.7.7/16"}, want: noChoice},

	// Containers and pods
	{name: "container", has: []string{"eth0 172.17.0.2/16 default"}, want: both("172.17.0.2:7946")},
	{
		name: "container in two networks", has: []string{"eth0 172.19.0.2/16", "eth1 172.18.0.2/16 default"},
		want: both("172.18.0.2:7946"),
	},
	{name: "container in an internal network", has: []string{"eth0 172.19.0.2/16"}, want: both("172.19.0.2:7946")},
	{
		name: "container in two internal networks", has: []string{"eth0 172.19.0.2/16", "eth1 172.20.0.2/16"},
		want: noChoice,
	},
	{name: "pod", has: []string{"eth0 10.244.1.7/24 default"}, want: both("10.244.1.7:7946")},
	{name: "pod in the shared range", has: []string{"eth0 100.64.3.4/24 default"}, want: both("100.64.3.4:7946")},
	{name: "pod in class E", has: []string{"eth0 240.10.3.4/24 default"}, want: both("240.10.3.4:7946")},
	{name: "pod in the test range", has: []string{"eth0 198.19.3.4/24 default"}, want: both("198.19.3.4:7946")},
	{name: "pod in class E with Docker", has: []string{docker, "eth0 240.1.3.4/24 default"}, want: both("240.1.3.4:7946")},
	{
		name: "pod with both families", has: []string{"eth0 10.244.1.7/24 fd00::7/64 default"},
		want: both("10.244.1.7:7946"),
	},
	{name: "pod with Docker inside", has: []string{docker, "eth0 10.244.1.7/24 default"}, want: both("10.244.1.7:7946")},

	// Rented machines with a private network
	{name: "rented behind NAT", has: []string{docker, "eth0 10.0.0.5/24 default"}, want: both("10.0.0.5:7946")},
	{name: "rented", has: []string{public, private}, want: both("10.0.0.5:7946")},
	{name: "rented with idle Docker", has: []string{public, private, docker + " idle"}, want: both("10.0.0.5:7946")},
	{name: "rented with Docker", has: []string{public, docker, private}, want: both("10.0.0.5:7946")},
	{name: "rented with Docker and no default route", has: []string{private, docker}, want: both("10.0.0.5:7946")},
	{
		name: "rented with both families and Docker",
		has:  []string{"eth0 203.0.113.9/24 2001:db8::9/64 default", private + " fd00::5/64", docker + " fd01::1/64"},
		want: both("10.0.0.5:7946"),
	},
	{name: "rented with two private networks", has: []string{public, private, "eth2 10.1.0.5/24"}, want: noChoice},
	{
		name: "rented with a private address beside the public one",
		has:  []string{"eth0 203.0.113.9/24 10.10.0.5/16 default", private, docker},
		want: noChoice,
	},

	// Rented machines without a private network
	{name: "public", has: []string{public}, want: noChoice},
	{name: "public with both families", has: []string{"eth0 203.0.113.9/24 2001:db8::9/64 default"}, want: noChoice},
	{name: "public with Docker", has: []string{public, docker}, want: both("172.17.0.1:7946")},
	{name: "public with Compose", has: []string{public, docker, compose}, want: noChoice},
	{
		name: "public with Docker and an advertised address", has: []string{public, docker},
		advertise: "203.0.113.9", want: both("203.0.113.9:7946"),
	},

	// VPNs
	{name: "laptop with a split tunnel", has: []string{wifi, wireGuard, tailscale}, want: both("192.168.1.20:7946")},
	{
		name: "laptop with a full tunnel", has: []string{"wlan0 192.168.1.20/24", wireGuard + " default"},
		want: both("10.8.0.2:7946"),
	},
	{
		name: "laptop with a proxy's tunnel", has: []string{"wlan0 192.168.1.20/24", "utun0 198.18.0.1/30 default"},
		want: both("192.168.1.20:7946"),
	},
	{name: "public with WireGuard", has: []string{public, wireGuard}, want: both("10.8.0.2:7946")},
	{name: "public with WireGuard and Docker", has: []string{public, wireGuard, docker}, want: both("10.8.0.2:7946")},
	{name: "public with Tailscale and Docker", has: []string{public, tailscale, docker}, want: both("100.100.1.2:7946")},
	{name: "rented with Tailscale and Docker", has: []string{public, private, tailscale, docker}, want: noChoice},

	// Several bridges
	{
		name: "rented with Compose and Swarm",
		has:  []string{public, private, docker, compose, "docker_gwbridge 172.19.0.1/16"},
		want: both("10.0.0.5:7946"),
	},
	{
		name: "rented with other engines",
		has: []string{
			public, private, libvirt, "podman0 10.88.0.1/16", "cni-podman1 10.89.0.1/24", "nerdctl0 10.4.0.1/24",
			"lxcbr0 10.0.3.1/24", "lxdbr0 10.5.0.1/24", "incusbr0 10.6.0.1/24",
		},
		want: both("10.0.0.5:7946"),
	},
	{
		name: "private network on a bridge", has: []string{public, "br-lan 10.0.0.5/24", docker},
		want: both("10.0.0.5:7946"),
	},
	{name: "rented with an unknown bridge", has: []string{public, private, "br0 172.30.0.1/16"}, want: noChoice},
	{
		name: "default route on an engine's bridge", has: []string{private, "lxdbr0 10.5.0.1/24 default"},
		want: both("10.5.0.1:7946"),
	},

	// Only IPv6
	{name: "private IPv6", has: []string{"eth0 fd00::5/64 default"}, want: both("[fd00::5]:7946")},
	{name: "public IPv6", has: []string{publicIPv6}, want: both("[2001:db8::9]:7946")},
	{
		name: "two public IPv6 networks", has: []string{"eth1 2001:db8:1::9/64", publicIPv6},
		want: both("[2001:db8::9]:7946"),
	},
	{name: "public and private IPv6", has: []string{publicIPv6, "eth1 fd00::5/64"}, want: both("[fd00::5]:7946")},
	{
		name: "IPv6 with Docker on IPv6", has: []string{publicIPv6, "eth1 fd00::5/64", "docker0 fd01::1/64"},
		want: both("[fd00::5]:7946"),
	},
	{name: "IPv6 with Docker", has: []string{publicIPv6, "eth1 fd00::5/64", docker}, want: both("172.17.0.1:7946")},
	{
		name: "IPv6 with Compose", has: []string{publicIPv6, "eth1 fd00::5/64", docker, compose},
		want: both("[fd00::5]:7946"),
	},
	{name: "public IPv6 with Compose", has: []string{publicIPv6, docker, compose}, want: both("[2001:db8::9]:7946")},

	// Seeds show the way.
	{
		name: "seed in one of two private networks", has: []string{public, private, "eth2 10.1.0.5/24", docker},
		seed: "10.1.0.6", want: both("10.1.0.5:7946"),
	},
	{
		name: "seed in a container", has: []string{public, private, docker},
		seed: "172.17.0.2", want: both("172.17.0.1:7946"),
	},
	{name: "public seed", has: []string{public, docker}, seed: "203.0.113.10", want: both("203.0.113.9:7946")},

	// Another process has port 7946, as in a restart that overlaps.
	{
		name: "port taken", has: []string{public, private}, isPortTaken: true,
		want: outcomes{database: "10.0.0.5:random", memory: fails},
	},
	{name: "port taken and no choice", has: []string{public}, isPortTaken: true, want: noChoice},
	{
		name: "port taken and advertised", has: []string{public}, isPortTaken: true, advertise: "203.0.113.9:7946",
		want: outcomes{database: "203.0.113.9:random", memory: fails},
	},
	{
		name: "port taken and forwarded", has: []string{public}, isPortTaken: true, advertise: "203.0.113.1:7000",
		want: both(fails),
	},
	{name: "port taken and bound", has: []string{private}, isPortTaken: true, bind: "10.0.0.5", want: both(fails)},
	{
		name: "port taken and any port bound", has: []string{public, private}, isPortTaken: true, bind: "10.0.0.5:0",
		want: both("10.0.0.5:random only"),
	},

	// The interfaces cannot be listed, as under systemd's RestrictAddressFamilies.
	{name: "no netlink", has: []string{wifi}, forbidsNetlink: true, want: noChoice},
	{
		name: "no netlink and advertised", has: []string{private}, forbidsNetlink: true, advertise: "10.0.0.5",
		want: both("10.0.0.5:7946"),
	},
	{
		name: "no netlink and IPv6 advertised", has: []string{publicIPv6}, forbidsNetlink: true, advertise: "2001:db8::9",
		want: both("[2001:db8::9]:7946"),
	},
	{
		name: "no netlink and a port bound", has: []string{private}, forbidsNetlink: true,
		bind: ":7000", advertise: "10.0.0.5", want: both("10.0.0.5:7000"),
	},
	{
		name: "no netlink and an address bound", has: []string{private}, forbidsNetlink: true, bind: "10.0.0.5",
		want: both("10.0.0.5:7946 only"),
	},
}

// outcomes holds what a guard does with a database, and what it does with its list in memory.
type outcomes struct{ database, memory string }

func both(outcome string) outcomes { return outcomes{database: outcome, memory: outcome} }

// noChoice is the result on a machine whose address Rescind cannot tell. Only a database makes up for lost gossip.
var noChoice = outcomes{database: loopback, memory: fails}

func TestChoiceOfTheGossipAddress(t *testing.T) {
	for _, m := range machines {
		t.Run(m.name, func(t *testing.T) {
			if !isInNamespace() {
				t.Parallel()
				repeatInNamespace(t)
				return
			}

			m.setUp(t)
			got := outcomes{database: m.openWithDatabase(t), memory: m.openInMemory(t)}
			if got != m.want {
				t.Errorf("got %+v, want %+v", got, m.want)
			}
		})
	}
}
