package stress

// This file decides whether a load has failed, and why.

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// failure returns why the run has failed, or nil.
func (d *driver) failure(answered int64) error {
	fault := d.fault()
	switch {
	case d.isInterrupted && fault != nil:
		return fmt.Errorf("%w; the run was then %w", fault, report.ErrInterrupted)
	case d.isInterrupted:
		return fmt.Errorf("%w, and only a complete run can pass; none of the %d answers so far was wrong",
			report.ErrInterrupted, d.tally.Total())
	case fault != nil:
		return fault
	}
	return d.lackOfEvidence(answered)
}

// fault returns an error if an answer was wrong, unexpected or a rate limit.
func (d *driver) fault() error {
	fault := d.wrongAnswers()
	if fault == nil && d.first != nil {
		fault = fmt.Errorf("not all requests succeeded, the first: %w", d.first)
	}

	rateLimit := d.site.rateLimit()
	switch {
	case fault != nil && rateLimit != nil: // A rate limit must not hide a logged-out token that passes.
		return fmt.Errorf("%w; %w", fault, rateLimit)
	case fault != nil:
		return fault
	}
	return rateLimit
}

// lackOfEvidence returns an error if the run has judged too little to pass.
func (d *driver) lackOfEvidence(answered int64) error {
	if api := d.site.api; api != nil {
		description, areTooMany := api.withoutVerdict()
		hasSentLogouts := d.mix[opLogout]+d.mix[opEverywhere] > 0 // tryRoutes sends them even in the shortest run.
		switch {
		case hasSentLogouts && d.logouts.Load() == 0:
			return errors.New("no logout was confirmed, so the run could not judge any; 202 is no confirmation. " +
				"Test an API that answers 202 with bench propagation")
		case areTooMany:
			return fmt.Errorf("%s; see the logs of the API, or lower --rate if the machine is overloaded", description)
		case d.isSweepUnanswered:
			return errors.New("none of the final checks got a verdict; see the logs of the API")
		}
		if err := d.unansweredKind(); err != nil {
			return err
		}
	}

	if idle := d.idle.Load(); idle*100 > answered {
		return fmt.Errorf("%d requests of %d found no user or token to act for, so the load was less than it says: "+
			"raise --users", idle, answered)
	}
	return nil
}

// unansweredKind returns an error if too many requests of one kind have got no verdict.
func (d *driver) unansweredKind() error {
	for _, kind := range slices.Concat(ops, d.site.paths) {
		failed := int64(d.failed[kind])
		if failed <= fewRequests {
			continue
		}
		if all := d.times[kind].TotalCount(); failed*100 > all*maxUnavailablePercentOfKind {
			return fmt.Errorf("%d of %d requests of the kind %q got no verdict: the answer was 202, 408 or 502 to 504, "+
				"or there was none (the limit is %d %%); see the logs of the API",
				failed, all, d.site.labelOf(kind)[0], maxUnavailablePercentOfKind)
		}
	}
	return nil
}

// wrongAnswers returns an error that counts the wrong answers by kind, or nil if all answers were right.
func (d *driver) wrongAnswers() error {
	wrong := d.tally.Wrong()
	if wrong == 0 {
		return nil
	}

	var kinds []string
	for v := measure.Correct + 1; v <= measure.Unanswered; v++ {
		if count := d.tally.Of(v); count > 0 {
			kinds = append(kinds, fmt.Sprint(count, " for a token that was ", v))
		}
	}
	err := fmt.Errorf("%d of %d answers were wrong (%s)", wrong, d.tally.Total(), strings.Join(kinds, "; "))

	if d.site.api == nil || wrong != d.tally.Of(measure.WronglyRefused) {
		return err
	}
	err = fmt.Errorf("%w; if tokens without a readable exp expire during the run, shorten --duration", err)
	if d.maxDevices > 1 {
		return fmt.Errorf("%w; if --logout ends all of a user's sessions, use one account or --tokens-file", err)
	}
	return err
}

// rateLimit returns an error if the site is an API that has answered any request with 429.
func (s *loadSite) rateLimit() error {
	if s.api == nil {
		return nil
	}
	if first := s.api.rateLimit.Load(); first != nil {
		return first
	}
	return nil
}
