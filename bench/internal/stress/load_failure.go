package stress

// This file decides whether a load has failed, and why.

import (
	"errors"
	"fmt"
	"strings"

	"rescind/bench/internal/measure"
)

// failure returns why the run has failed, or nil.
func (d *driver) failure(answered int64) error {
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
	case rateLimit != nil:
		return rateLimit
	}
	return d.lackOfEvidence(answered)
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
	}

	if idle := d.idle.Load(); idle*100 > answered {
		return fmt.Errorf("%d requests of %d found no user or token to act for, so the load was less than it says: "+
			"raise --users", idle, answered)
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
			kinds = append(kinds, fmt.Sprint(count, " ", v))
		}
	}
	err := fmt.Errorf("%d of %d answers were wrong (%s)", wrong, d.tally.Total(), strings.Join(kinds, "; "))

	hasSeveralDevices := d.site.api != nil && d.maxDevices > 1
	if hasSeveralDevices && wrong == d.tally.Of(measure.WronglyRefused) {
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
