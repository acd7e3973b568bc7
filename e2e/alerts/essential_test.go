//go:build linux

package alerts_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/sqltest"
)

// outsideTheTable is the key of the drills for causes of 503 that are no faults of the machines.
const outsideTheTable = ""

var outage = advice{"RescindNextRequestNotGuaranteed": "fix the database", "RescindRefuses": "fix the database"}

// essentialDrills has drills for each row of the table of faults in guarantees.md. The key is the row's first words.
var essentialDrills = map[string][]drill{
	"Replicas stop": {
		{"killed", advice{"RescindDown": "start the process"}, replicaKilled},
		{"hung", advice{"RescindDown": "Read the last log line"}, replicaHung},
		{"gossip fails", advice{"RescindLogoutsSlow": "correct `gossip.advertise`"}, gossipFails},
	},
	"The database is down": {
		{"database down", outage, databaseDown},
		{"database read-only", outage, databaseReadOnly},
	},
	"A replica is out of touch": {
		{"out of touch", advice{"RescindChecksRefused": "repair this replica's way"}, outOfTouch},
	},
	"One replica's clock": {{"clock", advice{"RescindChecksRefused": "correct it with NTP"}, clockSteps}},
	"A [follower]":        {{"follower", advice{"RescindChecksRefused": "restore its connection"}, parentUnreachable}},
	"Reads take over": {
		{"slow reads", advice{"RescindNextRequestNotGuaranteed": "fix the database"}, slowReads},
	},
	"A restore or failover": {{"restore", advice{"RescindLogoutsLost": "keep the replicas running"}, rowsLost}},
	"The list is lost":      {{"list lost", advice{"RescindLogoutsLost": "users log in again"}, listLost}},
	"The list is [full]":    {{"list full", advice{"RescindRefuses": "Raise that limit"}, listFull}},
	"In memory":             {{"minority", advice{"RescindChecksRefused": "bring back a majority"}, frozenMajority}},
	outsideTheTable: {
		{"service lacks a claim", advice{"RescindChecksRefused": "give the program the name or claim"}, serviceLacksClaim},
		{"tokens lack a claim", advice{"RescindChecksRefused": "add the claim"}, tokensLackClaim},
	},
}

func allEssentialDrills() []drill {
	return slices.Concat(slices.Collect(maps.Values(essentialDrills))...)
}

func TestEachFaultOfTheManualHasADrill(t *testing.T) {
	_, table, _ := strings.Cut(fixtures.ReadText(t, "../../docs/library/guarantees.md"), "| fault | checks | logouts |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	rows := strings.Split(table, "\n")[1:]
	if len(rows) != len(essentialDrills)-1 {
		t.Errorf("the table has %d rows, but there are drills for %d", len(rows), len(essentialDrills)-1)
	}
	for words := range essentialDrills {
		if !slices.ContainsFunc(rows, func(row string) bool { return strings.HasPrefix(row, "| "+words) }) {
			t.Errorf("no row of the table begins with %q", words)
		}
	}
}

// Prometheus loads only the block with which monitoring.md begins.
func TestTheEssentialAlertsFire(t *testing.T) {
	if !*alerts {
		t.Skip("it runs with -alerts, as in .ci/step alerts")
	}
	_, group, _ := strings.Cut(fixtures.ReadText(t, "../../docs/library/monitoring.md"), "```yaml\n")
	group, _, _ = strings.Cut(group, "```")
	program := build(t, "v1.0.0")
	for _, d := range allEssentialDrills() {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, program)
			f.rules = group
			d.run(f)
		})
	}
}

// Prometheus loads all rules, which include the essential ones.
func TestARolloutWithADatabaseFiresNoAlert(t *testing.T) {
	if !*alerts {
		t.Skip("it runs with -alerts, as in .ci/step alerts")
	}
	program := build(t, "v1.0.0")
	for name, environ := range map[string][]string{"gossipguard": nil, "sqlguard": {"OPEN=sqlguard"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := newFixture(t, program).startAPI(environ...)
			a.expectNoAlertDuring(a.each(func(r *replica) { r.replace() }))
		})
	}
}

func TestClientsFireNoAlert(t *testing.T) {
	if !*alerts {
		t.Skip("it runs with -alerts, as in .ci/step alerts")
	}
	t.Parallel()
	a := newFixture(t, build(t, "v1.0.0")).startAPI()
	b := a.replicas[1]
	a.expectNoAlertDuring(func() {
		a.repeat(500*time.Millisecond, func() { b.as(a.token(), "GET", "/v1/check", "Rescind-Max-Staleness", "1ns") })
		a.awaitTrue(`rescind_checks_total{result="stale"} > 20`)
	})
}

func replicaKilled(f *fixture) (fault, fix func()) {
	c := f.startAPI().replicas[2]
	return c.Kill, func() { c.start() }
}

