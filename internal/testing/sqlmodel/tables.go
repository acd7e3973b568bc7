package sqlmodel

import (
	"bytes"
	"encoding/hex"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// These are the limits of sqllog's queries.
const (
	logPage   = 512
	peersPage = 24
)

// Tables is the content of a database. The zero value has no tables. Expiries are in Unix seconds.
type Tables struct {
	Exist   bool
	Cluster Cluster // The zero value means that the row is missing.
	Log     []Row
	Peers   map[int64]Peer
	Claims  map[string]Claim
	Key     string

	// Lead is how far the database's clock is ahead, as the replicas see it when they compare it with their own.
	Lead time.Duration

	settings map[string][]any // The key is the issuer.
}

// Cluster is the row of rescind_clusters.
type Cluster struct {
	Format, ID      int64
	KeyCheck, Clock []byte
}

// Row is a row of rescind_log.
type Row struct {
	Seq, ID int64
	Data    []byte
}

// Peer is a row of rescind_peers.
type Peer struct {
	Data    []byte
	Expires int64
}

// Claim is a row of rescind_claims.
type Claim struct{ Value, Nonce, Expires int64 }

// Clone returns a copy that later statements do not change.
func (t Tables) Clone() Tables {
	t.Log = slices.Clone(t.Log)
	t.Peers = maps.Clone(t.Peers)
	t.Claims = maps.Clone(t.Claims)
	t.settings = maps.Clone(t.settings)
	return t
}

func now() int64 { return time.Now().Unix() }

func (t *Tables) create(arguments) Result {
	if !t.Exist {
		*t = Tables{Exist: true, Peers: map[int64]Peer{}, Claims: map[string]Claim{}, settings: map[string][]any{}}
	}
	return Result{}
}

func (t *Tables) readCluster(arguments) Result {
	c := t.Cluster
	if c.ID == 0 {
		return Result{}
	}
	return oneRow(c.Format, c.ID, c.KeyCheck, c.Clock, now())
}

func (t *Tables) insertCluster(a arguments) Result {
	if t.Cluster.ID != 0 {
		return Result{}
	}
	t.Cluster = Cluster{Format: a.number(2), ID: a.number(3), KeyCheck: a.bytes(4), Clock: a.bytes(5)}
	return Result{Changed: 1}
}

func (t *Tables) hasKeyCheck(check []byte) bool { return bytes.Equal(t.Cluster.KeyCheck, check) }

func (t *Tables) saveClock(a arguments) Result {
	if t.hasKeyCheck(a.bytes(3)) {
		t.Cluster.Clock = a.bytes(2)
	}
	return Result{}
}

func (t *Tables) appendRow(a arguments) Result {
	if !t.hasKeyCheck(a.bytes(4)) {
		return Result{}
	}
	row := Row{Seq: 1, ID: a.number(2), Data: a.bytes(3)}
	if len(t.Log) > 0 {
		row.Seq = t.Log[len(t.Log)-1].Seq + 1
	}
	t.Log = append(t.Log, row)
	return Result{Changed: 1}
}

func (t *Tables) readRows(a arguments) (r Result) {
	for _, row := range t.Log {
		if row.Seq >= a.number(2) && len(r.Rows) < logPage {
			r.Rows = append(r.Rows, []any{row.Seq, row.ID, row.Data})
		}
	}
	return r
}

func (t *Tables) firstRow(arguments) Result {
	if len(t.Log) == 0 {
		return oneRow(int64(0))
	}
	return oneRow(t.Log[0].Seq)
}

func (t *Tables) deleteRows(a arguments) Result {
	isAnchor := func(row Row) bool { return row.Seq == a.number(3) && row.ID == a.number(4) }
	if !slices.ContainsFunc(t.Log, isAnchor) {
		return Result{}
	}
	before := len(t.Log)
	t.Log = slices.DeleteFunc(t.Log, func(row Row) bool { return row.Seq <= a.number(2) })
	return Result{Changed: int64(before - len(t.Log))}
}

func (t *Tables) registerPeer(a arguments) Result {
	if !t.hasKeyCheck(a.bytes(5)) {
		return Result{}
	}
	return t.storePeer(a)
}

func (t *Tables) renewPeer(a arguments) Result {
	if t.Peers[a.number(2)].Expires <= now() {
		return Result{}
	}
	return t.storePeer(a)
}

func (t *Tables) storePeer(a arguments) Result {
	t.Peers[a.number(2)] = Peer{Data: a.bytes(3), Expires: now() + a.number(4)}
	return Result{Changed: 1}
}

func (t *Tables) readAllPeers(arguments) Result {
	return t.readPeers(slices.Collect(maps.Keys(t.Peers)))
}

func (t *Tables) readPeersFrom(a arguments) Result {
	nodes := slices.Collect(maps.Keys(t.Peers))
	r := t.readPeers(slices.DeleteFunc(nodes, func(node int64) bool { return node < a.number(2) }))
	r.Rows = r.Rows[:min(len(r.Rows), peersPage)]
	return r
}

func (t *Tables) readSomePeers(a arguments) Result {
	var nodes []int64
	for _, node := range a[1:] {
		nodes = append(nodes, node.(int64))
	}
	return t.readPeers(nodes)
}

// readPeers returns the unexpired rows of the nodes, in order.
func (t *Tables) readPeers(nodes []int64) (r Result) {
	slices.Sort(nodes)
	clock := time.Now().Add(t.Lead).UnixMilli()
	for _, node := range slices.Compact(nodes) {
		if row := t.Peers[node]; row.Expires > now() {
			r.Rows = append(r.Rows, []any{node, row.Data, clock})
		}
	}
	return r
}

func (t *Tables) deletePeer(a arguments) Result {
	delete(t.Peers, a.number(2))
	return Result{}
}

func (t *Tables) deletePeers(a arguments) Result {
	maps.DeleteFunc(t.Peers, func(_ int64, row Peer) bool { return row.Expires < now() })
	return t.deletePeer(a)
}

// digestsOf returns the keys of the rows that a statement names.
func digestsOf(a arguments) (digests []string) {
	for _, entry := range a.list(2) {
		digest, _ := hex.DecodeString(strings.TrimLeft(entry, `\x`))
		digests = append(digests, string(digest))
	}
	return digests
}

func (t *Tables) insertClaims(a arguments) Result { return t.storeClaims(a, false) }
func (t *Tables) raiseClaims(a arguments) Result  { return t.storeClaims(a, true) }

func (t *Tables) storeClaims(a arguments, mayRaise bool) (r Result) {
	values, expiries := a.list(4), a.list(5)
	for i, digest := range digestsOf(a) {
		value, _ := strconv.ParseInt(values[i], 10, 64)
		expires, _ := strconv.ParseInt(expiries[i], 10, 64)
		if held, exists := t.Claims[digest]; !exists || (mayRaise && held.Value < value) {
			t.Claims[digest] = Claim{Value: value, Nonce: a.number(3), Expires: max(held.Expires, expires)}
			r.Changed++
		}
	}
	return r
}

func (t *Tables) readClaims(a arguments) (r Result) {
	for _, digest := range digestsOf(a) {
		if held, exists := t.Claims[digest]; exists {
			r.Rows = append(r.Rows, []any{[]byte(digest), held.Value, held.Nonce})
		}
	}
	return r
}

func (t *Tables) releaseClaims(a arguments) Result {
	for _, digest := range digestsOf(a) {
		if t.Claims[digest].Nonce == a.number(3) {
			delete(t.Claims, digest)
		}
	}
	return Result{}
}

func (t *Tables) lowerClaims(a arguments) Result {
	for _, digest := range digestsOf(a) {
		if held := t.Claims[digest]; held.Nonce == a.number(3) {
			t.Claims[digest] = Claim{Value: held.Value - 1, Expires: held.Expires}
		}
	}
	return Result{}
}

func (t *Tables) deleteClaims(a arguments) Result {
	maps.DeleteFunc(t.Claims, func(_ string, held Claim) bool { return held.Expires < min(now(), a.number(2)) })
	return Result{}
}

func (t *Tables) readKey(arguments) Result {
	if t.Key == "" {
		return Result{}
	}
	return oneRow(t.Key)
}

func (t *Tables) insertKey(a arguments) Result {
	if t.Key != "" || a.number(3) != 1 {
		return Result{}
	}
	t.Key = a.text(2)
	return Result{Changed: 1}
}

func (t *Tables) replaceKey(a arguments) Result {
	if !t.hasKeyCheck(a.bytes(3)) {
		return Result{}
	}
	t.Key = a.text(2)
	return Result{Changed: 1}
}

func (t *Tables) readSettings(arguments) (r Result) {
	for _, issuer := range slices.Sorted(maps.Keys(t.settings)) {
		r.Rows = append(r.Rows, t.settings[issuer])
	}
	return r
}

func (t *Tables) insertSettings(a arguments) Result {
	if _, exists := t.settings[a.text(2)]; exists {
		return Result{}
	}
	t.settings[a.text(2)] = a[1:]
	return Result{Changed: 1}
}

func (t *Tables) replaceSettings(a arguments) Result {
	const claims = 3
	if held, exists := t.settings[a.text(2)]; !exists || held[claims] != a.text(6) {
		return Result{}
	}
	t.settings[a.text(2)] = a[1:5]
	return Result{Changed: 1}
}
