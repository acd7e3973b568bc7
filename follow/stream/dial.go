package stream

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	"rescind/follow"
	"rescind/internal/network/netpolicy"
)

// dialWait limits one Dial, from the DNS lookup to the end of the TLS handshake.
const dialWait = 5 * time.Second

// A parent that has not answered within attemptDelay may hang, so Dial tries the next one in parallel (RFC 8305 section
// 5).
const (
	attemptDelay = 250 * time.Millisecond
	maxAttempts  = 3
)

// dnsPrefix marks a DNS name that stands for one parent per address.
const dnsPrefix = "dns+"

// CheckAddress returns an error unless address has the form host:port or dns+name:port.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(strings.TrimPrefix(address, dnsPrefix))
	if err != nil || host == "" || port == "" || port == "0" {
		return fmt.Errorf("%q is not a parent's address; use host:port or dns+name:port", address)
	}
	return nil
}

// Dialer connects to a different parent on each call of Dial. Except for Survey, its methods are not safe for
// concurrent use.
type Dialer struct {
	addresses []string // as configured, before DNS resolution
	settings  *tls.Config
	all       []string // the resolved addresses of the current round
	round     []string // the suffix of d.all that this round has not tried yet
	last      string   // the address of the most recently finished attempt
}

// NewDialer returns a Dialer for the parents at addresses, each of which must pass [CheckAddress].
func NewDialer(addresses []string, k Keys) (*Dialer, error) {
	for _, a := range addresses {
		if err := CheckAddress(a); err != nil {
			return nil, err
		}
	}
	if len(addresses) == 0 {
		return nil, errors.New("no parent is configured; use host:port or dns+name:port")
	}
	settings, err := k.asChild()
	return &Dialer{addresses: addresses, settings: settings}, err
}

// Parents returns the number of parents as of the latest DNS lookup, or the number of configured addresses before
// the first lookup.
func (d *Dialer) Parents() int { return cmp.Or(len(d.all), len(d.addresses)) }

// Dial connects to a parent. Successive calls try every parent once, in random order, and then resolve the names
// again for the next round. The error matches ErrForeign if a node with a different key answered.
func (d *Dialer) Dial(ctx context.Context) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialWait)
	defer cancel()
	if len(d.round) == 0 {
		if err := d.newRound(ctx); err != nil {
			return nil, err
		}
	}
	// Parallel attempts may fall back on addresses that this round has already tried.
	idle := slices.Concat(d.round, d.all[:len(d.all)-len(d.round)])
	type attempt struct {
		address string
		conn    *Conn
		err     error
	}
	done, open := make(chan attempt), 0
	defer func() { // cancel the slower attempts and close their connections
		cancel()
		for range open {
			if late := <-done; late.conn != nil {
				late.conn.Close()
			}
		}
	}()
	var failed error
	pace := time.NewTicker(attemptDelay)
	defer pace.Stop()
	for due := true; ; {
		if due && len(idle) > 0 && open < maxAttempts {
			address := idle[0]
			idle, d.round = idle[1:], d.round[min(1, len(d.round)):]
			open++
			go func() {
				conn, err := d.connect(ctx, address)
				done <- attempt{address, conn, err}
			}()
		}
		select {
		case a := <-done:
			open, due, d.last = open-1, false, a.address
			if a.err == nil {
				return a.conn, nil
			}
			if !errors.Is(failed, ErrForeign) {
				failed = a.err
			}
			if open == 0 {
				return nil, failed
			}
			if !errors.Is(a.err, ErrForeign) {
				idle = append(idle, a.address) // the parent may still be starting, so try it again
			}
		case <-pace.C:
			due = true
		}
	}
}

func (d *Dialer) connect(ctx context.Context, address string) (*Conn, error) {
	tcp, err := (&net.Dialer{Control: netpolicy.NarrowSegments}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err // err already names the operation and the address
	}
	conn := tls.Client(tcp, d.settings)
	if err := conn.HandshakeContext(ctx); err != nil {
		tcp.Close()
		return nil, fmt.Errorf("handshake with the parent at %s: %w", address, foreign(err))
	}
	c := newConn(conn, follow.MaxFrame)
	c.address = address
	return c, nil
}

// resolve returns the addresses of all parents in random order. It fails only if it finds none.
func (d *Dialer) resolve(ctx context.Context) ([]string, error) {
	var all []string
	var failed error
	for _, a := range d.addresses {
		name, many := strings.CutPrefix(a, dnsPrefix)
		if !many {
			all = append(all, a)
			continue
		}
		host, port, _ := net.SplitHostPort(name) // NewDialer has validated the address
		found, err := net.DefaultResolver.LookupHost(ctx, host)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("resolve the parents' addresses: %w", err))
		}
		for _, ip := range found {
			all = append(all, net.JoinHostPort(ip, port))
		}
	}
	if len(all) == 0 {
		return nil, failed
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all, nil
}

// newRound resolves the parents' addresses again and starts a new round of attempts.
func (d *Dialer) newRound(ctx context.Context) error {
	all, err := d.resolve(ctx)
	if err != nil {
		return err
	}
	if all[0] == d.last {
		slices.Reverse(all) // do not start with the parent that the child may just have left
	}
	d.all, d.round = all, all
	return nil
}
