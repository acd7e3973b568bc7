package server

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"runtime/debug"

	"rescind/internal/base/defaults"
	"rescind/internal/network/admission"
	"rescind/internal/wiring/config"
	"rescind/internal/wiring/startup"
)

const (
	// memoryReserve is what a node needs besides its revocations, in bytes. It covers about 50 MB at rest, the store's
	// buffers, the default cache of tokens, requests, and at most 32 MiB of gossip's repair logs.
	memoryReserve = 128 << 20

	// recordBytes is the memory for one revocation of a token or a session. See docs/performance/checks.md.
	recordBytes = 28

	// signatureBytes is the memory for one entry of the verifier's signature cache.
	signatureBytes = 20

	// signatureShare limits the signature cache to a sixteenth of the memory above the reserve. That memory comes out
	// of the garbage collector's headroom.
	signatureShare = 16
)

// memoryBudget divides the process's memory limit between clients and revocations.
type memoryBudget struct {
	limit    int64 // bytes for the whole process; 0 means no limit
	clients  int64 // bytes for unauthenticated clients; 0 means unknown
	setBytes int   // bytes for the revocations' tables and filter; 0 means no bound
	records  int   // the most revocations that the node stores
}

func (m memoryBudget) capacity() startup.Capacity {
	return startup.Capacity{Records: m.records, Bytes: m.setBytes}
}

// budgetOf divides the memory limit, which comes from memory.limit, GOMEMLIMIT or the control group, in that order.
// After the reserve, unauthenticated clients get the share that package admission sets. The revocations get two thirds
// of the rest, because a growing table exists twice and the garbage collector needs headroom.
//
// A cache of tokens above the default size adds to the reserve, and may take at most half of what the reserve leaves.
//
// A small limit of the control group does not keep the node from starting: the revocations get at least an eighth of
// it.
func budgetOf(c *config.Config) (memoryBudget, error) {
	m := memoryBudget{limit: c.Memory.Limit, records: c.Revocations.Max}
	from := "memory.limit"
	if m.limit == 0 && goMemoryLimit != math.MaxInt64 {
		m.limit, from = goMemoryLimit, "GOMEMLIMIT"
	}
	if m.limit == 0 {
		return m, nil
	}
	if c.Memory.FromCgroup {
		from = "the control group's memory limit"
	}

	spare := max(m.limit-memoryReserve, 0)
	extraCache := int64(defaults.CacheBytesFor(c.Tokens.CacheSize) - defaults.CacheBytes)
	if extraCache > spare/2 {
		return m, fmt.Errorf("tokens.cache-size is %d, but %s is too small for that: lower tokens.cache-size, or raise "+
			"the limit to %d MiB", c.Tokens.CacheSize, from, (memoryReserve+2*extraCache)>>20+1)
	}
	spare -= extraCache

	m.clients = admission.MemoryFor(spare)
	m.setBytes = int(max(spare-m.clients, 0) / 3 * 2)
	if c.Memory.FromCgroup {
		m.setBytes = max(m.setBytes, int(m.limit/8))
	}
	fit := m.setBytes / recordBytes
	switch {
	case fit < 1000:
		return m, fmt.Errorf("%s is %d MiB, but a node needs %d MiB before it stores any revocation; raise the limit",
			from, m.limit>>20, (memoryReserve+m.clients)>>20)
	case !c.Given("revocations.max"):
		m.records = min(fit, math.MaxInt32)
	case m.records > fit:
		return m, fmt.Errorf("revocations.max is %d, but %s is only enough for %d: lower revocations.max, or raise the "+
			"limit to %d MiB",
			m.records, from, fit, (limitFor(m.records)+extraCache)>>20+1)
	}
	if signatures, most := signatureCacheSize(c), signaturesThatFit(c); signatures > most {
		return m, fmt.Errorf("tokens.signature-cache is %d, but %s is only enough for %d: lower "+
			"tokens.signature-cache, or raise the limit to %d MiB",
			signatures, from, most, (memoryReserve+int64(signatures)*signatureBytes*signatureShare)>>20+1)
	}
	return m, nil
}

// signatureCacheSize returns tokens.signature-cache. Under a memory limit, the default shrinks to what fits. budgetOf
// rejects an explicit value that does not fit.
func signatureCacheSize(c *config.Config) int {
	if c.Given("tokens.signature-cache") {
		return c.Tokens.SignatureCache
	}
	return min(c.Tokens.SignatureCache, signaturesThatFit(c))
}

// signaturesThatFit returns the largest signature cache that the memory limit allows.
func signaturesThatFit(c *config.Config) int {
	spare := max(cmp.Or(c.Memory.Limit, goMemoryLimit)-memoryReserve, 0)
	return int(min(spare/signatureShare/signatureBytes, math.MaxInt32))
}

// limitFor returns the memory limit, in bytes, that is enough for this many revocations.
func limitFor(records int) int64 {
	sets := int64(records) * recordBytes * 3 / 2
	least := memoryReserve + sets
	return least + max(admission.MemoryFor(least), admission.MemoryFor((least-memoryReserve)*4/3))
}

// log reports the limit if it came from the control group, because the operator did not choose it.
func (m memoryBudget) log(c *config.Config, log *slog.Logger) {
	if !c.Memory.FromCgroup {
		return
	}
	log.Info("memory.limit is not set; using the memory limit of this process's control group",
		"limit_mib", m.limit>>20, "revocations_max", m.records)
	if least := int64(memoryReserve) + m.clients; m.limit < least {
		log.Warn("the control group's memory limit is below what a node needs without any revocations; the node may be "+
			"killed",
			"limit_mib", m.limit>>20, "besides_mib", least>>20)
	}
}

// goMemoryLimit is the value of GOMEMLIMIT at startup, or math.MaxInt64.
var goMemoryLimit = debug.SetMemoryLimit(-1)

// applyToRuntime makes the limit the garbage collector's soft memory limit.
func (m memoryBudget) applyToRuntime() {
	debug.SetMemoryLimit(cmp.Or(m.limit, math.MaxInt64))
}

// FitToMemory replaces the defaults in c that depend on the memory limit with the values that a node would use.
func FitToMemory(c *config.Config) error {
	budget, err := budgetOf(c)
	if err != nil {
		return err
	}
	c.Revocations.Max, c.Tokens.SignatureCache = budget.records, signatureCacheSize(c)
	return nil
}
