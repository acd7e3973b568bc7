// Package netpolicy holds the rules that all of Rescind's network code shares.
//
// [IsLoopback] decides which addresses stay on this machine, and so whether a cluster needs a key and a URL needs TLS.
//
// [Download] fetches keys and status lists over HTTPS, or over HTTP from this machine, within limits of time and size.
//
// [IsReset] recognises a broken connection on every system.
//
// [NarrowSegments] keeps TCP segments small enough for every path. A tunnel that blocks ICMP drops larger segments
// silently, and then any message longer than one segment hangs (RFC 2923). The price is more packets on wide paths.
package netpolicy
