package process

import (
	"sync"
	"sync/atomic"
	"testing"

	"e2e/process/cluster"

	"github.com/stretchr/testify/assert"
)

// A follower that forwards to a member that does not lead yet, or no longer does, tries again.
func TestPDMembersForwardAcrossElections(t *testing.T) {
	c := start(t, 3, 1)
	var stop atomic.Bool
	var answered atomic.Int64
	var readers sync.WaitGroup
	defer readers.Wait()
	defer stop.Store(true)
	for _, member := range c.PDs {
		readers.Go(func() {
			for !stop.Load() {
				if err := cluster.Call("GET", member.Addrs[0], "/pd/api/v1/stores", "", nil); err == nil {
					answered.Add(1)
				} else if !assert.NotContains(t, err.Error(), "ErrRedirect") {
					return
				}
			}
		})
	}
	for range 10 {
		await(t, "the leader to resign", func() bool { return c.Admin("POST", "/pd/api/v1/leader/resign", "", nil) == nil })
		before := answered.Load()
		await(t, "answers of the next one", func() bool { return t.Failed() || answered.Load() > before+100 })
	}
}
