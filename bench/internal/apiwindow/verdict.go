package apiwindow

// This file words the last line of a run.

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// conclude gives the verdict, and returns it as an error if the thief still has access.
func (t *Thief) conclude(r *report.Result, trials Trials) error {
	logouts := count(len(trials), "logout")
	isEndless := trials.count(Trial.IsNeverRefused) > 0
	renewed := trials.count(Trial.isRenewed)

	var remarks string
	if way := trials.otherWay(); way != "" {
		remarks = ". The thief got in with " + way
	}
	if isEndless && t.hasWorkers() {
		remarks += ". It passed again after a refusal: a worker may have missed the logout, " +
			"or a request under way may have saved the session again"
	}
	if caveat := t.client.CheckCaveat(); caveat != "" {
		remarks += ". " + caveat
	}
	switch caveat := t.client.RefreshCaveat(); {
	case caveat != "":
		remarks += ". " + caveat + "; see --refresh"
	case t.client.HasRefresh() && renewed == 0:
		remarks += ". The refresh token was refused"
	case renewed > 0 && isEndless:
		remarks += ". The refresh token outlives the logout too"
	}

	switch {
	case isEndless:
		return r.Fail(errors.New(t.describeEndless(trials) + remarks))
	case renewed > 0:
		return r.Fail(fmt.Errorf("the refresh token outlives the logout: it gave a working token after %d of %s%s",
			renewed, logouts, remarks))
	}
	r.Conclusion = fmt.Sprintf("%s (median of %s)%s.", t.Summary(trials), logouts, remarks)
	if access := t.describeEarlyAccess(trials); access != "" {
		r.Conclusion = fmt.Sprintf("Warning: a thief who refreshes before the logout keeps access: %s. "+
			"The rest holds for the login's own tokens. %s", access, r.Conclusion)
	}
	return nil
}

// describeEarlyAccess says what a refresh before the logout has gained the thief. It returns "" if that is nothing.
func (t *Thief) describeEarlyAccess(trials Trials) string {
	switch early := t.early; {
	case early == nil:
		return ""
	case early.Renewed:
		return "--refresh still gave that thief a working token"
	case early.IsNeverRefused():
		return fmt.Sprintf("the new token still worked %v after the logout", t.timeout)
	case early.HasOutlivedAnswer && early.Window() > trials.longestWindow():
		return fmt.Sprintf("the new token still worked for %s ms", report.Number(measure.Millis(early.Window())))
	}
	return ""
}

// Summary states the median of windows that have all ended, without a full stop. It says that the token "still worked"
// only where checks passed after the logout's answer. Otherwise the time is an upper bound, made mostly of round trips.
func (t *Thief) Summary(trials Trials) string {
	where, who := "the slowest replica", "Every replica"
	if t.client.HasOneURL() {
		where, who = "this URL", "This URL"
	}
	windows := t.Windows(trials)
	untilRefused := func(trial Trial) time.Duration { return trial.Refused }
	refusals := t.distribution("", trials, untilRefused, Trial.IsNeverRefused)
	bound := fmt.Sprintf("%s refused it within %s ms", who, cell(refusals, 0.5))

	switch outlived := trials.count(func(trial Trial) bool { return trial.HasOutlivedAnswer }); {
	case outlived == 0:
		return "The token never passed after its logout's answer. " + bound
	case 2*outlived <= len(trials):
		return fmt.Sprintf("The token still worked after the answer to %s, and the longest window was %s ms. %s",
			count(outlived, "logout"), cell(windows, 1), bound)
	}
	return fmt.Sprintf("After a logout, the token still worked for %s ms at %s", cell(windows, 0.5), where)
}

func (t *Thief) describeEndless(trials Trials) string {
	subject, object := "the token", "this token"
	if trials.otherWay() != "" {
		subject, object = "a part of the login", "the whole login"
	}
	outcome := fmt.Sprintf("%s still worked %v after %d of %s",
		subject, t.timeout, trials.count(Trial.IsNeverRefused), count(len(trials), "logout"))
	hasEndedSomewhere := func(trial Trial) bool { return slices.Contains(trial.Never, false) }
	switch {
	case trials.count(hasEndedSomewhere) == 0:
		return fmt.Sprintf("the logout does not end %s, or needs a longer --time-out: %s", object, outcome)
	case t.client.HasOneURL():
		return "some logouts do not end their token, or need a longer --time-out: " + outcome
	}

	replicas := 0
	for _, d := range t.byReplica(trials) {
		if d.Lost > 0 {
			replicas++
		}
	}
	return fmt.Sprintf("%s, at %d of %d replicas", outcome, replicas, len(t.client.Replicas))
}
