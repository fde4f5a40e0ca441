package process

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"e2e/process/cluster"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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

// Until the election, a follower still takes the failed member for the leader.
func TestPDMembersForwardPastAFailedLeader(t *testing.T) {
	for name, test := range map[string]struct {
		fail               func(*cluster.Process)
		method, path, body string
	}{
		"a read after a kill":   {(*cluster.Process).Kill, "GET", "/pd/api/v1/stores", ""},
		"a change after a kill": {(*cluster.Process).Kill, "POST", "/pd/api/v1/config", `{"leader-schedule-limit": 7}`},
		"a read after a pause":  {(*cluster.Process).Pause, "GET", "/pd/api/v1/stores", ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, 3, 1)
			failed := leader(t, c)
			test.fail(failed)
			defer failed.Kill()
			var callers sync.WaitGroup
			defer callers.Wait()
			for _, member := range c.PDs {
				if member == failed {
					continue
				}
				callers.Go(func() {
					var err error
					// After a split vote, the election can outlast a follower's wait.
					for range 20 {
						err = cluster.Call(test.method, member.Addrs[0], test.path, test.body, nil)
						if err == nil || !strings.Contains(err.Error(), "503 Service Unavailable") {
							break
						}
					}
					assert.NoError(t, err)
				})
			}
		})
	}
}

// The resumed leader refuses the change.  Its caller has long given up, so the follower must not offer it to the next.
func TestPDMembersDropAChangeThatAPausedLeaderHeld(t *testing.T) {
	const path = "/pd/api/v1/config/schedule"
	c := start(t, 3, 1)
	paused := leader(t, c)
	follower := c.PDs[(slices.Index(c.PDs, paused)+1)%3].Addrs[0]
	paused.Pause()
	defer paused.Resume()
	held := make(chan error, 1)
	go func() { held <- cluster.Call("POST", follower, path, `{"leader-schedule-limit": 7}`, nil) }()
	// Longer than a follower waits for a leader.
	select {
	case err := <-held:
		held <- err // The election came first, so nothing was held.
	case <-time.After(6 * time.Second):
	}
	await(t, "a newer change", func() bool {
		return cluster.Call("POST", follower, path, `{"leader-schedule-limit": 8}`, nil) == nil
	})
	paused.Resume()
	t.Log("the first change:", <-held)
	var schedule map[string]any
	await(t, "the settings", func() bool { return cluster.Call("GET", follower, path, "", &schedule) == nil })
	assert.EqualValues(t, 8, schedule["leader-schedule-limit"])
}

// The pause is meant to end before an election, so that the leader itself finds the change when it resumes.
func TestPDMembersDropAChangeWhoseClientHasLeft(t *testing.T) {
	const path = "/pd/api/v1/config/schedule"
	c := start(t, 3, 1)
	paused := leader(t, c)
	follower := c.PDs[(slices.Index(c.PDs, paused)+1)%3].Addrs[0]
	conn, err := net.Dial("tcp", follower)
	require.NoError(t, err)
	defer conn.Close()
	body := `{"leader-schedule-limit": 7}` + strings.Repeat(" ", 0x4000) // The size marks its connection.
	request, err := http.NewRequest("POST", "http://"+follower+path, strings.NewReader(body))
	require.NoError(t, err)
	paused.Pause()
	defer paused.Resume()
	require.NoError(t, request.Write(conn))
	// Closing only this side shows when the follower is done with the request.
	require.NoError(t, conn.(*net.TCPConn).CloseWrite())
	answer := make(chan []byte, 1)
	go func() {
		text, _ := io.ReadAll(conn)
		answer <- text
	}()
	await(t, "the follower to close its side too", func() bool { return len(answer) > 0 || hasClosedClient(t, paused.Direct()) })
	time.Sleep(300 * time.Millisecond) // A server takes a client for gone only after its request has waited.
	paused.Resume()
	assert.NotRegexp(t, "200 OK|no answer within", string(<-answer))
	var schedule map[string]any
	await(t, "the settings", func() bool { return cluster.Call("GET", follower, path, "", &schedule) == nil })
	assert.NotEqualValues(t, 7, schedule["leader-schedule-limit"])
}

// hasClosedClient tells whether a connection to this address is in the state CLOSE_WAIT, with 0x4000 to 0x4FFF
// bytes unread.
func hasClosedClient(t *testing.T, address string) bool {
	table, err := os.ReadFile("/proc/net/tcp")
	require.NoError(t, err)
	return regexp.MustCompile(fmt.Sprintf(`:%04X \w+:\w+ 08 \w+:00004`, netip.MustParseAddrPort(address).Port())).Match(table)
}
