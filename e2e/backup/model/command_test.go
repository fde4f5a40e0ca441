package model

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// command is a run of tikv-ctl.  Its fields may be read after wait.
type command struct {
	*exec.Cmd
	s              *sequence
	stdout, stderr bytes.Buffer
	ended          chan struct{}
}

var progressLine = regexp.MustCompile(`(?m)^.*: \d+%.*\n`)

// ctl starts a command.
func (s *sequence) ctl(on *site, args ...string) *command {
	s.note("$ %s", strings.ReplaceAll(strings.Join(args, " "), filepath.Dir(s.url), ""))
	args = slices.Concat(args, []string{"--pd", on.PDAddrs(), "--timeout", "60", "-o", "json"})
	c := &command{Cmd: exec.CommandContext(on.guard(), filepath.Join(*bin, "tikv-ctl"), args...), s: s, ended: make(chan struct{})}
	c.Stdout, c.Stderr = &c.stdout, &c.stderr
	must(s.t, c.Start())
	go func() {
		c.Wait()
		close(c.ended)
	}()
	s.t.Cleanup(func() { <-c.ended })
	return c
}

func (c *command) wait() (exitCode int) {
	<-c.ended
	return c.ProcessState.ExitCode()
}

func (c *command) report() {
	c.wait()
	for line := range strings.Lines(progressLine.ReplaceAllString(c.stderr.String(), "")) {
		c.s.note("  %s", strings.TrimSpace(line))
	}
}

// succeeds decodes the output, unless into is nil.
func (c *command) succeeds(into any) {
	c.s.t.Helper()
	if c.report(); c.wait() != 0 {
		c.s.t.Fatalf("the command must succeed, but: %v\n%s%s", c.ProcessState, &c.stderr, &c.stdout)
	}
	if into != nil {
		must(c.s.t, json.Unmarshal(c.stdout.Bytes(), into))
	}
}

func (c *command) failedWith(pattern string) bool {
	return c.wait() == 1 && regexp.MustCompile(pattern).MatchString(c.stderr.String()+c.stdout.String())
}

func (c *command) fails(pattern string) {
	c.s.t.Helper()
	if c.report(); !c.failedWith(pattern) {
		c.s.t.Fatalf("the command must fail with %q, but: %v\n%s%s", pattern, c.ProcessState, &c.stderr, &c.stdout)
	}
}

// runUntil returns at a random moment soon after the command has got somewhere, or when it has ended.
func (c *command) runUntil(reached func() bool) {
	delay := time.Duration(c.s.random.Int64N(int64(time.Millisecond << c.s.random.IntN(9))))
	for !reached() {
		select {
		case <-c.ended:
			return
		case <-time.After(2 * time.Millisecond):
		}
	}
	time.Sleep(delay)
}

// kill requires success of a command that has ended first.
func (c *command) kill() {
	c.s.t.Helper()
	c.Process.Kill()
	if c.wait(); c.ProcessState.String() != "signal: killed" {
		c.succeeds(nil)
		return
	}
	c.report()
	c.s.note("  killed")
}

func withKey(keyFile string, args ...string) []string {
	if keyFile != "" {
		args = append(args, "--encryption-key-file", keyFile)
	}
	return slices.Clip(args)
}
