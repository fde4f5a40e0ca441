package badinput

import (
	"fmt"
	"os"
	"strings"
	"time"

	"e2e/process/cluster"
)

// footprint is what a server holds, in KiB.
type footprint struct {
	inUse     int64 // By a store's own count; PD keeps none.
	anonymous int64 // By the kernel's: with what the allocator keeps for later.
}

// Memory is back when a server uses no more than 2 % more than before, or 1.5 MiB: memtables grow by one.  The kernel's count follows later and less exactly, since the allocator keeps what its
// threads may ask for again: tcmalloc up to 8 MiB for all, PD's malloc less.
const (
	allowedPercent  = 2
	allowedInUse    = 1536
	allowedByStores = 8 << 10
	allowedByPD     = 2 << 10
	settleFor       = 12 * time.Second
)

// grown tells by how much now is beyond what is allowed; "" when it is not.
func (now footprint) grown(before footprint) string {
	slack := int64(allowedByStores)
	if before.inUse == 0 {
		slack = allowedByPD
	}
	beyond := func(now, before, slack int64) bool {
		return now > before+max(before*allowedPercent/100, slack)
	}
	if beyond(now.inUse, before.inUse, allowedInUse) {
		return fmt.Sprintf("in use were %d KiB, are %d", before.inUse, now.inUse)
	}
	if beyond(now.anonymous, before.anonymous, slack) {
		return fmt.Sprintf("memory was %d KiB, is %d", before.anonymous, now.anonymous)
	}
	return ""
}

func (r *rig) footprint(p *cluster.Process) footprint {
	f := footprint{anonymous: anonymousKiB(p.Pid())}
	if p != r.pd {
		f.inUse = int64(counter(p.Addrs[1], `tikv_allocator_stats{type="allocated"}`)) >> 10
	}
	return f
}

// settled waits until memory no longer falls.
func (r *rig) settled(p *cluster.Process) footprint {
	least := r.footprint(p)
	for same := 0; same < 4; same++ {
		time.Sleep(50 * time.Millisecond)
		if now := r.footprint(p); now.anonymous < least.anonymous*99/100 || now.inUse < least.inUse*99/100 {
			least, same = now, 0
		}
	}
	return least
}

// back waits until a server holds what it held before, but not for ever.
func (r *rig) back(p *cluster.Process, before footprint, limit time.Duration) footprint {
	deadline := time.Now().Add(limit)
	for {
		now := r.footprint(p)
		if now.grown(before) == "" || time.Now().After(deadline) {
			return now
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// anonymousKiB is what the process holds itself; pages of its program that were read in on first use
// are not counted.
func anonymousKiB(pid int) int64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for _, line := range strings.Split(string(text), "\n") {
		if rest, ok := strings.CutPrefix(line, "RssAnon:"); ok {
			var kib int64
			_, _ = fmt.Sscan(rest, &kib)
			return kib
		}
	}
	return 0
}

func watchPeak(pid int, stop chan struct{}) chan int64 {
	out := make(chan int64, 1)
	go func() {
		peak := int64(0)
		for {
			peak = max(peak, anonymousKiB(pid))
			select {
			case <-stop:
				out <- peak
				return
			case <-time.After(5 * time.Millisecond):
			}
		}
	}()
	return out
}
