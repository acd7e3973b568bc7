package logout

import (
	"context"
	"slices"
	"strings"
	"sync"
)

// MaxVersions is how many versions a check accepts in one header.
const MaxVersions = 8

// RevokeAll carries out several logouts at the same time, and returns one answer for them. The answer has the receipt
// of the first unconfirmed logout, or of the first logout if all are confirmed, with the warnings and versions of all
// of them. If several logouts fail, RevokeAll prefers a fault of the node to an invalid request, so that the caller
// retries.
func (s *Service) RevokeAll(ctx context.Context, all []Request) (Outcome, error) {
	if len(all) == 0 {
		return Outcome{}, nil
	}
	outs, errs := make([]Outcome, len(all)), make([]error, len(all))
	var others sync.WaitGroup
	for i := 1; i < len(all); i++ {
		others.Go(func() { outs[i], errs[i] = s.Revoke(ctx, all[i]) })
	}
	outs[0], errs[0] = s.Revoke(ctx, all[0])
	others.Wait()

	var (
		err                error
		warnings, versions []string
	)
	for i, out := range outs {
		if err == nil || errs[i] != nil && isInvalid(err) {
			err = errs[i]
		}
		for _, warning := range out.Warnings {
			if !slices.Contains(warnings, warning) {
				warnings = append(warnings, warning)
			}
		}
		if out.Version != "" && len(versions) < MaxVersions {
			versions = append(versions, out.Version)
		}
	}
	out := outs[max(0, slices.IndexFunc(outs, func(o Outcome) bool { return !o.Confirmed }))]
	out.Warnings, out.Version = warnings, strings.Join(versions, ",")
	return out, err
}
