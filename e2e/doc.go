// Package e2e holds the system tests, which start real processes or whole servers. The module is outside the
// repository's go.work, so "go test work" leaves it out. The tests need Linux. From the top of the repository:
//
//	go test -C e2e -count=1 -p 1 ./...               # all that needs neither root nor a flag
//	go test -C e2e -count=1 ./replicas -faults short # as root: also the scenarios in network namespaces
//
// Pass -count=1, because the test cache does not see the sources of the programs that a test builds. For the same
// reason, the race detector reaches those programs only with GOFLAGS=-race. Pass -p 1, because packages that run at
// once can starve each other's nodes of processor time.
//
// # Packages
//
//	replicas    replicas without a database: scaling, rollouts, and faults of DNS, NATS and the network
//	database    replicas with PostgreSQL or MariaDB: crashes, restores, failovers, roles and freezes
//	outages     the default settings in every mode: how long an ended token passes, and whether a good one is refused
//	sqlstore    the database store, both imports, sessions and the commands, with real servers and each driver
//	bans        programs with different issuer names on one list: their starts, bans, renames and rollouts
//	sessions    package sessions with Chromium and phones, through rollouts and the promotion of a standby
//	rollouts    changes of the store, the lifetime, the secret and the release under running replicas
//	members     "rescind serve" with disks or JetStream, and its followers, under faults and load
//	server      the command rescind, as operators and other services use it
//	nodes       whole servers, followers and guards in one process: each entrance of a logout, settings, reloads
//	followers   followers against real members, in one process
//	nats        members against NATS servers with accounts, limits and several topologies, in one process
//	leaks       whether printing a guard, a node or a server shows its secrets
//	samples     the Go code that teams paste from the manual, and a first rollout with users who are logged in
//	bench       every benchmark, as small as it gets
//	stacks      the manual's commands for the bench, against real login libraries
//	helm        the chart and the manifests in deploy, rendered without a cluster
//	proxies     the recipes in deploy/recipes, each in its proxy
//	javascript  the manual's recipes, in real JavaScript libraries
//	alerts      the alert rules in deploy/observe: a fault and its runbook for each
//	services    a login service with a database, and the services that follow it
//	shop        examples/services behind HAProxy: a sick login replica, random faults, a new key, and a soak
//	kubernetes  the chart and the manifests on a real cluster, under traffic
//
// They share three packages in internal. Package launch builds programs and starts processes. Package site describes
// and runs machines, nodes and their servers. Package judge decides whether an answer breaks a promise.
//
// # Adding a fault scenario
//
// A scenario is an ordinary test. It describes a site, starts nodes, injects a fault, and lets users log in and out.
// This one is in replicas/platform_partition_test.go, which imports "rescind/cmd/node/e2e/internal/site":
//
//	func TestPlatformLogoutDuringAPartition(t *testing.T) {
//		t.Parallel()
//		s := site.New(t, site.Config{Program: site.Hello, Namespaces: true, Gossip: true})
//		nodes := s.ColdStart(3)
//		token := nodes[0].LogIn()
//
//		s.Separate(site.Drop, nodes[2])
//		nodes[0].LogOut(token)
//		s.AwaitStatus(token, http.StatusServiceUnavailable, nodes[2])
//
//		s.Repair()
//		s.AwaitEnded(token, nodes...)
//		s.Roll()
//	}
//
// A scenario with a database goes in package database, and its name begins with TestDatabaseFaults. Any other goes in
// package replicas, and its name begins with TestPlatform. .ci/run then runs it with -faults short. If it takes more
// than a minute, begin it with site.OnlyLong(t), and .ci/nightly runs it. To run one scenario, as root:
//
//	go test -C e2e -count=1 ./replicas -v -run LogoutDuringAPartition -faults short
//
// The tests build the programs and the NATS server. A test is skipped if its database server or nftables is missing;
// ".ci/step tools" installs them on Debian.
//
// # The site
//
// These are the fields of site.Config:
//
//	Program     what the nodes run; see below
//	Namespaces  true for faults of the network; the test is then skipped without root and -faults
//	Gossip      true if the nodes gossip
//	NATS        true for a NATS server, which is s.NATS[0]
//	Database    sqltest.Postgres or sqltest.MariaDB, of "rescind/internal/testing/sqltest"
//	Env         more variables, such as "RESCIND_CHECKS_ON_STALE=reject"
//
// Nodes need at least one of Gossip, NATS and Database to share a list. There are three programs:
//
//	site.Hello   examples/hello; it keeps its list in memory, and cannot have a Database
//	site.API     an embedded guard, which keeps its list in the Database, or else in memory
//	site.Server  "rescind serve"; it keeps its list in the Database, or else on a disk that outlasts Kill
//
// Servers with disks and peers start only after s.NameMembers(nodes...), or with the variable site.ServeStale.
//
// s.ColdStart(3) adds three nodes, starts them, and proves with two tokens that they share a list. s.AddNode() adds one
// more, and s.Run(nodes...) starts nodes and waits until they serve. n.Start() and s.AwaitServing(nodes...) are the two
// halves of Run. s.Running() returns the nodes that run, and s.Roll() replaces them one by one. The end of the test
// ends all processes.
//
// # Faults
//
//	fault                       repair                meaning
//	n.Kill(), s.Kill(nodes...)  s.Run(n)              the process crashes
//	n.Terminate()               s.Run(s.AddNode())    a rollout deletes the node, which must exit cleanly
//	n.Freeze()                  n.Thaw()              the process gets no processor time; a request to it waits
//	s.NATS[0].Kill()            s.NATS[0].Start()     the NATS server crashes
//	s.Database.Crash()          s.Database.Restart()  the database crashes
//
// These faults need Namespaces:
//
//	n.Vanish()                  s.Run(s.AddNode())    the machine dies, and drops all packets
//	s.Separate(site.Drop, n)    s.Repair()            packets between n and the other nodes and servers are lost
//	s.Separate(site.Reject, n)  s.Repair()            the same, but their senders get an error at once
//	n.Filter(rule)              s.Repair()            an nftables rule applies to the packets that arrive at n
//
// For example, the rule "ip saddr " + s.Database.IP + " drop" cuts n off from the database alone. With site.Hello,
// s.DNS.SetFaults(faults) makes DNS lag or fail, and s.DNS.SetFaults(site.DNSFaults{}) repairs it.
//
// # Users and the judge
//
// n.LogIn() returns a token of a new user, and n.Check(token) returns the node's reply to it. A reply has a Status and
// a Body, and n.Expect(what, reply, status) stops the test unless the status is right.
//
// n.LogOut(token) demands 200. n.TryLogOut(token, query) returns the reply instead; the query is "", or for a server
// one such as "?timeout=1s". A logout gets 200 once the database or a majority has it. Without the database it gets
// 503, and can be repeated. In memory, it gets 202 if the node reaches no majority.
//
// A token is good until its logout begins. It has ended once all nodes must refuse it. With a database, that is when
// its logout gets 200. Without one, a logout needs time to spread: s.AwaitEnded(token, nodes...) waits until those
// nodes refuse the token, and then declares it ended for all nodes. To wait only for some, use s.AwaitStatus.
//
// The judge hears every check, and fails the test by itself in these cases:
//
//   - A good token gets 401. A total restart in memory is documented to cause that, so such a scenario first exempts
//     the tokens with site.Release(s.Good()...).
//   - An ended token gets 200. The exception is a node with site.API that cannot reach its database. That program
//     states its staleness with each reply, and may accept the token if the staleness reaches back to the logout.
//   - A process accepts a token that it has refused.
//   - A check gets a status other than 200, 401 and 503.
//   - While s.Steady is true, a serving node answers a good or ended token with 503, or not at all. Set s.Steady = true
//     where a fault must not interrupt the service.
//
// Never sleep. s.Observe(duration) lets a fault last. s.Await(what, func() bool) and s.AwaitStatus(token, status,
// nodes...) wait for a condition. They give up only after two minutes, so they do not test speed. While these methods
// wait, they keep asking each running node that is not frozen about the good and the ended tokens, in turn.
// s.CheckAll(nodes...) asks about all of those tokens at once, as Run does when a node begins to serve.
package e2e
