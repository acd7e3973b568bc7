package rescindtest

// KeepsCounters makes an issuer store one record for all refreshes of a session, as it does with a real node.
func (*Node) KeepsCounters() bool { return true }
