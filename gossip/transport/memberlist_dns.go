package transport

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"rescind/internal/base/retry"
)

// otherFamilyWithin is how long a lookup that has addresses of one IP family waits for those of the other.
const otherFamilyWithin = 300 * time.Millisecond

// lookUpHost returns the addresses of a name. It succeeds if the A or the AAAA query gives addresses, because some DNS
// servers fail or ignore one of the two.
func lookUpHost(ctx context.Context, r *net.Resolver, host string) ([]netip.Addr, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var found [2][]netip.Addr
	var errs [2]error
	var queries sync.WaitGroup
	finished := [2]chan struct{}{make(chan struct{}), make(chan struct{})}
	for i, network := range []string{"ip4", "ip6"} {
		queries.Go(func() {
			found[i], errs[i] = r.LookupNetIP(ctx, network, host)
			if close(finished[i]); len(found[i]) > 0 {
				retry.PauseUnless(ctx, otherFamilyWithin, finished[1-i])
				cancel()
			}
		})
	}
	queries.Wait()
	switch addrs := slices.Concat(found[:]...); {
	case len(addrs) > 0:
		return addrs, nil
	case isOnlyNotFound(errs[0]):
		return nil, errs[1] // The name is missing only if both queries say so.
	}
	return nil, errs[0]
}

// strictResolver returns a resolver whose lookups fail if any of their queries fails. The default resolver moves on to
// the next search domain after a timeout, and may then report that the name does not exist.
func strictResolver() *net.Resolver {
	return &net.Resolver{PreferGo: net.DefaultResolver.PreferGo, Dial: net.DefaultResolver.Dial, StrictErrors: true}
}

// isOnlyNotFound reports whether err, or each of the errors that it joins, says that a name does not exist.
func isOnlyNotFound(err error) bool {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return !slices.ContainsFunc(joined.Unwrap(), func(err error) bool { return !isOnlyNotFound(err) })
	}
	dnsErr, ok := errors.AsType[*net.DNSError](err)
	return ok && dnsErr.IsNotFound
}
