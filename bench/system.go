package main

import (
	"fmt"
	"slices"
)

// readersOfProc are the commands that take some of their figures from /proc.
var readersOfProc = []string{
	"compare", "consume", "durable", "fleet", "follow", "followers", "front", "growth", "issuer", "replicas",
	"sessions", "start",
}

// warningOn returns what the command cannot measure on an operating system, or "".
func (c command) warningOn(system string) string {
	if system == "linux" || !slices.Contains(readersOfProc, c.name) {
		return ""
	}
	return fmt.Sprintf("bench %s needs Linux to measure processor time and memory. On %s, a 0 among those figures "+
		"means unknown.", c.name, system)
}
