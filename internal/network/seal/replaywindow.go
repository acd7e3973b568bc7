package seal

import (
	"encoding/binary"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"rescind/internal/protocol/fleet"
)

// These limits bound the memory of a Guard, which uses about 8 KiB for each process that is still sending.
const (
	// guardWindow is the size of the replay window, in messages. It covers several seconds at the highest rates. A
	// message is rejected if its counter is at least this far below the highest one from the same process. The
	// replication protocol then repairs the gap like any other loss.
	guardWindow = 1 << 15

	// maxGuarded limits the windows for senders that have sent a timestamp close to our clock.
	maxGuarded = fleet.MaxProcesses

	maxDoubtful  = 64 // maximum number of windows for all other senders, whose messages may be replays
	guardedPaths = 2  // number of transports, each of which may deliver a message once

	// idleWindow is how long a process must have been silent before its bitmaps are freed.
	idleWindow = 10 * time.Second
)

// A Guard rejects a message with one of these errors.
var (
	// ErrDuplicate means that the other transport has already delivered the message, which is normal.
	ErrDuplicate = errors.New("this message already arrived over another transport")

	// ErrReplayed means that the same transport has already delivered the message, or that the message is older
	// than the replay window.
	ErrReplayed = errors.New("this message is a duplicate, or too old to check")
)

// Guard admits each encrypted message at most once. For each sending process, it keeps a sliding window of the
// message counters that each transport has delivered. The windows are bounded in number and are not persisted.
//
// A Guard cannot tell whether the first message that it sees from a process is a replay. It admits that message, and
// the caller must judge it by its timestamp. A message with a lower counter than that first one is admitted only if its
// timestamp is current. Processes that have never sent a current timestamp have their windows in a separate table, so
// replaying old messages cannot evict the window of a live sender.
//
// The zero value is ready for use. A Guard is safe for concurrent use.
type Guard struct {
	mu       sync.RWMutex // mu guards the maps and the fields of the latest sweep.
	trusted  map[[saltSize]byte]*process
	doubtful map[[saltSize]byte]*process
	uses     atomic.Uint64

	sweptAt   time.Time // when freeIdleLocked last ran
	sweptUses uint64    // the value of uses at that time
}

// process is the replay window of one sending process. The field top is the highest message counter so far. For each
// counter in (top-guardWindow, top], the bitmaps in process.seen record which transports have delivered it.
type process struct {
	used atomic.Uint64 // the value of Guard.uses at the latest recorded message; the lowest is evicted first

	mu         sync.Mutex // mu guards the fields below.
	first, top uint64
	seen       *bitmaps // nil while the process is idle; every counter up to top then counts as delivered
}

type bitmaps [guardedPaths][guardWindow / 64]uint64

// Seen returns an error if the encrypted message is a duplicate or a replay, so that the caller can drop it without
// decrypting it. The parameter path is the index of the transport, 0 or 1. Seen records nothing, because the message is
// not authenticated yet.
func (g *Guard) Seen(path int, sealed []byte) error {
	if len(sealed) < headerSize || path < 0 || path >= guardedPaths {
		return nil
	}
	p := g.find([saltSize]byte(sealed[2:counterAt]))
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.check(path, binary.BigEndian.Uint64(sealed[counterAt:]))
}

// Admit records a message that has been decrypted successfully, or returns why it must be dropped. The parameter path
// is the index of the transport, 0 or 1. The parameter fresh says whether the message's timestamp is current.
func (g *Guard) Admit(path int, sealed []byte, fresh bool) error {
	if path < 0 || path >= guardedPaths {
		return nil
	}
	salt := [saltSize]byte(sealed[2:counterAt])
	counter := binary.BigEndian.Uint64(sealed[counterAt:])
	p := g.remember(salt, counter, fresh)
	p.mu.Lock()
	defer p.mu.Unlock()
	if counter < p.first && !fresh {
		return ErrReplayed // The window cannot tell whether a message from before its creation is a replay.
	}
	err := p.check(path, counter)
	if err == nil || errors.Is(err, ErrDuplicate) {
		p.mark(path, counter)
		p.used.Store(g.uses.Add(1))
	}
	return err
}

