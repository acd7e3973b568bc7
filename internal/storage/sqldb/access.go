package sqldb

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Supabase and other servers built on PostgREST give each new table to the roles in which they run requests from the
// web. Those roles must not reach our tables. Every other role must be able to use the rights that it was granted.
// We hide a table with row-level security only as a last resort, because that makes pg_dump fail for the whole
// database.

// webRoles finds the usual roles of the web by name. It finds the others as those into which PostgREST's own
// role can switch, except for trusted ones such as Supabase's service_role.
const webRoles = `SELECT oid FROM pg_roles WHERE rolname <> current_user AND NOT (rolsuper OR rolbypassrls)
    AND (rolname IN ('anon', 'anonymous', 'authenticated', 'web_anon')
      OR oid IN (SELECT roleid FROM pg_auth_members WHERE member = to_regrole('authenticator')))`

// askForAccess returns the fields of tableAccess. The grantee 0 is PUBLIC.
var askForAccess = SQL{Postgres: `WITH web AS (` + webRoles + `)
	SELECT format('%s.%I', relnamespace::regnamespace, relname), relrowsecurity, row_security_active(t.oid),
		EXISTS (SELECT FROM pg_policy WHERE polrelid = t.oid),
		COALESCE((SELECT string_agg(DISTINCT web.oid::regrole::text, ', ') FROM web, aclexplode(relacl)
			WHERE grantee = web.oid AND grantee <> relowner), ''),
		COALESCE((SELECT string_agg(DISTINCT quote_literal(pg_get_userbyid(web.oid)), ', ')
			FROM web, aclexplode(relacl) WHERE grantee <> relowner AND grantee NOT IN (SELECT oid FROM web)
			AND CASE WHEN grantee = 0 THEN true ELSE pg_has_role(web.oid, grantee, 'USAGE') END), '')
	FROM pg_class AS t WHERE oid IN (to_regclass('` + strings.Join(allTables, `'), to_regclass('`) + `'))
	ORDER BY relname`}

// tableAccess is who may use one table in PostgreSQL.
type tableAccess struct {
	name           string
	hasRowSecurity bool
	restrictsUs    bool // The row-level security applies to the connection's own role.
	hasPolicy      bool

	granted    string // These roles of the web hold a right on the table. They are quoted as identifiers.
	inheriting string // These roles of the web get a right through another role or PUBLIC. They are quoted as strings.
}

// repairs returns the statements that give the table the access that it should have. They turn off row-level security
// that has no policy, as release 0.6 creates it. A policy is somebody's decision, and is left alone.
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

// Repair is the result of RepairAccess. Each field holds SQL statements, or "".
type Repair struct {
	Needed    string // The tables needed these corrections.
	Remaining string // The tables' owner must still make these.
}

// RepairAccess corrects who may use the tables, as far as this role may.
func (p *Pool) RepairAccess(ctx context.Context) (Repair, error) {
	server, err := p.Server(ctx)
	if err != nil || !server.IsPostgres {
		return Repair{}, err
	}
	needed, err := p.findRepairs(ctx)
	if err != nil || needed == "" {
		return Repair{}, err
	}

	// The block is atomic. While it waits for a backup's lock, all reads of the table queue behind it, so it gives up
	// soon. It also fails for a role that does not own the tables. The second look shows what remains in any case.
	block := "DO $repair$ BEGIN SET LOCAL lock_timeout = '100ms'; " + needed + " END $repair$"
	_, _ = p.Exec(ctx, SQL{Postgres: block})
	remaining, err := p.findRepairs(ctx)
	return Repair{Needed: needed, Remaining: remaining}, err
}

// ErrHidden reports row-level security without a policy, under which a table looks empty and refuses every row.
const ErrHidden PermanentError = "row-level security hides tables from this role, whatever its rights"

// CheckVisible returns ErrHidden, with the statements that cure it, if one of these tables is hidden from this role. It
// changes nothing, and asks nothing of a server that has never answered.
func (p *Pool) CheckVisible(ctx context.Context, needed ...Tables) error {
	if server := p.server.Load(); server == nil || !server.IsPostgres {
		return nil
	}
	all, err := p.readAccess(ctx)
	if err != nil {
		return unlessRefused(err)
	}

	for _, t := range all {
		isHidden := t.restrictsUs && !t.hasPolicy
		if isHidden && slices.ContainsFunc(needed, t.isAmong) {
			return fmt.Errorf("%w; the tables' owner must also run: %s", ErrHidden, repairsOf(all))
		}
	}
	return nil
}

func (t tableAccess) isAmong(tables Tables) bool {
	_, name, _ := strings.CutLast(t.name, ".")
	return slices.Contains(strings.Split(tables.Names, ", "), name)
}

func (p *Pool) findRepairs(ctx context.Context) (string, error) {
	all, err := p.readAccess(ctx)
	return repairsOf(all), err
}

func repairsOf(all []tableAccess) string {
	var statements []string
	for _, t := range all {
		statements = append(statements, t.repairs()...)
	}
	return strings.Join(statements, " ")
}

func (p *Pool) readAccess(ctx context.Context) (all []tableAccess, err error) {
	var t tableAccess
	columns := []any{&t.name, &t.hasRowSecurity, &t.restrictsUs, &t.hasPolicy, &t.granted, &t.inheriting}
	_, err = p.Query(ctx, askForAccess, nil, columns, func() error {
		all = append(all, t)
		return nil
	})
	return all, err
}
