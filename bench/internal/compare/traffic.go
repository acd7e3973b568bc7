package compare

import "math/rand/v2"

// traffic returns the token of the next request.
type traffic func() string

// atRandom picks the user of each request evenly, which is the worst case for a cache.
func atRandom(tokens []string) traffic {
	return func() string { return tokens[rand.IntN(len(tokens))] } // #nosec G404 -- it only spreads the load
}

const (
	visitors         = 300
	requestsPerVisit = 10
)

// inVisits models users who send several requests and then leave. Each request is from one of the current visitors,
// who then gives way to a random user with a chance of one in requestsPerVisit. Every call returns the same visits.
func inVisits(tokens []string) traffic {
	random := rand.New(rand.NewPCG(1, 2)) // #nosec G404 -- it only spreads the load
	var current [visitors]string
	for i := range current {
		current[i] = tokens[random.IntN(len(tokens))]
	}

	return func() string {
		i := random.IntN(visitors)
		token := current[i]
		if random.IntN(requestsPerVisit) == 0 {
			current[i] = tokens[random.IntN(len(tokens))]
		}
		return token
	}
}
