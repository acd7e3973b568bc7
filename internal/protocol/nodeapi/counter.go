package nodeapi

import "rescind"

// Checker has the same method as token.Checker, which this package cannot import.
type Checker interface {
	Check(rescind.Token) rescind.Verdict
}

// CounterLookup returns the lookup that is revoked once the rescind.Counter named key has reached value.
func CounterLookup(key rescind.Key, value rescind.Counter) rescind.Token {
	return rescind.Token{Issuer: key.Issuer, Session: key.ID, IssuedAt: value.IssuedBefore()}
}

// CounterReached reports whether the counter named key has reached value. It does not allocate.
func CounterReached(c Checker, key rescind.Key, value rescind.Counter) bool {
	return c.Check(CounterLookup(key, value)) == rescind.Revoked
}

// CounterValue returns the value of the counter named key, or 0 if c holds no such counter. A Checker answers only yes
// or no, so CounterValue finds the value bit by bit. It searches again if the counter has advanced meanwhile, because
// the result could otherwise mix two values.
func CounterValue(c Checker, key rescind.Key) (value rescind.Counter) {
	for value < rescind.MaxCounter && CounterReached(c, key, value+1) {
		value = 0
		for bit := rescind.Counter(1) << 62; bit > 0; bit >>= 1 {
			if value|bit <= rescind.MaxCounter && CounterReached(c, key, value|bit) {
				value |= bit
			}
		}
	}
	return value
}
