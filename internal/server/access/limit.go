package access

import (
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"rescind/internal/base/problem"
)

// maxCallers bounds the memory of a limit. Beyond it, an arbitrary caller is forgotten, and may then continue slightly
// earlier.
const maxCallers = 10_000

const (
	// nearWindow is the period over which a caller's requests are compared with its rate. A caller that uses nearShare
	// of its allowance is near the limit, which gives a warning before any request is refused.
	nearWindow = 10 * time.Second
	nearShare  = 0.8
)

// limit bounds how often each caller may do something. A nil limit allows everything.
type limit struct {
	perSecond rate.Limit
	burst     int
	stats     *LimitStats

	mu      sync.Mutex // guards callers
	callers map[string]*caller
}

// caller is the state of one caller, including its number of recent requests.
type caller struct {
	bucket *rate.Limiter
	since  time.Time
	made   int
}

// LimitStats counts the decisions of a rate limit. It outlives the limit, so changing the rate resets no counter.
type LimitStats struct {
	Refused atomic.Uint64
	Near    atomic.Uint64 // requests that were allowed while their caller was close to the limit
}

// newLimit returns a limit that lets a caller burst two seconds' worth of requests. A perSecond of 0 means no limit.
func newLimit(perSecond float64, stats *LimitStats) *limit {
	if perSecond <= 0 {
		return nil
	}
	return &limit{
		perSecond: rate.Limit(perSecond), burst: max(1, int(2*perSecond)), stats: stats, callers: map[string]*caller{},
	}
}

// changedTo returns a limit with the given rate. If l already has that rate, the result is l, with its state.
func (l *limit) changedTo(perSecond float64, stats *LimitStats) *limit {
	if l != nil && l.perSecond == rate.Limit(perSecond) {
		return l
	}
	return newLimit(perSecond, stats)
}

// allow reports whether caller may make one more request.
func (l *limit) allow(name string) bool {
	if l == nil {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	c, now := l.callers[name], time.Now()
	if c == nil {
		for other := range l.callers {
			if len(l.callers) < maxCallers {
				break
			}
			delete(l.callers, other)
		}
		c = &caller{bucket: rate.NewLimiter(l.perSecond, l.burst), since: now}
		l.callers[name] = c
	}
	if !c.bucket.AllowN(now, 1) {
		l.stats.Refused.Add(1)
		return false
	}
	if now.Sub(c.since) >= nearWindow {
		c.since, c.made = now, 0
	}
	if c.made++; float64(c.made) > nearShare*float64(l.perSecond)*nearWindow.Seconds() {
		l.stats.Near.Add(1)
	}
	return true
}

// TooMany writes the 429 response for a caller that exceeds a rate limit.
func TooMany(w http.ResponseWriter) { problem.TooMany.Write(w, problem.TooMany.Detail) }

// Anonymous charges a request that presents only a token to Config.AnonymousRate. It returns an error if the
// client's network has exceeded that rate.
func (ru *Rules) Anonymous(r *http.Request) error {
	client := ru.Remote(r)
	addr, err := netip.ParseAddr(client)
	shared := err != nil || addr.IsLoopback() || addr.IsPrivate() || addr.IsLinkLocalUnicast() || ru.trusts(addr)
	if shared || ru.anonymousLimit.allow(Network(client)) {
		return nil
	}
	return &problem.Error{Kind: problem.TooMany, Detail: problem.TooMany.Detail}
}

// Limited returns a handler that applies Config.ClientRate to next. Use it for requests that cost a disk write on
// every node.
func (ru *Rules) Limited(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !ru.clientLimit.allow(Network(ru.Remote(r))) {
			TooMany(w)
			return
		}
		next(w, r)
	}
}
