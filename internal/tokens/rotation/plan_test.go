package rotation

// This file has one table for each case of Token.Plan. A row states the records directly, so it needs no model.

import (
	"testing"
	"time"

	"rescind"
)

// outcome is what a Plan does with a token.
type outcome string

const (
	passes        outcome = "passes, and stores nothing"
	isStored      outcome = "passes, and stores the use"
	isReplay      outcome = "is a replay"
	isSecondChain outcome = "is a replay, with advice on backdating"
)

func outcomeOf(plan Plan) outcome {
	switch {
	case plan.IsReplay && plan.Advice == adviceBackdated:
		return isSecondChain
	case plan.IsReplay:
		return isReplay
	case plan.Retire != nil:
		return isStored
	}
	return passes
}

// planRow is one state of the list. Its token is presented at presentedAt.
type planRow struct {
	name           string
	session        session
	ownUse         rescind.Millis // The token's own record has this time. 0 means that there is no such record.
	lacksIat       bool
	retryUntilUsed bool

	applies bool    // The table's case applies, whether or not an earlier case does too.
	want    outcome // This is the result of all cases together.
}

const (
	presentedAt rescind.Millis = 1_800_000_000_000
	tokenAge                   = time.Hour // This is the age of the presented token in every row.
)

func ago(d time.Duration) rescind.Millis { return presentedAt.Add(-d) }

func presentedToken() *Token {
	return &Token{
		Issuers:     []string{"app"},
		Sessions:    []string{"session"},
		ID:          "presented",
		Fingerprint: 7,
		Stated:      ago(tokenAge),
		Minted:      ago(tokenAge),
		Dated:       ago(tokenAge),
	}
}

// thisToken returns the value of the counter "newest" that names the presented token.
func thisToken(g generation) newest { return presentedToken().asNewest(g) }

// otherToken returns a value in generation 1 that names another token, whose iat is later by the given time.
func otherToken(laterBy time.Duration) newest {
	return newest{iat: presentedToken().iat() + laterBy, fingerprint: 8, generation: 1}
}

func usedAgo(d time.Duration, g generation) uses {
	return uses{first: ago(d), last: ago(d), generation: g}
}

// sampled returns a sample of a token whose iat is later than the presented token's by the given time.
func sampled(laterBy time.Duration, used rescind.Millis) quick {
	return quick{sample: sample{iat: presentedToken().iat() + laterBy, used: used}}
}

// records returns the list that the row describes.
func (row planRow) records(token *Token) list {
	key := firstUse{token: token}.key()
	counters := map[rescind.Key]rescind.Counter{
		key:           row.session.newest.encode(),
		usesKey(key):  row.session.uses.encode(),
		quickKey(key): row.session.quick.encode(),
	}

	records := list{}
	for key, value := range counters {
		if value != 0 {
			records[key] = value.IssuedBefore()
		}
	}
	if row.ownUse != 0 {
		records[token.OwnRecord(row.ownUse, time.Time{}).Key] = row.ownUse
	}
	return records
}

func checkCase(t *testing.T, applies func(presentation) bool, rows []planRow) {
	for _, row := range rows {
		t.Run(row.name, func(t *testing.T) {
			token := presentedToken()
			if row.lacksIat {
				token.Stated = 0
			}
			records := row.records(token)
			options := Options{Now: presentedAt, Grace: grace, RetryUntilUsed: row.retryUntilUsed, StartsCounters: true}

			p := presentation{token: token, session: token.readSession(records), options: options, list: records}
			if got := applies(p); got != row.applies {
				t.Errorf("the case applies: %t, want %t", got, row.applies)
			}
			if got := outcomeOf(token.Plan(records, options)); got != row.want {
				t.Errorf("the token %s; want that it %s", got, row.want)
			}
		})
	}
}

