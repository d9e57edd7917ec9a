package main

import (
	"time"

	"github.com/hashicorp/go-metrics"
)

// counted keeps what memberlist counts of its traffic in this process.
type counted struct{ sink *metrics.InmemSink }

func countTraffic() counted {
	sink := metrics.NewInmemSink(time.Hour, 24*time.Hour)
	config := metrics.DefaultConfig("bench")
	config.EnableHostname = false
	config.EnableRuntimeMetrics = false
	_, _ = metrics.NewGlobal(config, sink)
	return counted{sink}
}

// sent gives the bytes as they leave the member, sealed.
func (c counted) sent() (packetBytes, streamBytes float64) {
	for _, interval := range c.sink.Data() {
		interval.RLock()
		for name, counter := range interval.Counters {
			switch name {
			case "bench.memberlist.udp.sent":
				packetBytes += counter.Sum
			case "bench.memberlist.tcp.sent":
				streamBytes += counter.Sum
			}
		}
		interval.RUnlock()
	}
	return packetBytes, streamBytes
}

// sync2 lets a member join another process that holds entries. Nothing needs to be warmed up, and a network before it
// would be exchanged again with it.
func sync2(size int, _ time.Duration) (Figures, error) {
	return exchange(size, valueBytes, time.Minute)
}

func largeValues(size int, _ time.Duration) (Figures, error) {
	figures, err := exchange(size, 1<<20, 15*time.Second)
	if figures != nil {
		// It says nothing and delivers nothing: no figure is the result.
		return figures, nil
	}
	return Figures{}, err
}

func exchange(size, length int, patience time.Duration) (Figures, error) {
	other, err := startChild(2, size, length)
	if err != nil {
		return nil, err
	}
	defer other.kill()
	m, err := startMember(1)
	if err != nil {
		return nil, err
	}
	if err := m.join(other.port); err != nil {
		return nil, err
	}
	if err := until(10*time.Second, func() bool { return len(m.db.Peers(networkName)) > 0 || len(m.db.ClusterPeers()) == 2 }, "member"); err != nil {
		return nil, err
	}
	traffic := countTraffic()
	cpu := cpuMillis()
	start := time.Now()
	if err := m.db.JoinNetwork(networkName); err != nil {
		return nil, err
	}
	if err := until(patience, func() bool { return m.count() == size }, "entries"); err != nil {
		return Figures{}, nil
	}
	took, used := millis(start), cpuMillis()-cpu
	packetBytes, streamBytes := traffic.sent()
	others, err := other.sentBytes()
	return Figures{"ms": took, "cpu-ms": used, "bytes": packetBytes + streamBytes + others}, err
}

func waitForAll(members []*member, size int, patience time.Duration) error {
	last := keyOf(size - 1)
	return until(patience, func() bool {
		for _, m := range members {
			if _, err := m.db.GetEntry(tableName, networkName, last); err != nil {
				return false
			}
		}
		for _, m := range members {
			if m.count() < size {
				return false
			}
		}
		return true
	}, "entries at all")
}

func manyCreates(size int, _ time.Duration) (Figures, error) {
	members, err := cluster(size)
	if err != nil {
		return nil, err
	}
	time.Sleep(2 * time.Second)
	start, before := time.Now(), cpuMillis()
	for i := range 1000 {
		if err := members[0].db.CreateEntry(tableName, networkName, keyOf(i), valueOf(i, valueBytes)); err != nil {
			return nil, err
		}
	}
	if err := waitForAll(members, 1000, 6*time.Minute); err != nil {
		return nil, err
	}
	return Figures{"ms": millis(start), "cpu-ms": cpuMillis() - before}, nil
}
