package main

import (
	"fmt"
	"time"
)

// The plays of ../clusters/networks.bench.ts.
const (
	idleMembers       = 3
	idleEntries       = 10
	networksSettleFor = 30 * time.Second
	networksIdleFor   = 30 * time.Second
)

// tenant gives names of one length, because a bulk sync of NetworkDB also sends the networks whose names begin with its own.
func tenant(at int) string { return fmt.Sprintf("tenant-%04d", at) }

// startHolder starts a member that is alone on so many networks, with so many entries on each.
func startHolder(at, size, entries int) (*member, error) {
	m, err := startMember(at)
	if err != nil {
		return nil, err
	}
	for network := range size {
		if err := m.db.JoinNetwork(tenant(network)); err != nil {
			return nil, err
		}
		for i := range entries {
			if err := m.db.CreateEntry(tableName, tenant(network), keyOf(i), valueOf(i, valueBytes)); err != nil {
				return nil, err
			}
		}
	}
	return m, nil
}

// awaitAll waits until a condition holds for every network.
func awaitAll(size int, holds func(network string) bool, what string) error {
	for at := range size {
		if err := until(joinPatience, func() bool { return holds(tenant(at)) }, what); err != nil {
			return err
		}
	}
	return nil
}

// awaitEntries waits until the member has the entries of every network. JoinNetwork alone does not promise that.
func (m *member) awaitEntries(size, entries int) error {
	hasAll := func(network string) bool { return len(m.db.GetTableByNetwork(tableName, network)) == entries }
	return awaitAll(size, hasAll, "entries")
}

// The members join their networks before their cluster, because each later join would sync all networks so far.
func idleNetworks(size int, _ time.Duration) (Figures, error) {
	traffic := countTraffic()
	first, err := startHolder(1, size, idleEntries)
	if err != nil {
		return nil, err
	}
	var others []*member
	for at := 2; at <= idleMembers; at++ {
		m, err := startHolder(at, size, 0)
		if err != nil {
			return nil, err
		}
		// Join reports a timeout, because its announcement waits behind those of the networks. The entries show that it worked.
		_ = m.join(first.port)
		others = append(others, m)
	}
	for _, m := range others {
		if err := m.awaitEntries(size, idleEntries); err != nil {
			return nil, err
		}
	}
	time.Sleep(networksSettleFor)
	packetBytes, streamBytes := traffic.sent()
	cpu := cpuMillis()
	time.Sleep(networksIdleFor)
	used := cpuMillis() - cpu
	packetBytes2, streamBytes2 := traffic.sent()
	per := networksIdleFor.Seconds() * idleMembers
	bytes := packetBytes2 - packetBytes + streamBytes2 - streamBytes
	return Figures{"cpu-ms-per-s": used / per, "bytes-per-s": bytes / per}, check(bytes > 0, "traffic")
}

func (m *member) joinInTurn(size int) error {
	for at := range size {
		if err := m.db.JoinNetwork(tenant(at)); err != nil {
			return err
		}
	}
	return nil
}

func (m *member) joinAtOnce(size int) error {
	results := make(chan error, size)
	for at := range size {
		go func() { results <- m.db.JoinNetwork(tenant(at)) }()
	}
	for range size {
		if err := <-results; err != nil {
			return err
		}
	}
	return nil
}

// joinsPlay lets a member join all networks of another, which have one entry each. The processor time is that of both.
func joinsPlay(joinAll func(*member, int) error) Play {
	return func(size int, _ time.Duration) (Figures, error) {
		holder, err := startHolder(1, size, 1)
		if err != nil {
			return nil, err
		}
		joiner, err := startMember(2)
		if err != nil {
			return nil, err
		}
		if err := joiner.join(holder.port); err != nil {
			return nil, err
		}
		isKnown := func(network string) bool { return len(joiner.db.Peers(network)) > 0 }
		if err := awaitAll(size, isKnown, "networks"); err != nil {
			return nil, err
		}
		start, cpu := time.Now(), cpuMillis()
		if err := joinAll(joiner, size); err != nil {
			return nil, err
		}
		err = joiner.awaitEntries(size, 1)
		return Figures{"ms": millis(start), "cpu-ms": cpuMillis() - cpu}, err
	}
}
