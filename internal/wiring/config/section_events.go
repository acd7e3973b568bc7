package config

import (
	"time"

	"rescind/internal/base/defaults"
)

// Events holds the settings of the section events.
type Events struct {
	Email    string
	PollWait time.Duration
	PollMax  int

	ReceiversFile string // empty: no receiver is notified of revocations
	QueueBytes    int
}

func eventRows(c *Config) []setting {
	return []setting{
		row("events.email", "refuse", choice(&c.Events.Email, "refuse", "subject"),
			"how to treat security events that identify a user by email address: refuse, or subject (use the address as the "+
				"sub of your tokens)", live),
		row("events.receivers-file", "", text(&c.Events.ReceiversFile, anyText),
			"YAML file with the list of receivers that are notified of revocations by security events; requires "+
				"oauth.issuer and oauth.key-file", perNode).entries(described(receiverFields)),
		row("events.queue-bytes", defaults.QueueBytes, number(&c.Events.QueueBytes, 1, unbounded),
			"maximum bytes of events queued for one receiver; above this, the oldest events are dropped"),
		row("events.poll-wait", defaults.PollWait, duration(&c.Events.PollWait, time.Second, defaults.MaxPollWait),
			"timeout of a poll for security events, at most 5m; must exceed the transmitter's long-poll timeout", live),
		row("events.poll-max", defaults.PollEvents, number(&c.Events.PollMax, 1, defaults.MaxPollEvents),
			"maximum number of security events requested in one poll, 1 to 500", live),
	}
}
