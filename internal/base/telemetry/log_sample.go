package telemetry

// ShouldLog reports whether to log the n-th occurrence of an event that a client or a broken disk can repeat without
// end. It is true for the 1st, 2nd, 4th, 8th and so on, so a billion events take thirty lines.
func ShouldLog[N int | uint64](n N) bool { return n > 0 && n&(n-1) == 0 }
