package main

import (
	"encoding/json"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/moby/moby/v2/daemon/libnetwork/networkdb"
)

// A process with members for ../start-stop, which follows the orders of orders.ts there.

const hostPort = 7946

type place struct{ Name, Address string }

type order struct {
	Do      string
	Places  []place
	Place   place
	Seed    string
	Running []string
	Count   int
}

// A listing member follows the table of instances, as a caller does.
type listing struct {
	db    *networkdb.NetworkDB
	place place
	// The instances of other members, of which alone the watch tells.
	others int
}

type host struct {
	changed  *sync.Cond
	members  []*listing
	removals int
}

func hostMembers() {
	// There is a process for each core. Further threads would only spend processor time on looking for work, and with
	// the default, a small heap is collected far more often than Node's.
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400)
	h := &host{changed: sync.NewCond(&sync.Mutex{})}
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var next order
		if input.Decode(&next) != nil {
			return
		}
		h.obey(next)
		h.changed.L.Lock()
		removals := h.removals
		h.changed.L.Unlock()
		must(output.Encode(map[string]any{"cpuMs": cpuMillis(), "removals": removals}))
	}
}

func (h *host) obey(next order) {
	switch next.Do {
	case "add":
		// A member that joins its network before its cluster exchanges no tables, so the cluster forms sooner.
		for _, where := range next.Places {
			must(h.add(where).db.JoinNetwork(networkName))
		}
		h.each(func(m *listing) { m.joinThrough(next.Seed) })
	case "meet":
		h.each(func(m *listing) {
			for len(m.db.Peers(networkName)) < next.Count {
				m.joinThrough(next.Seed)
				time.Sleep(time.Second)
			}
		})
	case "publish":
		h.each((*listing).publish)
	case "start":
		// Join contacts every address that it gets, so it gets one. The entry comes before JoinNetwork, whose
		// exchanges then carry it sooner than gossip would.
		m := h.add(next.Place)
		must(m.db.Join(next.Running[:1]))
		m.publish()
		must(m.db.JoinNetwork(networkName))
	case "stop":
		h.each(func(m *listing) { m.db.Close() })
	case "list":
		h.awaitListed(next.Count)
	}
}

func (h *host) add(where place) *listing {
	c := networkdb.DefaultConfig()
	c.NodeID, c.Hostname = where.Name, where.Name
	c.BindAddr, c.AdvertiseAddr, c.BindPort = where.Address, where.Address, hostPort
	c.Keys = [][]byte{clusterKey}
	db, err := networkdb.New(c)
	must(err)
	m := &listing{db: db, place: where}
	h.members = append(h.members, m)
	watch, _ := db.Watch(tableName, networkName)
	go func() {
		for event := range watch.C {
			h.count(m, event.(networkdb.WatchEvent))
		}
	}()
	return m
}

func (h *host) count(m *listing, event networkdb.WatchEvent) {
	h.changed.L.Lock()
	defer h.changed.L.Unlock()
	if event.IsCreate() {
		m.others++
	} else if event.IsDelete() {
		m.others--
		h.removals++
	}
	h.changed.Broadcast()
}

func (h *host) awaitListed(count int) {
	h.changed.L.Lock()
	defer h.changed.L.Unlock()
	for at := 0; at < len(h.members); at++ {
		if h.members[at].others+1 != count {
			h.changed.Wait()
			at = -1
		}
	}
}

// each does the work for all members at once, because most of Go's calls wait for gossip.
func (h *host) each(work func(*listing)) {
	var group sync.WaitGroup
	for _, m := range h.members {
		group.Go(func() { work(m) })
	}
	group.Wait()
}

// joinThrough ignores errors: Join reports a timeout if its announcement waits behind others, and "meet" checks the result.
func (m *listing) joinThrough(seed string) {
	if seed != m.place.Address {
		_ = m.db.Join([]string{seed})
	}
}

func (m *listing) publish() {
	at, _ := strconv.Atoi(strings.TrimLeft(m.place.Name, "d"))
	must(m.db.CreateEntry(tableName, networkName, m.place.Name, valueOf(at, valueBytes)))
}

func must(err error) {
	if err != nil {
		fail(err)
	}
}
