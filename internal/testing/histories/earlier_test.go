package histories_test

// This file writes the lists of earlier releases of Rescind. Package e2e/bans runs the last release itself.

import (
	"encoding/json"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/protocol/keys"
	"rescind/internal/tokens/filing"
)

// serveEarlierRelease lets the API serve as Rescind 0.14 or 0.15 would. Both record a row, and 0.15 also a statement.
func (h *history) serveEarlierRelease(number string) {
	r := h.present
	h.note("Rescind %s serves; %s", number, r)
	db := h.database.Connect(h).DB
	node, err := cluster.Open(h.Context(), cluster.Config{
		Cluster:          "rescind",
		Name:             "earlier",
		Key:              clusterKey,
		SQL:              db,
		MaxLifetime:      r.lifetime,
		RememberLifetime: true,
		MaxRevocations:   10_000,
		Logger:           quiet,
	})
	h.must(err)
	defer node.Close()

	g, err := guard.New(h.Context(), struct{ guard.Node }{node}, configOf(r)) // A guard states nothing at such a node.
	h.must(err)
	defer g.Close()

	row := map[string]any{
		"allow_no_iss":        true,
		"allow_any_iss":       r.isUnnamed(),
		"subject_claim":       r.userClaim,
		"session_claim":       r.sessionClaim,
		"refresh_window_ns":   r.window,
		"access_lifetime_ns":  r.lifetime - r.window,
		"refresh_lifetime_ns": r.lifetime - r.window,
		"has_secret":          true,
	}
	if number == "0.15" {
		row["stating"] = true
		h.must(node.State(h.Context(), statementOf015(node, r)))
	}
	text, err := json.Marshal(row)
	h.must(err)
	fingerprints := keys.FingerprintsOf([][]byte{secretOf(r.secrets[0])}, clusterKey, "rescind")
	const insert = "INSERT INTO rescind_settings (cluster, issuer, lifetime_ms, fingerprints, claims) " +
		"VALUES ($1, $2, $3, $4, $5)"
	_, err = db.Exec(insert, "rescind", r.issuer(), r.lifetime.Milliseconds(), int64(fingerprints), string(text))
	h.must(err)

	time.Sleep(time.Second)
	h.past = append(h.past, r)
	h.oracle.admit(h.logIn(r, shortLife))
	for range 2 {
		h.endSomebody(&replica{Guard: g, kind: api, release: r}, true)
	}
}

// statementOf015 returns the facts that release 0.15 stores for a first release, which has no aliases.
func statementOf015(node *cluster.Node, r release) (facts []filing.Fact) {
	hash := func(text string) uint32 {
		return node.Digest(rescind.Key{Scope: rescind.ScopeIss, Issuer: text}).Issuer()
	}
	name := hash(r.issuer())
	if r.window > 0 {
		facts = append(facts, filing.Fact{Name: name, Field: -3, Value: 1})
	}
	for field, claim := range []string{0: r.userClaim, 2: r.sessionClaim} {
		if claim != "" {
			facts = append(facts, filing.Fact{Name: name, Field: field, Value: hash("claim " + claim)})
		}
	}
	for _, slot := range []uint32{name, 1, 0} { // These are the name, the tokens without iss, and the whole list.
		facts = append(facts, filing.Fact{Name: slot, Field: -1, Value: name})
	}
	return facts
}
