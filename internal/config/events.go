package config

import "time"

// Events says how security events are taken.
type Events struct {
	Email    string        // "refuse" or "subject"
	PollWait time.Duration // 1s to 5m
	PollMax  int           // 1 to 500

	ReceiversFile string // empty: nobody is told of revocations
	QueueBytes    int    // positive
}

// eventRows are the settings of section events.
func eventRows() []setting {
	return []setting{
		row("events.email", "refuse",
			text(func(c *Config) *string { return &c.Events.Email }, oneOf("refuse", "subject")),
			"how to treat security events that identify a user by email address: refuse, or subject (use the address as "+
				"the sub of your tokens)").live(),
		row("events.receivers-file", "", text(func(c *Config) *string { return &c.Events.ReceiversFile }, anyText),
			"YAML file with the list of receivers that are notified of revocations by security events; requires "+
				"oauth.issuer and oauth.key-file").own().of(described(receiverFields)),
		row("events.queue-bytes", "67108864", count(func(c *Config) *int { return &c.Events.QueueBytes }),
			"maximum bytes of events queued for one receiver; above this, the oldest events are dropped"),
		row("events.poll-wait", "1m",
			duration(func(c *Config) *time.Duration { return &c.Events.PollWait }, time.Second, 5*time.Minute),
			"timeout of a poll for security events, at most 5m; must exceed the transmitter's long-poll timeout").live(),
		row("events.poll-max", "100", between(func(c *Config) *int { return &c.Events.PollMax }, 1, 500),
			"maximum number of security events requested in one poll, 1 to 500").live(),
	}
}
