package cluster

import (
	"testing"
	"time"
)

// HangGuard bounds a wait for something that normally takes a few seconds at most.  It is no latency
// goal: only a hang should reach it, also on a loaded machine.
const HangGuard = time.Minute

// Await polls in the caller's goroutine until happened is true, and fails the test after HangGuard.
func Await(t testing.TB, what string, happened func() bool) {
	t.Helper()
	for deadline := time.Now().Add(HangGuard); !happened(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("not within %s: %s", HangGuard, what)
		}
	}
}
