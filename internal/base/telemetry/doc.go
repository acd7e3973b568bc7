// Package telemetry helps a node report on itself cheaply: histograms of durations, limits on repeated log lines,
// marks for profiling the path of a revocation, and formats for people. It has no dependencies, so every package may
// use it.
package telemetry
