package gossiptest

import (
	"math"
	"math/rand/v2"
	"time"
)

// Network is a latency model of a data centre, which [Spread] and the benchmarks use. It is not a measurement.
//
//   - The one-way latency between two machines is log-normal with median Median. Its 99th percentile is e^(2.33
//     Sigma) times the median.
//   - A broadcast is sent to one receiver after another. Each memberlist datagram takes SendCost, and each copy
//     that the NATS server writes takes FanCost.
//   - A datagram is lost with probability Loss. NATS uses TCP, so a lost segment is delayed instead: by RTO, and
//     by twice the previous delay for each further loss.
type Network struct {
	Median            time.Duration
	Sigma             float64
	SendCost, FanCost time.Duration
	RTO               time.Duration
	Loss              float64
}

// LAN returns a Network for one data centre with the given loss rate. SendCost is the time of a system call that
// sends 100 bytes, and FanCost is the NATS server's time for each subscriber, both as observed on two virtual
// cores. RTO is Linux's minimum retransmission timeout.
func LAN(loss float64) Network {
	return Network{
		Median: 150 * time.Microsecond, Sigma: 0.5, SendCost: 5 * time.Microsecond, FanCost: time.Microsecond,
		RTO: 200 * time.Millisecond, Loss: loss,
	}
}

// OneWay returns a random one-way latency.
func (n Network) OneWay(rng *rand.Rand) time.Duration {
	return time.Duration(float64(n.Median) * math.Exp(n.Sigma*rng.NormFloat64()))
}

// Datagram returns a random latency for the i-th datagram of a broadcast, and whether the datagram arrives.
func (n Network) Datagram(rng *rand.Rand, i int) (after time.Duration, arrives bool) {
	return time.Duration(i+1)*n.SendCost + n.OneWay(rng), rng.Float64() >= n.Loss
}

// Published returns a random latency for a message that the NATS server forwards to its i-th subscriber.
func (n Network) Published(rng *rand.Rand, i int) time.Duration {
	return n.segment(rng) + time.Duration(i+1)*n.FanCost + n.segment(rng)
}

func (n Network) segment(rng *rand.Rand) time.Duration {
	after := n.OneWay(rng)
	for wait := n.RTO; rng.Float64() < n.Loss; wait *= 2 {
		after += wait
	}
	return after
}
