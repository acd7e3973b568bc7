package namekeeper

import (
	"context"
	"slices"
	"time"

	"rescind"
	"rescind/internal/tokens/filing"
)

const (
	// watchEvery is the longest pause of Watch.
	watchEvery = time.Minute

	// watchChangeEvery is the longest pause while a change is declared. Replicas with the former settings may record
	// those again until they have stopped.
	watchChangeEvery = 5 * time.Second

	// watchNameEvery is how often Watch looks whether the recorded issuers have changed, which costs no I/O. Two cases
	// are urgent. A guard without a name misses the logouts under its application's new name until it has seen the
	// change. And if another application has retired a member's name, that member's new replicas cannot start until it
	// has recorded the name again.
	watchNameEvery = time.Second
)

// HasToken reports whether NoteToken has been called.
func (k *Keeper) HasToken() bool { return k.hasToken.Load() }

// NoteToken records that the program has seen a good token. It only wakes Watch, because a check never writes.
func (k *Keeper) NoteToken() {
	if !k.hasToken.Swap(true) {
		k.signal()
	}
}

func (k *Keeper) signal() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

// Watch keeps the recorded issuers up to date until ctx ends. It logs a warning if the program stops matching them.
func (k *Keeper) Watch(ctx context.Context) {
	var logged string
	onProven := k.rules.OnProven
	for pause := time.Second; k.isRequired.Load(); pause = min(2*pause, watchEvery) {
		version := filing.Read(k.node).Version()
		k.Flush(ctx)
		if onProven != nil && k.hasToken.Load() && k.isRecorded.Load() {
			onProven(ctx)
			onProven = nil
		}

		if problem := k.Problem(); problem == nil {
			logged = ""
		} else if problem.Error() != logged {
			logged = problem.Error()
			k.log.Warn("another program has changed the list's issuer names or claims, so some logouts may not apply "+
				"here, and this program would not start again", "cause", logged)
		}

		if k.isDeclared() {
			pause = min(pause, watchChangeEvery)
		}
		if !k.awaitStep(ctx, pause, version) {
			return
		}
	}
}

// awaitStep waits for the next step of Watch, whose last step has seen this version. It returns false if ctx ends.
func (k *Keeper) awaitStep(ctx context.Context, pause time.Duration, version int64) bool {
	mayAdopt := k.rules.Survey != nil && slices.ContainsFunc(k.issuers.Entries(), isUnnamed)
	looks := time.Tick(watchNameEvery)
	elapsed := time.After(pause)
	for {
		select {
		case <-ctx.Done():
			return false
		case <-k.wake:
			return true
		case <-elapsed:
			return true
		case <-looks:
			l := filing.Read(k.node)
			isRetired := func(e filing.Entry) bool { return l.IsRetired(e.Name) }
			if l.Version() != version && (mayAdopt || slices.ContainsFunc(k.issuers.Entries(), isRetired)) {
				return true
			}
		}
	}
}

// Flush takes one step of Watch. The owner of a member calls it before the member stops.
func (k *Keeper) Flush(ctx context.Context) {
	if !k.isRequired.Load() || k.member == nil || k.isLoading() {
		return
	}

	defer k.acquire()()
	if k.isAdopted() { // The application may have been renamed.
		_ = k.surveyLocked(ctx)
	}
	if k.judgeLocked(ctx) == nil && (k.isProvenLocked() || k.holdsFollowersLogouts()) {
		k.passes(k.recordLocked(ctx))
	}
}

// isProvenLocked reports whether the program's settings can be trusted enough to record them: it has seen a valid
// token, has recorded them before, or is part of a declared change.
func (k *Keeper) isProvenLocked() bool {
	return k.hasToken.Load() || k.recorded != nil || k.change == changeDeclared
}

// holdsFollowersLogouts reports whether the program is a server, and the list has records under its names. Such a
// server may never see a token, because its followers take all logouts. It must record its issuers all the same.
func (k *Keeper) holdsFollowersLogouts() bool {
	if k.rules.Role != Server {
		return false
	}
	l := k.list()
	return slices.ContainsFunc(k.issuers.Entries(), func(e filing.Entry) bool { return l.HasRecordsUnder(e.Name) })
}

func (k *Keeper) isAdopted() bool {
	return slices.ContainsFunc(k.issuers.Entries(), func(e filing.Entry) bool { return e.IsAdopted })
}

// mayRecord reports whether the program may record its issuers. Only a member may, and not under an adopted name.
func (k *Keeper) mayRecord() bool {
	return k.member != nil && (k.rules.Role == Guard || k.rules.Role == Server) && !k.isAdopted()
}

