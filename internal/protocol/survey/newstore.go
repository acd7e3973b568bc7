package survey

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// FailingSeed describes a seed that may hide a running replica from a starting member with a store, or returns "".
// reached lists that member and its live peers, and waited is how long it has seen the present signs.
//
// A failed lookup, a timeout, a reset and a node that answers count for as long as they last. So does another cluster,
// because an empty store with a wrong name and key would accept logged-out tokens. The other signs also occur when a
// cluster is new, so they count only for a while: a name that does not exist for Patience, and a refusal at an address
// of a DNS name for joinTimeout.
func (s *Survey) FailingSeed(reached []Origin, waited, joinTimeout time.Duration) string {
	var absent string
	leadsToNode := false
	for _, seed := range s.Seeds {
		switch {
		case seed.Error != nil:
			return fmt.Sprintf("the seed %s does not resolve: %v", seed.Name, seed.Error)
		case len(seed.Addresses) == 0 && waited < Patience:
			absent = cmp.Or(absent, fmt.Sprintf("the seed %s does not exist in DNS", seed.Name))
		}
		for _, address := range seed.Addresses {
			switch seen := s.Sightings[address]; {
			case slices.Contains(reached, seen.Origin):
				leadsToNode = true
			case seen.Response != Refused, seed.Dynamic && waited < joinTimeout:
				return fmt.Sprintf("%s %v", address, seen.Response)
			}
		}
	}
	if leadsToNode {
		return ""
	}
	return absent
}
