// Package nats runs members with disks and with JetStream against NATS servers in the test's process, with the
// accounts, limits and topologies that operators use. It also claims strict one-time tokens while servers fail.
package nats
