// Package telemetry helps a node report on itself cheaply: histograms of durations, limits on repeated log lines, and
// formats for people. It has no dependencies, so every package may use it.
package telemetry
