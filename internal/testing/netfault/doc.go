// Package netfault injects network faults for tests and benchmarks.
//
// A [Link] is a TCP proxy that delays data by a fixed time and can be cut. It needs no privileges. It delays bytes, not
// packets: a connection takes one delay to open instead of two, nothing is reordered, and data flows as soon as an
// outage ends, where TCP would wait for its next retransmission.
//
// A [Distance] puts many processes one round trip apart, by a Link for each listening address, and by the same delay
// for datagrams. It needs no privileges either.
//
// A [Network] is a set of hosts on one machine: network namespaces on a bridge. Their links can be cut in one
// direction, slowed, or made to lose packets. It needs root on Linux, iproute2 and iptables.
package netfault
