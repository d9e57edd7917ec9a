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

// A process with members for ../core, which follows the orders of orders.ts there.

const (
	hostPort     = 7946
	writtenTable = "written"
	timeDigits   = 13
	largeNetwork = "l0a1r2g3e4n5e6t7w8o9r0k1s"
)

type place struct{ Name, Address string }

type order struct {
	Do        string
	Places    []place
	Place     place
	Seed      string
	Running   []string
	Count     int
	PerSecond float64
	Sum       int64
}

// A listing member follows the table of instances, as a caller does.
type listing struct {
	db    *networkdb.NetworkDB
	place place
	// The instances of other members, of which alone the watch tells.
	others int
	// Whether its key of the steady writes exists.
	hasWritten bool
}

type host struct {
	changed  *sync.Cond
	members  []*listing
	removals int
	lags     map[int64]int64
	// The member of "enter".
	guest     *networkdb.NetworkDB
	guestName string
}

func hostMembers() {
	// There is at least a process for each core. Further threads would only spend processor time on looking for work, and with
	// the default, a small heap is collected far more often than Node's.
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400)
	h := &host{changed: sync.NewCond(&sync.Mutex{}), lags: map[int64]int64{}}
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var next order
		if input.Decode(&next) != nil {
			return
		}
		answer := map[string]any{}
		h.obey(next, answer)
		h.changed.L.Lock()
		answer["cpuMs"], answer["removals"] = cpuMillis(), h.removals
		must(output.Encode(answer))
		h.changed.L.Unlock()
	}
}

func (h *host) obey(next order, answer map[string]any) {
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
		if h.guest != nil {
			h.guest.Close()
		}
	case "list":
		h.awaitListed(next.Count)
	case "write":
		answer["sum"] = h.write(next.Count, next.PerSecond)
	case "hold":
		h.each(func(m *listing) {
			for m.sum() != next.Sum {
				time.Sleep(100 * time.Millisecond)
			}
		})
		answer["lags"] = h.lags
	case "enter":
		h.guest, h.guestName = newMember(next.Place), next.Place.Name
		must(h.guest.Join([]string{next.Seed}))
	case "fill":
		must(h.guest.JoinNetwork(largeNetwork))
		(&member{db: h.guest, name: h.guestName}).fill(largeNetwork, next.Count, valueBytes)
	case "fetch":
		// JoinNetwork returns when its exchange has ended. Counting the entries would copy them, so it asks for two.
		must(h.guest.JoinNetwork(largeNetwork))
		for _, at := range []int{0, next.Count - 1} {
			_, err := h.guest.GetEntry(tableName, largeNetwork, keyOf(at))
			must(err)
		}
	}
}

func newMember(where place) *networkdb.NetworkDB {
	c := networkdb.DefaultConfig()
	c.NodeID, c.Hostname = where.Name, where.Name
	c.BindAddr, c.AdvertiseAddr, c.BindPort = where.Address, where.Address, hostPort
	c.Keys = [][]byte{clusterKey}
	db, err := networkdb.New(c)
	must(err)
	return db
}

func (h *host) add(where place) *listing {
	db := newMember(where)
	m := &listing{db: db, place: where}
	h.members = append(h.members, m)
	watch, _ := db.Watch(tableName, networkName)
	go func() {
		for event := range watch.C {
			h.count(m, event.(networkdb.WatchEvent))
		}
	}()
	written, _ := db.Watch(writtenTable, networkName)
	go func() {
		for event := range written.C {
			h.noteLag(event.(networkdb.WatchEvent))
		}
	}()
	return m
}

func timeOf(value []byte) int64 {
	at, _ := strconv.ParseInt(string(value[:timeDigits]), 10, 64)
	return at
}

func (h *host) noteLag(event networkdb.WatchEvent) {
	if event.IsDelete() {
		return
	}
	h.changed.L.Lock()
	defer h.changed.L.Unlock()
	at := timeOf(event.Value)
	h.lags[at] = time.Now().UnixMilli() - at
}

func (h *host) write(count int, perSecond float64) (sum int64) {
	start := time.Now()
	times := map[*listing]int64{}
	for at := range count {
		m, now := h.members[at%len(h.members)], time.Now().UnixMilli()
		value := valueOf(int(now%1_000_000), valueBytes)
		copy(value, strconv.FormatInt(now, 10))
		set := m.db.CreateEntry
		if m.hasWritten {
			set = m.db.UpdateEntry
		}
		must(set(writtenTable, networkName, m.place.Name, value))
		m.hasWritten, times[m] = true, now
		time.Sleep(time.Until(start.Add(time.Duration(float64(at+1) / perSecond * float64(time.Second)))))
	}
	for _, at := range times {
		sum += at
	}
	return sum
}

func (m *listing) sum() (sum int64) {
	for _, entry := range m.db.GetTableByNetwork(writtenTable, networkName) {
		sum += timeOf(entry.Value)
	}
	return sum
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
