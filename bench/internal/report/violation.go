package report

import "fmt"

// violation is an error about what a run has measured, such as a lost logout.
type violation string

func (v violation) Error() string { return string(v) }

// Violationf returns an error that a command returns after it has measured everything, if the result breaks a
// guarantee. The command fails, but [Publish] saves its run, and the manual quotes the text beside the figures.
func Violationf(format string, args ...any) error { return violation(fmt.Sprintf(format, args...)) }

// RecordOutcome records the error that the run's command has returned, which may be nil or joined from several.
// Anything but a violation marks the run as unfinished. So does a wrapped violation, because it has ended a step.
func (r *Result) RecordOutcome(err error) {
	switch err := err.(type) {
	case nil:
	case violation:
		r.Violations = append(r.Violations, err.Error())
	case interface{ Unwrap() []error }:
		for _, part := range err.Unwrap() {
			r.RecordOutcome(part)
		}
	default:
		r.Unfinished = true
	}
}
