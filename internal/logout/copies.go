package logout

import (
	"context"

	"rescind"
	"rescind/internal/nodeapi"
)

// AlsoUnder makes the service carry req out under further issuer names, which its verifier need not know. Those records
// are stored first, so the confirmation of req covers them.
func AlsoUnder(req *Request, issuers []string) { req.alsoUnder = issuers }

// copies returns r.Revocation under each name from AlsoUnder.
func (r Request) copies() (copies []rescind.Revocation) {
	for _, issuer := range r.alsoUnder {
		r.Issuer = issuer
		copies = append(copies, r.Revocation)
	}
	return copies
}

func (r Request) copiedKeys() (keys []rescind.Key) {
	for _, copied := range r.copies() {
		keys = append(keys, copied.Key)
	}
	return keys
}

// suspendCopies stores the suspension of req under each name from AlsoUnder.
func (s *Service) suspendCopies(ctx context.Context, node nodeapi.Suspender, req Request) error {
	req.Ack = rescind.AckLocal
	for _, copied := range req.copies() {
		req.Revocation = copied
		if _, err := s.suspend(ctx, node, req, nil); !nodeapi.Stored(err) {
			return err
		}
	}
	return nil
}
