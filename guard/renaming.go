package guard

// A guard does not start with settings that would revive a stored logout or ban. Package token compares them with the
// list. This file gives it the facts that only a guard has.

import (
	"errors"
	"fmt"

	"rescind/internal/tokens/issuernames"
	"rescind/token"
)

// requireNames makes the guard accept no token before its settings have been compared with the list.
func (g *Guard) requireNames(cfg Config, ownsMember bool) {
	rules := issuernames.Rules{RowsIdentify: g.recorded != nil && len(cfg.Secret)+len(cfg.Issuer.HS256Secret) > 0}
	if g.keyless {
		rules.KeyName = "the application's parser"
	}
	if ownsMember {
		rules.Recall = g.recall
	}
	g.verifier.NameKeeper().RequireNames(rules)
}

// recall implements issuernames.Rules.Recall. If the table cannot be read, only the list has evidence.
func (g *Guard) recall() issuernames.Past {
	if g.recorded == nil { // Without a database, no script stores copies under the default name.
		return issuernames.Past{Likely: []string{DefaultIssuer}}
	}

	const mayUseLastRead = true
	table, _ := g.recorded.Read(mayUseLastRead)
	return table.PastOf(*g.issuer.Get())
}

// checkNames returns an error if the guard's settings would revive a record. If the node is not ready, the comparison
// takes place before the first token is accepted.
func (g *Guard) checkNames() error {
	err := g.verifier.NameKeeper().CheckNames()
	if err == nil || errors.Is(err, token.ErrNotReady) {
		return nil
	}
	return fmt.Errorf("guard: %w", errorInFields{error: err})
}
