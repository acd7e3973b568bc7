// Package report collects the results of a benchmark and writes them as text, JSON and HTML.
//
// A command fills one [Result] with figures, which are named numbers, and with blocks: headings, records, tables and
// plots in reading order. The command prints only its [Progress]. Its caller prints [Result.Text] and calls
// [Output.Write], which honours the flags --json and --out.
//
// Most commands list [Steps] that record each round with [Result.Sample], run the steps with [Result.Interleave],
// compare them with [Result.Ratio] and show a [Grid].
//
// The JSON includes the blocks and the data of the plots. [Read] reads it, and [Publish] saves a run for the manual.
//
// A sample that timed out is never dropped. It counts with the value of the timeout, and plots mark it as a lower
// bound ([Distribution.Lost]).
//
// Only Progress is safe for concurrent use.
package report
