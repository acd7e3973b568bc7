package sqllog

import (
	"context"
	"fmt"
	"strings"
)

// Supabase and other servers built on PostgREST give each new table to the roles in which they run requests from the
// web. Those roles must not reach our tables. Every other role must be able to use the rights that it was granted.
// Row-level security is the last resort for that, because it makes pg_dump fail for the whole database.

// tableAccess is who may use one table in PostgreSQL.
type tableAccess struct {
	name           string
	hasRowSecurity bool
	hasPolicy      bool

	granted    string // These roles of the web hold a right on the table. They are quoted as identifiers.
	inheriting string // These roles of the web get a right through another role or PUBLIC. They are quoted as strings.
}

// repairs returns the statements that give the table the access that it should have. Tables that a release created with
// row-level security and without a policy lose that security. A policy is somebody's decision, and is left alone.
func (t tableAccess) repairs() (statements []string) {
	if t.hasRowSecurity && t.hasPolicy {
		return nil
	}
	if t.granted != "" {
		statements = append(statements, fmt.Sprintf("REVOKE ALL ON %s FROM %s;", t.name, t.granted))
	}
	switch {
	case t.inheriting != "":
		statements = append(statements,
			fmt.Sprintf("ALTER TABLE %s ENABLE ROW LEVEL SECURITY;", t.name),
			fmt.Sprintf("DROP POLICY IF EXISTS not_from_the_web ON %s;", t.name),
			fmt.Sprintf("CREATE POLICY not_from_the_web ON %s USING (current_user NOT IN (%s));", t.name, t.inheriting))
	case t.hasRowSecurity:
		statements = append(statements, fmt.Sprintf("ALTER TABLE %s DISABLE ROW LEVEL SECURITY;", t.name))
	}
	return statements
}

func (p *pool) repairAccess(ctx context.Context) (remaining string, err error) {
	d, err := p.findDialect(ctx)
	if err != nil || d.access == "" {
		return "", err
	}
	needed, err := p.findRepairs(ctx, d)
	if err != nil || needed == "" {
		return "", err
	}

	// The block is atomic. While it waits for a backup's lock, all reads of the table queue behind it, so it gives up
	// soon. It also fails for a role that does not own the tables. The second look shows what remains in any case.
	block := "DO $repair$ BEGIN SET LOCAL lock_timeout = '100ms'; " + needed + " END $repair$"
	_ = p.use(ctx, new(patience), func(c *call) error { return c.execAll([]string{block}) })
	return p.findRepairs(ctx, d)
}

func (p *pool) findRepairs(ctx context.Context, d *dialect) (string, error) {
	var statements []string
	var t tableAccess
	columns := []any{&t.name, &t.hasRowSecurity, &t.hasPolicy, &t.granted, &t.inheriting}
	err := p.use(ctx, new(patience), func(c *call) error {
		_, err := c.query(d.access, nil, columns, func() error {
			statements = append(statements, t.repairs()...)
			return nil
		})
		return err
	})
	return strings.Join(statements, " "), err
}