func (g *Guard) find(salt [saltSize]byte) *process {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if p := g.trusted[salt]; p != nil {
		return p
	}
	return g.doubtful[salt]
}

// remember returns the window of a process. It creates the window if necessary, which may evict another.
func (g *Guard) remember(salt [saltSize]byte, counter uint64, fresh bool) *process {
	g.mu.RLock()
	p := g.trusted[salt]
	g.mu.RUnlock()
	if p != nil {
		return p
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.trusted == nil {
		g.trusted, g.doubtful = map[[saltSize]byte]*process{}, map[[saltSize]byte]*process{}
	}
	if p = g.trusted[salt]; p != nil {
		return p
	}
	if p = g.doubtful[salt]; p == nil {
		g.freeIdleLocked(time.Now())
		p = &process{first: counter, top: counter, seen: new(bitmaps)}
		p.used.Store(g.uses.Add(1))
	}
	if !fresh {
		put(g.doubtful, maxDoubtful, salt, p)
		return p
	}
	delete(g.doubtful, salt)
	put(g.trusted, maxGuarded, salt, p)
	return p
}

// freeIdleLocked frees the bitmaps of the processes that have sent nothing since its previous run. Most of those have
// ended, and a node may outlive any number of them.
func (g *Guard) freeIdleLocked(now time.Time) {
	if now.Sub(g.sweptAt) < idleWindow {
		return
	}
	for _, p := range g.trusted {
		p.mu.Lock()
		if p.used.Load() <= g.sweptUses {
			p.seen = nil
		}
		p.mu.Unlock()
	}
	g.sweptAt, g.sweptUses = now, g.uses.Load()
}

// put adds p to a table. If the table is full, put first evicts the least recently used window.
func put(table map[[saltSize]byte]*process, most int, salt [saltSize]byte, p *process) {
	if table[salt] == nil && len(table) >= most {
		var oldest [saltSize]byte
		least := ^uint64(0)
		for s, q := range table {
			if used := q.used.Load(); used < least {
				oldest, least = s, used
			}
		}
		delete(table, oldest)
	}
	table[salt] = p
}

// check returns an error if counter was seen before or is below the window. The caller must hold p.mu.
func (p *process) check(path int, counter uint64) error {
	if counter > p.top {
		return nil
	}
	if p.top-counter >= guardWindow || p.seen == nil {
		return ErrReplayed
	}
	word, bit := counter%guardWindow/64, uint64(1)<<(counter%64)
	switch {
	case p.seen[path][word]&bit != 0:
		return ErrReplayed
	case p.seen[1-path][word]&bit != 0:
		return ErrDuplicate
	}
	return nil
}

// mark records the arrival of counter, and advances the window if necessary. The caller must hold p.mu.
func (p *process) mark(path int, counter uint64) {
	if p.seen == nil {
		p.seen = new(bitmaps)
		for path := range p.seen {
			for word := range p.seen[path] {
				p.seen[path][word] = ^uint64(0)
			}
		}
	}
	if counter > p.top {
		p.clear(p.top+1, counter)
		p.top = counter
	}
	p.seen[path][counter%guardWindow/64] |= 1 << (counter % 64)
}

// clear resets the bits for the counters in the inclusive range [from, to]. The bitmap is circular, so until they are
// reset, these bits describe counters that have left the window.
func (p *process) clear(from, to uint64) {
	if to-from >= guardWindow-1 {
		*p.seen = bitmaps{}
		return
	}
	for c := from; c <= to; {
		n := min(64-c%64, to-c+1) // Clear at most the rest of one word.
		mask := ^uint64(0) >> (64 - n) << (c % 64)
		for path := range p.seen {
			p.seen[path][c%guardWindow/64] &^= mask
		}
		c += n
	}
}
