// Package e2e holds the system tests, which start Rescind as real processes. The module is outside the repository's
// go.work, so "go test work" leaves it out. The tests need Linux. From the top of the repository:
//
//	go test -C e2e -count=1 ./...                    # all that needs neither root nor a flag
//	go test -C e2e -count=1 ./replicas -faults short # as root: also the scenarios in network namespaces
//
// Pass -count=1, because the test cache does not see the sources of the programs that a test builds. For the same
// reason, the race detector reaches those programs only with GOFLAGS=-race.
//
// # Packages
//
//	replicas  the README's program in memory: scaling, rollouts, and faults of DNS, NATS and the network
//	database  replicas with PostgreSQL or MariaDB: crashes, restores, failovers, roles and freezes
//	rollouts  changes of the store, the lifetime, the secret and the release under running replicas
//	members   "rescind serve" with disks or JetStream, and its followers, under faults and load
//	server    the command rescind, as operators and other services use it
//	bench     every benchmark, as small as it gets
//	helm      the chart and the manifest in deploy
//	proxies   the recipes in deploy/recipes, each in its proxy
//	alerts    the alert rules in deploy/observe: a fault and its runbook for each
//
// They share three packages in internal. Package launch builds programs and starts processes. Package site describes
// and runs machines, nodes and their servers. Package judge decides whether an answer breaks a promise.
//
// # Adding a fault scenario
//
// A scenario is an ordinary test. It describes a site, starts nodes, injects a fault, and lets users log in and out.
// This one is in replicas/platform_partition_test.go, which imports "rescind/e2e/internal/site":
//
//	func TestPlatformLogoutDuringAPartition(t *testing.T) {
//		t.Parallel()
//		s := site.New(t, site.Config{Program: site.Hello, Namespaces: true, Gossip: true})
//		nodes := s.ColdStart(3)
//		token := nodes[0].LogIn()
//
//		s.Separate(site.Drop, nodes[2])
//		nodes[0].LogOut(token)
//		s.Observe(3 * time.Second)
//		nodes[2].Expect("the token at the replica that is cut off", nodes[2].Check(token), http.StatusOK)
//
//		s.Repair()
//		s.AwaitEnded(token, nodes...)
//		s.Roll()
//	}
//
// Put a scenario in package replicas and begin its name with TestPlatform, or, if it has a database, put it in package
// database and begin its name with TestDatabaseFaults. .ci/run then runs it with -faults short. If it takes more than a
// minute, begin it with site.OnlyLong(t), and .ci/nightly runs it. To run one scenario, as root:
//
//	go test -C e2e -count=1 ./replicas -v -run LogoutDuringAPartition -faults short
//
// # The site
//
// These are the fields of site.Config:
//
//	Program     site.Hello (the README's program), site.API (a guard that can use a database) or site.Server
//	Namespaces  true for faults of the network; the test is then skipped without root and -faults
//	Gossip      true if the nodes gossip
//	NATS        true for a NATS server, which is s.NATS[0]
//	Database    sqltest.Postgres or sqltest.MariaDB, of "rescind/internal/testing/sqltest"; not with site.Hello
//	Env         more variables, such as "RESCIND_CHECKS_ON_STALE=reject"
//
// s.ColdStart(3) adds three nodes, starts them, and proves that they share a list. s.AddNode() adds one more, and
// n.Start() starts it without waiting. s.AwaitServing(n) waits for it, and s.Run(n) does both. s.Running() returns the
// nodes that run, and s.Roll() replaces them one by one. The end of the test ends all processes.
//
// # Faults
//
//	fault                         repair                meaning
//	n.Kill(), s.Kill(nodes...)    s.Run(n)              the process crashes
//	n.Terminate()                 s.Run(s.AddNode())    a rollout deletes the node, which must exit cleanly
//	n.Vanish()                    s.Run(s.AddNode())    the machine dies, and drops all packets
//	n.Freeze()                    n.Thaw()              the process gets no processor time; a request to it waits
//	s.Separate(site.Drop, n)      s.Repair()            n reaches no other node, NATS or database; or site.Reject
//	n.Filter(rule)                s.Repair()            an nftables rule, such as "udp dport 7946 drop", applies at n
//	s.NATS[0].Kill()              s.NATS[0].Start()     the NATS server crashes
//	s.Database.Crash()            s.Database.Restart()  the database crashes
//	s.DNS.SetFaults(faults)       see below             DNS lags or fails; only site.Hello has a DNS server
//
// The argument of SetFaults is a site.DNSFaults, and s.DNS.SetFaults(site.DNSFaults{}) repairs DNS.
//
// # Users and the judge
//
// n.LogIn() returns a token of a new user. n.LogOut(token) demands 200. n.TryLogOut(token, "") returns the reply
// instead, so that a scenario can expect 202 or 503 during a fault. n.Check(token) returns the node's reply. A reply
// has a Status and a Body, and n.Expect(what, reply, status) stops the test unless the status is right.
//
// The judge hears every check, and fails the test by itself in these cases:
//
//   - A token that nobody has logged out gets 401. If a documented limit allows that, as after a total restart in
//     memory, first call site.Release(s.Good()...).
//   - An ended token gets 200. With a database, a token has ended once its logout got 200. Without a database,
//     a logout needs time to spread, and the token has ended once s.AwaitEnded(token, nodes...) has returned. A node
//     with site.API that cannot reach its database may still accept the token, if the staleness that the node states
//     reaches back to the logout.
//   - A process accepts a token that it has refused.
//   - A check gets a status other than 200, 401 and 503.
//   - While s.Steady is true, a node that has begun to serve answers a good or ended token with 503, or not at all.
//     Set s.Steady where a fault must not interrupt the service.
//
// Never sleep. s.Await(what, condition) and s.AwaitStatus(token, status, nodes...) wait for a condition, and
// s.Observe(duration) lets a fault last. Meanwhile they ask all running nodes about the good and the ended tokens.
// s.CheckAll(nodes...) asks about all of those tokens at once.
package e2e
