package onetime

import (
	"context"
	"errors"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"rescind"
)

// ClaimCounter claims the value of the counter record r. It wins only if that value exceeds all values that were
// claimed for r's digest before. The counter occupies one key until r expires, however often it is claimed. The errors
// are those of Claim.
func (s *Store) ClaimCounter(ctx context.Context, r rescind.Record) (won bool, err error) {
	mine := claimOf(r.IssuedBefore)
	winner, err := s.settle(ctx, mine, r.ExpiresAt, func(ctx context.Context) ([]byte, bool, error) {
		return s.attemptCounter(ctx, r, mine)
	})
	return err == nil && winner == nil, err
}

// attemptCounter is like attempt, but replaces a claim of a smaller value by compare-and-set. A lagging replica may
// answer the read with an earlier claim. The write then fails, and the caller tries again.
func (s *Store) attemptCounter(
	ctx context.Context, r rescind.Record, mine []byte,
) (held []byte, mayExist bool, err error) {
	request, cancel := s.request(ctx)
	defer cancel()
	kv, err := s.bucket(request, r.Digest)
	if err != nil {
		return nil, false, s.cause(request, err)
	}
	key := r.Digest.String()
	entry, err := kv.Get(request, key)
	switch {
	case errors.Is(err, jetstream.ErrKeyNotFound):
		if held, mayExist, err = s.attempt(ctx, r.Digest, mine, r.ExpiresAt); err == nil && valueOf(held) < r.IssuedBefore {
			err = errors.New("the counter was read from a replica that is behind")
		}
		return held, mayExist, err
	case err != nil:
		return nil, false, s.cause(request, err)
	case len(entry.Value()) != claimSize:
		return nil, false, errUnknownClaim
	case valueOf(entry.Value()) >= r.IssuedBefore:
		return entry.Value(), true, nil
	}
	// KeyValue.Update would store the key without a TTL, so publish as KeyValue.Create does.
	js := s.js.Load()
	subject := "$KV." + kv.Bucket() + "." + key
	if domain := js.API().Options().Domain; domain != "" {
		subject = "$JS." + domain + ".API." + subject
	}
	_, err = js.API().PublishMsg(request, &nats.Msg{Subject: subject, Data: mine},
		jetstream.WithExpectLastSequencePerSubject(entry.Revision()), jetstream.WithMsgTTL(s.keyTTL(r.ExpiresAt)))
	if err != nil {
		return nil, !notWritten(request, key, err), s.cause(request, err)
	}
	return mine, true, nil
}
