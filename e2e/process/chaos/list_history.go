package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// modeCounts are the outcomes of the list-append transactions of one mode.
type modeCounts struct {
	Mode string
	// Committed counts only those that used the mode's protocol and, unless it is a snapshot, appended.
	Committed, CommittedOtherwise, Failed, Unknown int
	Deaths                                         int // Of their clients.
}

// checkerCounts is the first line that check-list-append prints.
type checkerCounts struct {
	Committed, Failed, Unknown, Dependencies int
	UnknownCommitted                         int `json:"unknown_committed"`
	WriteSkews                               int `json:"write_skews"`
}

// listHistory writes transactions to a file, and has the simulator's checker check it in the end.
type listHistory struct {
	checker string
	file    *os.File
	checked checkerCounts

	mu    sync.Mutex // Guards out and modes.
	out   *bufio.Writer
	modes []modeCounts // As in activeListModes.
}

func activeListModes() []mode {
	if *pythonCommand == "" {
		return listModes
	}
	return slices.Concat(listModes, pythonModes)
}

func newListHistory(bin, dir string) (h *listHistory, err error) {
	h = &listHistory{}
	if h.checker, err = exec.LookPath(filepath.Join(bin, "check-list-append")); err != nil {
		return nil, err
	}
	if h.file, err = os.Create(filepath.Join(dir, "list-append.txt")); err != nil {
		return nil, err
	}
	h.out = bufio.NewWriter(h.file)
	for _, m := range activeListModes() {
		h.modes = append(h.modes, modeCounts{Mode: m.name})
	}
	return h, nil
}

func (h *listHistory) add(t *listTxn, line []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, _ = h.out.Write(line) // Flush returns the error again.
	switch counts := &h.modes[slices.Index(activeListModes(), t.mode)]; {
	case t.outcome == outcomeFailed:
		counts.Failed++
	case t.outcome == outcomeUnknown:
		counts.Unknown++
	case t.fellBack || len(t.appended) == 0 && t.mode != snapshot:
		counts.CommittedOtherwise++
	default:
		counts.Committed++
	}
	if t.client.life.dead.Load() {
		h.modes[slices.Index(activeListModes(), t.mode)].Deaths++
	}
}

// check returns the anomalies, and the reasons why a run of this length tested too little.
func (h *listHistory) check(length time.Duration) []string {
	anomalies, err := h.runChecker()
	if err != nil {
		return []string{"the history was not checked: " + err.Error()}
	}
	return append(anomalies, yieldShortfalls(h.modes, h.checked, length)...)
}

func (h *listHistory) runChecker() (anomalies []string, err error) {
	defer h.file.Close()
	if err := h.out.Flush(); err != nil {
		return nil, err
	}
	if _, err := h.file.Seek(0, 0); err != nil {
		return nil, err
	}
	var complaint strings.Builder
	cmd := exec.Command(h.checker)
	cmd.Stdin, cmd.Stderr = h.file, &complaint
	out, err := cmd.Output()
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	if bad := json.Unmarshal([]byte(lines[0]), &h.checked); bad != nil || err != nil && len(lines) == 1 {
		return nil, fmt.Errorf("%s: %w: %s", h.checker, errors.Join(err, bad), &complaint)
	}
	return lines[1:], nil
}

// yieldShortfalls keeps a history that is empty, or lacks a mode, from passing.
func yieldShortfalls(modes []modeCounts, checked checkerCounts, length time.Duration) (shortfalls []string) {
	require := func(what string, got, least int) {
		if got < least {
			shortfalls = append(shortfalls, fmt.Sprintf("too little was tested: %d %s, and at least %d are needed", got, what, least))
		}
	}
	minutes, recorded, deaths := max(1, int(length/time.Minute)), 0, 0
	for _, m := range modes {
		require("commits in mode "+m.Mode, m.Committed, minutes)
		recorded += m.Committed + m.CommittedOtherwise + m.Failed + m.Unknown
		deaths += m.Deaths
	}
	require("clients died", deaths, minutes)
	require("transactions reached the checker", checked.Committed+checked.Failed+checked.Unknown, recorded)
	require("transactions committed", checked.Committed, max(int(length/time.Second), recorded/5))
	require("dependencies", checked.Dependencies, checked.Committed)
	return shortfalls
}

func (h *listHistory) summary() string {
	c := h.checked
	return fmt.Sprintf("list-append: %d committed, %d failed, %d unknown (%d of them committed); %d dependencies, %d write skews",
		c.Committed, c.Failed, c.Unknown, c.UnknownCommitted, c.Dependencies, c.WriteSkews)
}
