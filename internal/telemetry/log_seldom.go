// Package seldom bounds what is logged of events that strangers or a broken disk can
// repeat without end, and still shows that they go on.
package telemetry

// ShouldLog reports whether the n-th event is worth a line: the 1st, 2nd, 4th, 8th and so on. A
// billion events are thirty lines.
func ShouldLog[N int | uint64](n N) bool { return n > 0 && n&(n-1) == 0 }
