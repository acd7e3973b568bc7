package cluster

import (
	"testing"
	"time"
)

// The nodes are configured as those of 'rescind dev', and start and stop together.
func TestHealthyClusterWarnsOfNothing(t *testing.T) {
	inVirtualTimeWithNATS(t, testHealthyClusterWarnsOfNothing)
}

func testHealthyClusterWarnsOfNothing(t *testing.T) {
	var log warningLog
	jetStream := startJetStream(t, freeAddr(t), t.TempDir())
	r := newRigWith(t, 3, true, false, func(c *Config) {
		c.Members = []string{"n0", "n1", "n2"}
		c.NATS = &NATS{URL: jetStream.ClientURL()}
		c.OneTime = &OneTime{}
		c.Logger = log.logger()
	})
	time.Sleep(time.Minute)
	r.stopTogether(0, 1, 2)

	if logged := log.take(); logged != "" {
		t.Error(logged)
	}
}
