// Package outages tests what the default settings promise in a fault, with real processes in network namespaces. No
// node has a setting for staleness or acknowledgements.
//
// The tests in safety_test.go cut nodes off. No ended token may pass later than 10 s after its logout's 200, or 15 s on
// JetStream, and good requests must pass again within 5 s of the repair. The tests in service_test.go play faults that
// must cost no service, so no good request may be refused. Each test logs what it has measured, after "measured:".
//
// The tests named TestMemory run examples/hello, and apply both rules to every answer. A scenario excuses only the
// replicas that its fault cuts off. The file memory_test.go has single faults, and day_test.go has a day's events. The
// file pair_test.go has the faults of two replicas and of NATS alone, and mesh_test.go those of sidecar proxies.
//
// The tests need root. With -faults short, only a sample runs. With -artifacts, the nodes' logs are kept.
//
//	go test -C e2e -count=1 ./outages -v -faults short
//	go test -C e2e -count=1 ./outages -v -faults long -timeout 1h -outages.previous FILE -outages.previous-hello FILE
package outages