func replicaHung(f *fixture) (fault, fix func()) {
	c := f.startAPI().replicas[2]
	return c.Freeze, c.Thaw
}

func gossipFails(f *fixture) (fault, fix func()) {
	c := f.startAPI().replicas[2]
	fault = func() { c.replace("RESCIND_GOSSIP_ADVERTISE=" + launch.FreeAddr(f)) }
	return fault, func() { c.replace() }
}

func databaseDown(f *fixture) (fault, fix func()) {
	a := f.startAPI()
	return a.each(func(r *replica) { r.toDatabase.Break() }), a.each(func(r *replica) { r.toDatabase.Restore() })
}

func databaseReadOnly(f *fixture) (fault, fix func()) {
	a := f.startAPI()
	setReadOnly := func(isOn bool) {
		a.sql(fmt.Sprintf("ALTER ROLE %s IN DATABASE %s SET default_transaction_read_only = %t",
			sqltest.User, a.database.Name, isOn))
		for _, r := range a.replicas { // Only new connections get the setting.
			r.leadTo(a.database.Server.Addr)
		}
	}
	return func() { setReadOnly(true) }, func() { setReadOnly(false) }
}

// only returns a fault that ends once RescindChecksRefused fires for one instance, and for no other.
func (f *fixture) only(instance string, fault func()) func() {
	return func() {
		fault()
		const firing = `ALERTS{alertname="RescindChecksRefused", alertstate="firing"`
		f.awaitTrue(`count(%s, instance=%q}) and count(%[1]s}) == 1`, firing, instance)
	}
}

func outOfTouch(f *fixture) (fault, fix func()) {
	c := f.startAPI().replicas[2]
	return f.only("c", c.toDatabase.Break), c.toDatabase.Restore
}

func clockSteps(f *fixture) (fault, fix func()) {
	d := f.startAPI().addReplica("d", "OPEN=clock")
	setAhead := func(by string) { send(f.Context(), "POST", d.url("/clock?ahead="+by), "") }
	return f.only("d", func() { setAhead("2m") }), func() { setAhead("0s") }
}

func parentUnreachable(f *fixture) (fault, fix func()) {
	s, _ := f.startServices()
	return s.address.Silence, s.address.Restore
}

func slowReads(f *fixture) (fault, fix func()) {
	a := f.startAPI()
	slow, err := netfault.NewLink(netfault.Config{To: a.database.Server.Addr, Delay: 200 * time.Millisecond})
	f.must(err)
	f.Cleanup(slow.Close)
	c := a.replicas[2]
	return func() { c.leadTo(slow.Addr()) }, func() { c.leadTo(a.database.Server.Addr) }
}

func rowsLost(f *fixture) (fault, fix func()) {
	a := f.startAPI()
	backup, err := a.database.Dump()
	f.must(err)
	fault = func() {
		token := a.token()
		f.await("a logout after the backup", func() bool { return a.replicas[0].as(token, "POST", "/logout") == 200 })
		a.sql("BEGIN;\n" + backup + "\nCOMMIT;")
	}
	return fault, func() { f.awaitTrue(`sum(rescind_store_stream_rewritten_total) > 0`) }
}

func listLost(f *fixture) (fault, fix func()) {
	a := f.startAPI()
	fault = func() {
		a.each(func(r *replica) { r.stop() })()
		a.sql("DROP OWNED BY " + sqltest.User)
		a.each(func(r *replica) { r.start() })()
	}
	return fault, func() { a.replicas[1].awaitCheck(a.token(), 200) }
}

func listFull(f *fixture) (fault, fix func()) {
	a := f.startAPI()
	fault = a.each(func(r *replica) { r.replace("RESCIND_REVOCATIONS_MAX=20") })
	return fault, a.each(func(r *replica) { r.replace() })
}

// serviceLacksClaim starts a service with only the secret. It opens, because it could be a script. It gets no request,
// so only rescind_ready can show the fault.
func serviceLacksClaim(f *fixture) (fault, fix func()) {
	a := f.startAPI()
	service := a.addReplica("service", "OPEN=sqlguard")
	service.job = "service"
	fault = f.only("service", func() {
		service.stop()
		service.start("USER_CLAIM=")
	})
	return fault, func() { service.replace() }
}

// tokensLackClaim leaves every replica ready, so only the count of 503s can show the fault.
func tokensLackClaim(f *fixture) (fault, fix func()) {
	a := f.startAPI()
	var stop func()
	fault = f.only("b", func() {
		withoutUser := a.sign(jwt.MapClaims{"sid": "phone"})
		stop = f.repeat(500*time.Millisecond, func() { a.replicas[1].as(withoutUser, "GET", "/v1/check") })
	})
	return fault, func() { stop() }
}
