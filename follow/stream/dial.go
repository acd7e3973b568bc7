package stream

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"rescind/follow"
	"rescind/internal/base/secret"
	"rescind/internal/base/userfile"
	"rescind/internal/network/netpolicy"
)

// dialWait limits one Dial, from the DNS lookup to the end of the TLS handshake.
const dialWait = 5 * time.Second

// dnsPrefix marks a DNS name that stands for one parent per address.
const dnsPrefix = "dns+"

// CheckAddress returns an error unless address has the form host:port or dns+name:port.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(strings.TrimPrefix(address, dnsPrefix))
	number, numberErr := strconv.Atoi(port)
	isOutOfRange := !errors.Is(numberErr, strconv.ErrSyntax) && (number < 1 || number > math.MaxUint16)
	if err == nil && host != "" && port != "" && !isOutOfRange {
		return nil
	}

	shown := strconv.Quote(address)
	if userfile.MayBeSecret(address) {
		shown = "a value that may be a secret"
	}
	return fmt.Errorf("%s is not a parent's address; use host:port or dns+name:port, with a port from 1 to 65535", shown)
}

// Dialer connects to a different parent on each call of Dial. Except for Survey, its methods are not safe for
// concurrent use.
type Dialer struct {
	addresses []string // as configured, before DNS resolution
	settings  secret.Pointer[tls.Config]
	all       []string // the resolved addresses of the current round
	round     []string // the suffix of d.all that this round has not tried yet
	last      string   // the address of the most recently finished attempt
	busy      busyParents
	turn      atomic.Uint64 // counts the addresses that surveys have taken, from a random start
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
	d := &Dialer{addresses: addresses, settings: secret.Hide(settings)}
	d.turn.Store(uint64(rand.Uint32()))
	return d, err
}

// Parents returns the number of parents in the current round of attempts, or the number of configured addresses before
// the first round.
func (d *Dialer) Parents() int { return cmp.Or(len(d.all), len(d.addresses)) }

// Dial connects to a parent. Successive calls try every parent once, in random order, and then resolve the names
// again for the next round. While an attempt hangs, further ones overlap it, so a dead machine delays no connection to
// its successor. The error matches ErrForeign if a node with a different key answered.
func (d *Dialer) Dial(ctx context.Context) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialWait)
	defer cancel()
	a := &attempts{dialer: d, results: make(chan outcome)}
	defer func() {
		cancel()
		a.discardRest()
	}()
	return a.run(ctx)
}

// dialTCP opens a connection. Tests in virtual time replace it with a network in memory.
var dialTCP = (&net.Dialer{Control: netpolicy.NarrowSegments}).DialContext

func (d *Dialer) connect(ctx context.Context, address string) (*Conn, error) {
	tcp, err := dialTCP(ctx, "tcp", address)
	if err != nil {
		return nil, err // err already names the operation and the address
	}
	conn := tls.Client(tcp, d.settings.Get())
	if err := conn.HandshakeContext(ctx); err != nil {
		tcp.Close()
		return nil, handshakeError(address, foreign(err))
	}
	c := newConn(conn, follow.MaxFrame)
	c.address = address
	c.busy = &d.busy
	return c, nil
}

// handshakeError describes a failed handshake. Another protocol's port may answer, close the connection or stay silent.
func handshakeError(address string, err error) error {
	if errors.Is(err, ErrForeign) {
		return fmt.Errorf("handshake with the parent at %s: %w", address, err)
	}
	return fmt.Errorf("no handshake with %s: %w; if this lasts, check that the address is a member's follow.listen, "+
		"and not its port for HTTP or gossip", address, err)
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

// newRound starts a round of attempts at the resolved addresses.
func (d *Dialer) newRound(all []string) {
	all = d.busy.leaveOut(all)
	if all[0] == d.last {
		slices.Reverse(all) // do not start with the parent that the child may just have left
	}
	d.all = all
	d.round = all
}
