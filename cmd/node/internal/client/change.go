package client

import (
	"context"
	"errors"
	"net/http"

	"github.com/spf13/pflag"

	"rescind"
)

// change is one revocation, suspension or reinstatement, as the HTTP API takes it. The lookup of a user travels as a
// change too, but has no receipt.
type change struct {
	path string // The path includes the query.
	body map[string]any
	done string // This word heads the receipt, such as "revoked".
}

// issuer returns the issuer that the change names, or "".
func (c change) issuer() string {
	if iss, isNamed := c.body["iss"].(string); isNamed {
		return iss
	}
	scopeName, _ := c.body["scope"].(string)
	if scope, err := rescind.ParseScope(scopeName); err != nil || scope != rescind.ScopeIss {
		return ""
	}
	id, _ := c.body["id"].(string)
	return id
}

// endsAllTokens reports whether the change revokes all tokens that an issuer has issued so far.
func (c change) endsAllTokens() bool {
	scopeName, _ := c.body["scope"].(string)
	scope, err := rescind.ParseScope(scopeName)
	return err == nil && scope == rescind.ScopeIss && c.body["issued_before"] == nil
}

// destinationFlags say where a change goes: to a node, or to a database.
type destinationFlags struct {
	database databaseFlags
	node     clientFlags
}

// addDestinationFlags adds those flags to fs.
func addDestinationFlags(fs *pflag.FlagSet) destinationFlags {
	return destinationFlags{database: addDatabaseFlags(fs), node: addClientFlags(fs, adminAddr)}
}

// apply makes the change, and prints its receipt.
func (f destinationFlags) apply(ctx context.Context, e Env, c change) error {
	answer, err := f.post(ctx, e, c)
	if err != nil {
		return err
	}
	return c.report(e, answer, *f.node.json)
}

func (f destinationFlags) post(ctx context.Context, e Env, c change) (response, error) {
	if f.database.given() != "" {
		if reason, _ := c.body["reason"].(string); f.node.isAdminTokenIn(reason) { // No node is there to refuse it.
			return response{}, errors.New("--reason contains the admin token, which must stay secret; remove the token " +
				"from it")
		}
		return f.database.post(ctx, e, c)
	}
	node, err := f.node.newClient()
	if err != nil {
		return response{}, err
	}
	return node.do(ctx, http.MethodPost, c.path, node.admin, c.body)
}
