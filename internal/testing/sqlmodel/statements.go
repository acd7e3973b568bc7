package sqlmodel

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
)

// Result is the answer to a statement.
type Result struct {
	Changed int64
	Rows    [][]any
}

// ErrNoTable has the code by which PostgreSQL reports a missing table.
var ErrNoTable = errors.New("the relation does not exist (SQLSTATE 42P01)")

// Run carries out a statement. The tables hold one list, so Run ignores the first argument, which is the list's name.
// It panics if it does not know the statement, because a replica would take an error for an outage.
func (t *Tables) Run(text string, args []any) (Result, error) {
	s := recognise(text)
	if s.needsTables && !t.Exist {
		return Result{}, ErrNoTable
	}
	return s.run(t, args), nil
}

// arguments holds the values of $1, $2 and so on.
type arguments []any

func (a arguments) number(parameter int) int64 { return a[parameter-1].(int64) }
func (a arguments) bytes(parameter int) []byte { return a[parameter-1].([]byte) }
func (a arguments) text(parameter int) string  { return a[parameter-1].(string) }

// list returns the entries of an array, which is a sqldb.List or its text.
func (a arguments) list(parameter int) []string {
	return strings.Split(strings.Trim(fmt.Sprint(a[parameter-1]), "{}"), ",")
}

type handler func(*Tables, arguments) Result

// statement is what the model does for the texts that match a pattern.
type statement struct {
	pattern     string
	run         handler
	needsTables bool
}

const (
	registration = `^INSERT INTO rescind_peers`
	renewal      = `^UPDATE rescind_peers`
	pageOfPeers  = `^SELECT node, .* node >= `
)

// statements is searched in order.
var statements = []statement{
	{pattern: `^SELECT version\(\)`, run: answer("PostgreSQL (model)")},
	{pattern: `^SELECT 1\b`, run: answer(int64(1))},
	{pattern: `^SELECT current_database\(\)`, run: answer("model", "")},
	{pattern: `current_setting\('fsync'\)`, run: answer("")},
	{pattern: `application_name = 'pg_restore'`, run: answer(false, "")},
	{pattern: `^SELECT count\(\*\) FROM pg_stat_activity`, run: answer(int64(0))},
	{pattern: `^DO \$create\$|^CREATE TABLE`, run: (*Tables).create},
	{pattern: `FROM pg_class|FROM pg_subscription|^BEGIN$`, run: nothing},
	{pattern: `^SELECT EXISTS`, run: answer(false)}, // This confirms an empty result.

	onTables(`^SELECT format, `, (*Tables).readCluster),
	onTables(`^INSERT INTO rescind_clusters`, (*Tables).insertCluster),
	onTables(`^UPDATE rescind_clusters`, (*Tables).saveClock),
	onTables(`^SELECT cluster FROM rescind_clusters`, nothing),

	onTables(`^INSERT INTO rescind_log`, (*Tables).appendRow),
	onTables(`^SELECT seq, id, `, (*Tables).readRows),
	onTables(`^SELECT COALESCE\(MIN\(seq\)`, (*Tables).firstRow),
	onTables(`^DELETE FROM rescind_log`, (*Tables).deleteRows),

	onTables(registration, (*Tables).registerPeer),
	onTables(renewal, (*Tables).renewPeer),
	onTables(pageOfPeers, (*Tables).readPeersFrom),
	onTables(`^SELECT node, .* node IN `, (*Tables).readSomePeers),
	onTables(`^SELECT node, `, (*Tables).readAllPeers),
	onTables(`^DELETE FROM rescind_peers .* OR expires`, (*Tables).deletePeers),
	onTables(`^DELETE FROM rescind_peers`, (*Tables).deletePeer),

	onTables(`^INSERT INTO rescind_claims .* DO NOTHING`, (*Tables).insertClaims),
	onTables(`^INSERT INTO rescind_claims`, (*Tables).raiseClaims),
	onTables(`^UPDATE rescind_claims`, (*Tables).lowerClaims),
	onTables(`^SELECT digest, `, (*Tables).readClaims),
	onTables(`^DELETE FROM rescind_claims .* nonce = `, (*Tables).releaseClaims),
	onTables(`^DELETE FROM rescind_claims`, (*Tables).deleteClaims),

	onTables(`^SELECT secret `, (*Tables).readKey),
	onTables(`^INSERT INTO rescind_keys .* DO NOTHING`, (*Tables).insertKey),
	onTables(`^INSERT INTO rescind_keys`, (*Tables).replaceKey),
	onTables(`^SELECT issuer, `, (*Tables).readSettings),
	onTables(`^INSERT INTO rescind_settings`, (*Tables).insertSettings),
	onTables(`^UPDATE rescind_settings`, (*Tables).replaceSettings),
}

func onTables(pattern string, run handler) statement {
	return statement{pattern: pattern, run: run, needsTables: true}
}

func answer(columns ...any) handler {
	return func(*Tables, arguments) Result { return oneRow(columns...) }
}

func nothing(*Tables, arguments) Result { return Result{} }

func oneRow(columns ...any) Result { return Result{Rows: [][]any{columns}} }

// recognised maps each text that has been sent to its statement.
var recognised sync.Map

var comment = regexp.MustCompile(`/\*.*?\*/`)

func recognise(text string) *statement {
	if known, isKnown := recognised.Load(text); isKnown {
		return known.(*statement)
	}

	words := strings.Fields(comment.ReplaceAllString(text, ""))
	plain := strings.Join(words, " ")
	for i := range statements {
		s := &statements[i]
		if regexp.MustCompile(s.pattern).MatchString(plain) {
			recognised.Store(text, s)
			return s
		}
	}
	panic(fmt.Sprintf("sqlmodel: unknown statement %q", plain))
}