// recordLocked records the entries that have changed since the last call, and those whose names the list has lost or
// retired. Before it records for the first time, it checks the program again, and returns a refusal. A failed write is
// no error, because Watch retries it.
func (k *Keeper) recordLocked(ctx context.Context) error {
	if k.recorded == nil && k.mayRecord() {
		k.isJudged = false
		if err := k.judgeLocked(ctx); err != nil {
			return err
		}
	}

	l, entries := filing.Read(k.node), k.issuers.Entries()
	if k.member != nil && k.isAdopted() { // A guard may just have adopted a name.
		windows := filing.DueWindows(l, *k.rows.Load(), entries, time.Unix(k.loadedAt.Load(), 0))
		k.store(ctx, slices.Concat(windows, filing.DueAdoption(l, entries[0]), k.dueStandardClaims(l, entries)))
	}
	mayYetAdopt := k.recorded == nil && k.unread != nil && slices.ContainsFunc(entries, isUnnamed)
	if !k.mayRecord() || mayYetAdopt {
		return nil
	}

	isLost := func(e filing.Entry) bool { return !l.IsActive(e.Name) }
	due := filing.Changed(entries, slices.DeleteFunc(slices.Clone(k.recorded), isLost))
	if k.recorded != nil && len(due) == 0 && k.isDeclared() && k.checkBesideOthers(entries...) != nil {
		k.change = changeDeclared
	}

	var retire []uint32
	if k.change == changeOfUnused {
		retire = l.Abandoned(entries)
	}

	// A declared change, and a change on an empty list, also retire the names that this program lacks. Running replicas
	// with the former settings record their names again, so this is repeated once the declared change has ended.
	if hasEnded := k.hasDeclared && !k.isDeclared(); hasEnded || k.change >= changeOfEmpty {
		due = entries
		retire = append(k.list().Lacked(k.program(entries, k.before)), l.Abandoned(entries)...)
	}
	if !k.recordEntries(ctx, due, retire) {
		return nil
	}

	k.recorded = append([]filing.Entry{}, entries...)
	k.hasDeclared = k.isDeclared() && (k.hasDeclared || k.change == changeDeclared)
	k.change = noChange
	k.isRecorded.Store(true)
	k.isPending.Store(false)
	return nil
}

func isUnnamed(e filing.Entry) bool { return e.IsUnnamed }

// recordEntries stores the facts that record the entries, and that retire the names in retire. It reports success.
func (k *Keeper) recordEntries(ctx context.Context, entries []filing.Entry, retire []uint32) bool {
	l, rows := filing.Read(k.node), *k.rows.Load()
	facts := filing.DueWindows(l, rows, entries, time.Unix(k.loadedAt.Load(), 0), retire...)
	return k.store(ctx, slices.Concat(facts, k.dueStandardClaims(l, entries), filing.Due(l, entries, retire...)))
}

// dueStandardClaims returns the facts by which a service warns that its rollback may look like a script; see
// filing.List.HasServedLikeAScript.
func (k *Keeper) dueStandardClaims(l filing.List, entries []filing.Entry) []filing.Fact {
	if !k.rules.MayBeScript {
		return nil
	}
	return filing.DueStandardClaims(l, *k.rows.Load(), entries)
}

// WindowSince returns since when the refresh window of the issuer with this name applies, or 0.
func (k *Keeper) WindowSince(name string) rescind.Millis {
	if !k.isRequired.Load() {
		return 0
	}

	since, lacksWindow := filing.Read(k.node).CompletedBy(*k.rows.Load()).WindowSince(name)
	recordsWindow := k.mayRecord() || k.member != nil && k.isAdopted()
	if lacksWindow && recordsWindow { // The member is about to record its window.
		return rescind.MillisOf(time.Unix(k.loadedAt.Load(), 0))
	}
	return since
}

// HasWindow reports whether any program has had a refresh window for the issuer with this name.
func (k *Keeper) HasWindow(name string) bool {
	if !k.isRequired.Load() {
		return false
	}
	since, _ := filing.Read(k.node).CompletedBy(*k.rows.Load()).WindowSince(name)
	return since != 0
}

// store reports whether the member has taken the facts. A failure must not fail a logout, so Watch retries.
func (k *Keeper) store(ctx context.Context, facts []filing.Fact) bool {
	ctx, cancel := context.WithTimeout(ctx, callWait)
	defer cancel()

	err := k.member.State(ctx, facts)
	if err != nil {
		k.log.Debug("could not record the issuers", "error", err)
	}
	return err == nil
}
