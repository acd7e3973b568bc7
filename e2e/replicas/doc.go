// Package replicas tests examples/hello as replicas in memory, with a real DNS server and real NATS servers.
//
// The tests assert no durations, but log them: run "go test -v" to see how long a cold start or a logout took.
//
// On loopback, a dead peer refuses connections at once. The tests named TestPlatform therefore give each process a
// network namespace, in which packets can be dropped. They need root, and run only with -faults short or long:
//
//	go test -C e2e ./replicas -v -timeout 1h -run MixedFaults -faults long -platform.seed 7 -platform.rounds 20
package replicas