func TestPlanOfARepeatInGrace(t *testing.T) {
	checkCase(t, presentation.isRepeatInGrace, []planRow{{
		name:    "its own record is as old as the grace period",
		ownUse:  ago(grace),
		applies: true,
		want:    passes,
	}, {
		name:   "its own record is older",
		ownUse: ago(grace + time.Millisecond),
		want:   isReplay,
	}, {
		name:    "its use in the counters is as old as the grace period",
		session: session{newest: thisToken(1), uses: usedAgo(grace, 1)},
		applies: true,
		want:    passes,
	}, {
		name:    "its use in the counters is older",
		session: session{newest: thisToken(1), uses: usedAgo(grace+time.Millisecond, 1)},
		want:    isReplay,
	}, {
		name:    "a clearly newer token has been used meanwhile",
		session: session{newest: otherToken(time.Minute), uses: usedAgo(0, 1)},
		ownUse:  ago(time.Second),
		applies: true,
		want:    passes,
	}, {
		name:    "the recent use is that of another token",
		session: session{newest: otherToken(-time.Hour), uses: usedAgo(time.Second, 1)},
		want:    isStored,
	}, {
		name:    "the recent use is of the previous generation",
		session: session{newest: thisToken(2), uses: usedAgo(time.Second, 1)},
		want:    isStored,
	}})
}

func TestPlanOfATokenClearlyOlderThanTheNewest(t *testing.T) {
	clearlyNewer := session{newest: otherToken(sameAge + time.Second), uses: usedAgo(time.Minute, 1)}
	checkCase(t, presentation.isClearlyOlderThanNewest, []planRow{{
		name:    "the newest token is later by more than sameAge",
		session: clearlyNewer,
		applies: true,
		want:    isReplay,
	}, {
		name:    "the newest token is later by sameAge",
		session: session{newest: otherToken(sameAge), uses: usedAgo(time.Minute, 1)},
		want:    isStored,
	}, {
		name:           "RetryUntilUsed does not excuse it",
		session:        clearlyNewer,
		ownUse:         ago(time.Minute),
		retryUntilUsed: true,
		applies:        true,
		want:           isReplay,
	}, {
		name:     "it has no iat",
		session:  clearlyNewer,
		lacksIat: true,
		want:     isStored,
	}})
}

func TestPlanOfATokenThatIsBeingReplacedAsNewest(t *testing.T) {
	checkCase(t, presentation.isBeingReplacedAsNewest, []planRow{{
		name:    "uses is one generation ahead",
		session: session{newest: thisToken(1), uses: usedAgo(0, 2)},
		applies: true,
		want:    isReplay,
	}, {
		name:    "the generation has wrapped around",
		session: session{newest: thisToken(3), uses: usedAgo(0, 0)},
		applies: true,
		want:    isReplay,
	}, {
		name:    "uses is one generation behind",
		session: session{newest: thisToken(2), uses: usedAgo(tokenAge, 1)},
		want:    isStored,
	}, {
		name:    "its predecessor is the one that is being replaced",
		session: session{newest: otherToken(-time.Hour), uses: usedAgo(0, 2)},
		want:    isStored,
	}})
}

func TestPlanOfALateRepeat(t *testing.T) {
	const used = 10 * time.Minute
	predecessor := otherToken(-time.Hour)
	checkCase(t, presentation.isLateRepeat, []planRow{{
		name: "no record names it",
		want: isStored,
	}, {
		name:    "without RetryUntilUsed",
		session: session{newest: thisToken(1), uses: usedAgo(used, 1)},
		applies: true,
		want:    isReplay,
	}, {
		name:           "its use in the counters is the last",
		session:        session{newest: thisToken(1), uses: usedAgo(used, 1)},
		retryUntilUsed: true,
		applies:        true,
		want:           passes,
	}, {
		name:           "another use has followed its use in the counters",
		session:        session{newest: thisToken(1), uses: uses{first: ago(used), last: ago(used) + 1, generation: 1}},
		retryUntilUsed: true,
		applies:        true,
		want:           isReplay,
	}, {
		name:           "its own record has the last use",
		session:        session{uses: usedAgo(used, 0)},
		ownUse:         ago(used),
		retryUntilUsed: true,
		applies:        true,
		want:           passes,
	}, {
		name:           "another use has followed its own record",
		session:        session{uses: usedAgo(used, 0)},
		ownUse:         ago(used) - 1,
		retryUntilUsed: true,
		applies:        true,
		want:           isReplay,
	}, {
		name:           "a slow clock has dated its use before that of its predecessor",
		session:        session{newest: predecessor, uses: usedAgo(used, 1)},
		ownUse:         ago(used + time.Second),
		retryUntilUsed: true,
		applies:        true,
		want:           passes,
	}, {
		name:           "the counters have missed its use",
		session:        session{newest: predecessor, uses: usedAgo(used, 1)},
		ownUse:         ago(used) + 1,
		retryUntilUsed: true,
		applies:        true,
		want:           isReplay,
	}})
}

