// Package outages tests what the default settings promise in a fault, with real processes in network namespaces. No
// node has a setting for staleness or acknowledgements.
//
// The tests in safety_test.go cut nodes off. No ended token may pass later than 10 s after its logout's 200, or 15 s on
// JetStream, and good requests must pass again within 5 s of the repair. The tests in service_test.go play faults that
// must cost no service, so no good request may be refused. Each test logs what it has measured, after "measured:".
//
// The tests need root. With -faults short, only one of them runs:
//
//	go test -C e2e -count=1 ./outages -v -faults short
//	go test -C e2e -count=1 ./outages -v -faults long -timeout 30m -outages.previous FILE
package outages
