package follow

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"rescind/internal/protocol/progress"
)

// No single number identifies a cluster for as long as it exists. An open cluster has no ID in its first seconds, and
// takes another ID when it merges or gets a member list. A cluster on a shared log gets a new ID whenever all its
// members restart. So a parent states several random identifiers, and two nodes belong to the same cluster if they have
// one in common. No legitimate change replaces all identifiers at once.

// maxTraits bounds Cluster.Traits. A child remembers that many traits, the latest first.
const maxTraits = 32

// ErrOtherCluster means that a node belongs to another cluster with the same name and key.
var ErrOtherCluster = errors.New("another cluster with the same name and key")

// Cluster describes a parent's cluster. The parent sends it before its Welcome, and again after each change.
// A relay passes on what the members state, never its own settings. A zero field states nothing.
type Cluster struct {
	ID    string // the identity that the members show to operators
	Named bool   // the members are named, so ID never changes

	// Traits are random numbers that only this cluster has: a hash of its ID, the ID of its shared log, and the
	// origin of the member that sends them.
	Traits []uint64

	// Origins lists the origins of all streams that the parent knows. They identify the cluster as Traits do. The
	// Feed fills them in.
	Origins []uint64

	MaxLifetime    time.Duration // the members' maximum token lifetime
	MaxRevocations uint64        // the maximum number of revocations that the members hold
	Reachable      uint64        // how many members the describing member can reach, itself included
}

func (c *Cluster) equal(d *Cluster) bool {
	sameIdentity := c.ID == d.ID && c.Named == d.Named && slices.Equal(c.Traits, d.Traits)
	sameLimits := c.MaxLifetime == d.MaxLifetime && c.MaxRevocations == d.MaxRevocations
	return sameIdentity && sameLimits && c.Reachable == d.Reachable
}

// updated returns the later description d, and adds the traits of c that d lacks, up to maxTraits in total.
func (c *Cluster) updated(d *Cluster) Cluster {
	next := *d
	next.Traits, next.Origins = slices.Clone(d.Traits), nil
	for _, trait := range c.Traits {
		if len(next.Traits) < maxTraits && !slices.Contains(next.Traits, trait) {
			next.Traits = append(next.Traits, trait)
		}
	}
	return next
}

// foreign reports whether other is proven to be a different cluster from c. held lists the known streams of c. If
// either side has no identifier, nothing is proven.
func (c *Cluster) foreign(held Vector, other *Cluster) bool {
	if c.Named && other.Named {
		return c.ID != other.ID
	}
	theirs := slices.Concat(other.Traits, other.Origins)
	if len(theirs) == 0 || len(c.Traits)+len(held) == 0 {
		return false
	}
	return !slices.ContainsFunc(theirs, func(id uint64) bool {
		_, known := held.find(progress.Origin(id))
		return known || slices.Contains(c.Traits, id)
	})
}

// origins returns the origins of v, at most as many as a frame may hold.
func (v Vector) origins() []uint64 {
	origins := make([]uint64, min(len(v), maxHeld))
	for i := range origins {
		origins[i] = uint64(v[i].Origin)
	}
	return origins
}

// Describe sets what the feed states about its cluster. Call it before the first Publish, and whenever the
// description may have changed. The caller must not change c.Traits afterwards.
func (f *Feed) Describe(c Cluster) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.cluster.equal(&c) {
		f.cluster = c
		f.described++
		f.wakeLocked()
	}
}

// clusterLocked returns the feed's description of its cluster, with Origins filled in.
func (f *Feed) clusterLocked() *Cluster {
	c := f.cluster
	c.Origins = f.held.origins()
	return &c
}

// checkIdentity returns an error, and reports it in Ready, if the parent with that name is of another cluster.
func (c *Child) checkIdentity(parent string, theirs *Cluster) error {
	if !c.cluster.foreign(c.vector, theirs) {
		return nil
	}
	err := fmt.Errorf("%s belongs to %w", parent, ErrOtherCluster)
	if theirs.ID != "" && c.cluster.ID != "" {
		err = fmt.Errorf("%w (its identity is %s, and this follower's is %s)", err, theirs.ID, c.cluster.ID)
	}
	c.ready.Refused = err
	return err
}

// describe adopts the cluster description d from a parent whose identity has been checked.
func (c *Child) describe(d *Cluster) {
	c.cluster, c.ready.Described = c.cluster.updated(d), true
}

// Cluster returns what the parents have stated about the cluster. The caller must not change the result.
func (c *Child) Cluster() Cluster { return c.cluster }

// MayWrite reports whether the child has a parent of its own cluster, to which the caller may send a Write or a Use.
func (c *Child) MayWrite() bool { return c.state >= Loading }