func TestPlanOfATokenWithASuccessorAtALaggingReplica(t *testing.T) {
	checkCase(t, presentation.hasSuccessorAtLaggingReplica, []planRow{{
		name:           "the successor's use is as old as the grace period",
		session:        session{newest: thisToken(2), uses: usedAgo(grace, 1)},
		retryUntilUsed: true,
		applies:        true,
		want:           passes,
	}, {
		name:           "the successor's use is older",
		session:        session{newest: thisToken(2), uses: usedAgo(grace+time.Millisecond, 1)},
		retryUntilUsed: true,
		applies:        true,
		want:           isReplay,
	}, {
		name:           "the last use may be that of its predecessor",
		session:        session{newest: thisToken(2), uses: usedAgo(tokenAge-chainGap, 1)},
		retryUntilUsed: true,
		want:           isStored,
	}, {
		name:    "without RetryUntilUsed",
		session: session{newest: thisToken(2), uses: usedAgo(time.Minute, 1)},
		want:    isStored,
	}})
}

func TestPlanOfATokenThatASampleHasLeftBehind(t *testing.T) {
	const clearly = sameAge + time.Second
	sampleOfPredecessor := sampled(-time.Second, ago(tokenAge))
	checkCase(t, presentation.isLeftBehindBySample, []planRow{{
		name:    "a clearly newer token was sampled before the grace period",
		session: session{quick: sampled(clearly, ago(grace+time.Second))},
		applies: true,
		want:    isReplay,
	}, {
		name:    "that sample is as old as the grace period",
		session: session{quick: sampled(clearly, ago(grace))},
		want:    passes,
	}, {
		name:    "the sampled token is later by only sameAge",
		session: session{quick: sampled(sameAge, ago(grace+time.Second))},
		want:    isStored,
	}, {
		name:     "it has no iat",
		session:  session{quick: sampled(clearly, ago(grace+time.Second))},
		lacksIat: true,
		want:     isStored,
	}, {
		name:    "the session has slowed down, and a slightly newer token is the newest",
		session: session{newest: otherToken(time.Second), uses: usedAgo(time.Minute, 1), quick: sampleOfPredecessor},
		applies: true,
		want:    isReplay,
	}, {
		name:    "it may be the successor of the newest token, from a slower clock",
		session: session{newest: otherToken(time.Second), uses: usedAgo(tokenAge, 1), quick: sampleOfPredecessor},
		want:    isStored,
	}, {
		name:    "it may have copied the iat of the newest token",
		session: session{newest: otherToken(0), uses: usedAgo(time.Minute, 1), quick: sampleOfPredecessor},
		want:    isStored,
	}})
}

func TestPlanOfATokenOfASecondChain(t *testing.T) {
	older := otherToken(-time.Hour)
	usedMuchLater := usedAgo(tokenAge-chainGap-time.Millisecond, 1)
	checkCase(t, presentation.isOfSecondChain, []planRow{{
		name:           "it was minted more than chainGap before the last use",
		session:        session{newest: older, uses: usedMuchLater},
		retryUntilUsed: true,
		applies:        true,
		want:           isSecondChain,
	}, {
		name:           "it was minted chainGap before the last use",
		session:        session{newest: older, uses: usedAgo(tokenAge-chainGap, 1)},
		retryUntilUsed: true,
		want:           isStored,
	}, {
		name:    "without RetryUntilUsed",
		session: session{newest: older, uses: usedMuchLater},
		want:    isStored,
	}, {
		name:           "it has copied its iat",
		session:        session{newest: otherToken(0), uses: usedMuchLater},
		retryUntilUsed: true,
		want:           isStored,
	}, {
		name:           "it has no iat",
		session:        session{newest: older, uses: usedMuchLater},
		lacksIat:       true,
		retryUntilUsed: true,
		want:           isStored,
	}, {
		name:           "only one record of the last use has arrived",
		session:        session{newest: older, uses: usedAgo(0, 2)},
		retryUntilUsed: true,
		want:           isStored,
	}})
}
