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

// CounterValue returns the value of the counter named key, or 0 if c holds no such counter. Only Check decides: the
// counter has reached the result, and not the next value. If the counter advances meanwhile, CounterValue starts again.
func CounterValue(c Checker, key rescind.Key) (value rescind.Counter) {
	for value < rescind.MaxCounter && CounterReached(c, key, value+1) {
		if stored := storedCounter(c, key); stored > value && CounterReached(c, key, stored) {
			value = stored
		} else {
			value = searchCounter(c, key)
		}
	}
	return value
}

// storedCounter returns the value in the counter's record, or 0 if c shows no such record.
func storedCounter(c Checker, key rescind.Key) rescind.Counter {
	explainer, ok := c.(Explainer)
	if !ok {
		return 0
	}
	for _, f := range explainer.Explain(CounterLookup(key, 1)) {
		if value, isCounter := f.Record.Counter(); f.Held && isCounter {
			return value
		}
	}
	return 0
}

// searchCounter finds the counter's value bit by bit, with a Checker that answers only yes or no.
func searchCounter(c Checker, key rescind.Key) (value rescind.Counter) {
	for bit := rescind.Counter(1) << 62; bit > 0; bit >>= 1 {
		if value|bit <= rescind.MaxCounter && CounterReached(c, key, value|bit) {
			value |= bit
		}
	}
	return value
}
