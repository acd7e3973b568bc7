package apiclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"rescind/internal/base/userfile"
)

// BalancerConnections is the number of connections over which requests to a load balancer take turns. A balancer of TCP
// connections would send all requests of one connection to the same replica.
const BalancerConnections = 16

// maxConnections limits the connections to one URL. Further requests wait. Without a limit, an API that falls behind
// would get a new connection for each request, and fall behind further.
const maxConnections = 512

// idleTimeout is how long an unused connection is kept. It is below the limits of common servers, because a POST fails
// if the server closes its connection at that moment.
const idleTimeout = 1500 * time.Millisecond

// Replica is one address at which the API answers. That may be a load balancer.
type Replica struct {
	// Name is the replica's URL, with the address in place of a name that has several.
	Name string

	base  string            // A route's path is appended to this URL.
	pools []*http.Transport // Each pool keeps its own connections.
	turn  atomic.Uint64     // turn counts the requests.

	spread *Replica // This field is nil in a replica that Spread has returned.
}

// Spread returns the same address, with requests that take turns over [BalancerConnections] connections.
func (r *Replica) Spread() *Replica { return cmp.Or(r.spread, r) }

// pinned returns the same address, with requests that all use the next pool.
func (r *Replica) pinned() *Replica {
	return &Replica{Name: r.Name, base: r.base, pools: []*http.Transport{r.nextPool()}}
}

func (r *Replica) nextPool() *http.Transport {
	return r.pools[r.turn.Add(1)%uint64(len(r.pools))]
}

// reconnect closes the idle connections of one pool, so that a balancer chooses a replica for that pool again.
func (r *Replica) reconnect() { r.nextPool().CloseIdleConnections() }

func (r *Replica) close() {
	for _, pool := range slices.Concat(r.pools, r.Spread().pools) {
		pool.CloseIdleConnections()
	}
}

// openReplicas returns the replicas that --api names. Their pools are copies of model.
func (d Description) openReplicas(ctx context.Context, model *http.Transport) ([]*Replica, error) {
	var replicas []*Replica
	for _, text := range strings.FieldsFunc(d.URLs, func(c rune) bool { return c == ',' || c == ' ' }) {
		more, err := d.replicasAt(ctx, text, model)
		if err != nil {
			return nil, fmt.Errorf("--api: %w", err)
		}
		replicas = append(replicas, more...)
	}
	if len(replicas) == 0 {
		return nil, errors.New("give --api with a URL, such as http://localhost:8000")
	}

	isNamed := map[string]bool{}
	for _, r := range replicas {
		if isNamed[r.Name] {
			return nil, fmt.Errorf("--api names %s twice; give each replica once", r.Name)
		}
		isNamed[r.Name] = true
	}

	for _, r := range replicas {
		r.spread = &Replica{Name: r.Name, base: r.base}
		for range BalancerConnections {
			pool := r.pools[0].Clone()
			pool.MaxConnsPerHost = maxConnections / BalancerConnections
			r.spread.pools = append(r.spread.pools, pool)
		}
	}
	if len(replicas) == 1 {
		replicas[0] = replicas[0].spread
	}
	return replicas, nil
}

// replicasAt returns the replicas for which one URL stands.
func (d Description) replicasAt(ctx context.Context, text string, model *http.Transport) ([]*Replica, error) {
	text, hasSeveral := strings.CutPrefix(text, "dns+")
	u, err := parseURL(text)
	if err != nil {
		return nil, err
	}
	if strings.ContainsAny(text, "?#") {
		return nil, errors.New("the URL has a query or a fragment; a query belongs to a route, such as --check")
	}

	base := strings.TrimRight(u.String(), "/")
	if !hasSeveral {
		return []*Replica{{Name: base, base: base, pools: []*http.Transport{model.Clone()}}}, nil
	}

	addrs, err := d.addressesOf(ctx, u)
	if err != nil {
		return nil, err
	}
	var replicas []*Replica
	for _, addr := range addrs {
		pool := model.Clone() // Requests keep the name, which the Host header and the certificate need.
		pool.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return d.Dial(ctx, network, addr)
		}
		name := strings.Replace(base, u.Host, addr, 1)
		replicas = append(replicas, &Replica{Name: name, base: base, pools: []*http.Transport{pool}})
	}
	return replicas, nil
}

// addressesOf returns a host:port for each address of the URL's name. It ignores IPv6 if the name has IPv4 addresses,
// because a replica with both would count twice.
func (d Description) addressesOf(ctx context.Context, u *url.URL) (addrs []string, err error) {
	ips, err := d.LookUp(ctx, "ip", u.Hostname())
	if err != nil {
		return nil, fmt.Errorf("%w; do the replicas run?", err)
	}
	isIPv4 := func(ip netip.Addr) bool { return ip.Unmap().Is4() }
	hasIPv4 := slices.ContainsFunc(ips, isIPv4)
	slices.SortFunc(ips, func(a, b netip.Addr) int { return a.Unmap().Compare(b.Unmap()) })

	port := u.Port()
	if port == "" {
		port = map[string]string{"http": "80", "https": "443"}[u.Scheme]
	}
	for _, ip := range ips {
		if isIPv4(ip) == hasIPv4 {
			addrs = append(addrs, net.JoinHostPort(ip.Unmap().String(), port))
		}
	}
	return slices.Compact(addrs), nil
}

// newPool returns a pool that keeps a connection for each request under way, so that few requests pay for a handshake.
func (d Description) newPool() (*http.Transport, error) {
	trust, err := TLSConfig(d.CAFile, d.Insecure)
	if err != nil {
		return nil, err
	}
	return &http.Transport{
		DialContext:            d.Dial,
		TLSClientConfig:        trust,
		MaxConnsPerHost:        maxConnections,
		MaxIdleConnsPerHost:    maxConnections,
		IdleConnTimeout:        idleTimeout,
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxAnswer,
	}, nil
}

// TLSConfig returns a configuration that trusts the certificates of --ca-file besides the system's, or any
// certificate with --insecure. It returns nil if neither flag is given.
func TLSConfig(caFile string, isInsecure bool) (*tls.Config, error) {
	if isInsecure {
		return &tls.Config{InsecureSkipVerify: true}, nil // #nosec G402 -- the user has asked for it
	}
	if caFile == "" {
		return nil, nil
	}
	roots, err := userfile.RootsBesideSystem(caFile)
	if err != nil {
		return nil, fmt.Errorf("read --ca-file: %w", err)
	}
	return &tls.Config{RootCAs: roots}, nil
}
