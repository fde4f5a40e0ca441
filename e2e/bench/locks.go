package main

import (
	"debug/elf"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// lockTable is the file in which locks/lock_counts.cc counts.
type lockTable struct {
	Counting, Missed, ThreadCount uint64
	ThreadIDs                     [256]uint64
	Locks                         [1 << 16]lockEntry
}

type lockEntry struct {
	Address, Caller, Acquisitions, Waits uint64
	Threads                              [4]uint64 // a bit for each index into ThreadIDs
}

// lockCounts is the path of such a file.
type lockCounts string

func newLockCounts(dir string) (lockCounts, error) {
	path := filepath.Join(dir, "lock-counts")
	return lockCounts(path), os.WriteFile(path, make([]byte, binary.Size(&lockTable{})), 0o644)
}

// count turns counting on or off in the running process.
func (c lockCounts) count(on bool) error {
	file, err := os.OpenFile(string(c), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	var counting uint64
	if on {
		counting = 1
	}
	return binary.Write(file, binary.NativeEndian, counting)
}

func (c lockCounts) read() (*lockTable, error) {
	data, err := os.ReadFile(string(c))
	if err != nil {
		return nil, err
	}
	table := &lockTable{}
	_, err = binary.Decode(data, binary.NativeEndian, table)
	return table, err
}

// takers counts the threads of the given set that took the lock.
func (t *lockTable) takers(lock lockEntry, among map[uint64]bool) (count int) {
	for i, id := range t.ThreadIDs {
		if lock.Threads[i/64]>>(i%64)&1 == 1 && among[id] {
			count++
		}
	}
	return count
}

// functionNames returns what names the function at an address of a running process; for a shared
// library it gives the library's name.
func functionNames(pid int) (func(address uint64) string, error) {
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	if err != nil {
		return nil, err
	}
	program, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
	if err != nil {
		return nil, err
	}
	file, err := elf.Open(fmt.Sprintf("/proc/%d/exe", pid))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	symbols, _ := file.Symbols() // A stripped program is named as a library is.
	return func(address uint64) string {
		path, base := mappingAt(string(maps), address)
		if file.Type == elf.ET_DYN {
			address -= base
		}
		for _, s := range symbols {
			if path == program && s.Value <= address && address < s.Value+s.Size {
				return demangle(s.Name)
			}
		}
		return filepath.Base(path)
	}, nil
}

// mappingAt finds the file that is mapped at an address, and where its first mapping begins.
func mappingAt(maps string, address uint64) (path string, base uint64) {
	bases := map[string]uint64{}
	for line := range strings.Lines(maps) {
		var begin, end uint64
		fields := strings.Fields(line)
		if _, err := fmt.Sscanf(fields[0], "%x-%x", &begin, &end); err != nil || len(fields) < 6 {
			continue
		}
		path = strings.Join(fields[5:], " ")
		if bases[path] == 0 {
			bases[path] = begin
		}
		if begin <= address && address < end {
			return path, bases[path]
		}
	}
	return "unknown", 0
}

func demangle(symbol string) string {
	if name, err := exec.Command("c++filt", "--no-params", symbol).Output(); err == nil {
		symbol = strings.TrimSpace(string(name))
	}
	return fmt.Sprintf("%.100s", symbol)
}
