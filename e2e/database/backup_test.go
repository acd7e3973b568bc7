package database

import (
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/sqltest"
)

// backup is a way in which the role "backup" dumps the application's database.
type backup struct {
	name    string
	kind    sqltest.Kind
	grant   string   // These statements create the role, after the replicas have created their tables.
	options []string // The program that dumps gets these options.

	// hasRowSecurity means that the replicas find tables with row-level security, and must remove it.
	hasRowSecurity bool
}

const (
	grantSelect      = "CREATE ROLE backup LOGIN; GRANT SELECT ON ALL TABLES IN SCHEMA public TO backup"
	grantReadAllData = "CREATE ROLE backup LOGIN IN ROLE pg_read_all_data"
	grantLockTables  = "CREATE USER backup; GRANT SELECT, LOCK TABLES ON * TO backup"
)

var backups = []backup{
	{name: "pg_dump with SELECT", kind: sqltest.Postgres, grant: grantSelect},
	{name: "pg_dump with pg_read_all_data", kind: sqltest.Postgres, grant: grantReadAllData},
	{name: "pg_dump after row-level security", kind: sqltest.Postgres, grant: grantSelect, hasRowSecurity: true},
	{
		name:    "pg_dump --enable-row-security",
		kind:    sqltest.Postgres,
		grant:   grantReadAllData,
		options: []string{"--enable-row-security"},
	},
	{name: "mariadb-dump", kind: sqltest.MariaDB, grant: grantLockTables},
	{
		name:    "mariadb-dump --single-transaction",
		kind:    sqltest.MariaDB,
		grant:   grantLockTables,
		options: []string{"--single-transaction"},
	},
}

// TestDatabaseFaultsBackup lets a role that can only read dump the database, while replicas write and compact the log.
// New replicas must find the logouts in the restored dump.
func TestDatabaseFaultsBackup(t *testing.T) {
	site.OnlyLong(t)
	for _, b := range backups {
		scenario(t, b.name, b.kind, func(r *run) { r.backUp(b) })
	}
}

func (r *run) backUp(b backup) {
	if b.hasRowSecurity {
		r.createTablesWithRowSecurity()
	}
	r.startAll(true)
	r.admit(r.replicas[:]...)
	r.Database.SQL(b.grant)

	var latest dump
	r.duringCompaction(func() {
		for range 3 {
			r.logOutSome()
			began := time.Now()
			text, err := r.Database.DumpAs("backup", b.options...)
			r.Must(err)
			latest = dump{text: text, began: began}
		}
	})
	r.logOutSome()

	// The replicas die before the restore, so that they cannot write back what the dump lacks.
	r.kill(r.replicas[:]...)
	r.users.giveUpSince(latest.began)
	r.Database.SQL(latest.text)
	r.startAll(true)
	r.admitChecked(r.replicas[:]...)
}

func (r *run) createTablesWithRowSecurity() {
	founder := r.startWitness()
	r.admit(founder)
	r.logOutSome()
	r.kill(founder)
	for _, table := range []string{"rescind_clusters", "rescind_log", "rescind_peers", "rescind_claims"} {
		r.Database.SQL("ALTER TABLE " + table + " ENABLE ROW LEVEL SECURITY")
	}
}
