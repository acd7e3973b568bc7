package database

import (
	"testing"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/sqltest"
)

// TestDatabaseFaultsPromotion crashes a MySQL primary while users log out, and promotes its semi-synchronous standby.
func TestDatabaseFaultsPromotion(t *testing.T) {
	site.OnlyLong(t)
	if !sqltest.UsesMySQL() {
		t.Skip("SQLTEST_MYSQL is not set")
	}

	scenario(t, "the replicas go on", sqltest.MariaDB, func(r *run) {
		r.recoverFrom(func(r *run, standby *sqltest.Server, _ []*site.Node) {
			r.attach(standby)
			r.Database.Silence()
			r.Database.Crash()
			r.promote(standby)
		})
	})

	// No replica can write back what the standby lacks.
	scenario(t, "the replicas die too", sqltest.MariaDB, func(r *run) {
		standby := r.Database.StartServer(sqltest.MariaDB)
		r.startAll(true)
		r.admit(r.replicas[:]...)
		r.attach(standby)
		r.Database.Crash()
		r.kill(r.replicas[:]...)

		r.promote(standby)
		r.startAll(true)
		r.admitChecked(r.replicas[:]...)
	})
}

// attach returns when the standby has acknowledged some logouts. Commits stall until it has connected.
func (r *run) attach(standby *sqltest.Server) {
	_, err := r.Database.Server.RequireStandby()
	r.Must(err)
	r.Must(standby.Follow(r.Database.Server))
	r.logOutSome()
}

func (r *run) promote(standby *sqltest.Server) {
	r.Must(standby.Promote())
	r.Database.Database = &sqltest.Database{Server: standby, Name: r.Database.Database.Name}
	r.Database.Publish(standby.Addr)
}
