package power

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// kind of a record; numbers are those of e2e/shim/journal.h.
type kind uint32

const (
	kOpen kind = iota + 1
	kClose
	kWrite
	kTruncate
	kAllocate
	kSyncBegin
	kSyncEnd
	kRename
	kUnlink
	kMkdir
	kRmdir
	kLink
)

// record is one operation of a process on its files; the fields' meaning depends on the kind.
type record struct {
	kind    kind
	fd      int32
	time    int64 // CLOCK_MONOTONIC, ns
	a, b    uint64
	c       uint32
	payload []byte
}

// readJournal reads what a process has recorded.  A torn last record is left out: its operation has
// not returned.
func readJournal(path string) ([]record, error) {
	f, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	in := bufio.NewReaderSize(f, 1<<20)
	var out []record
	var header [40]byte
	for {
		if _, err := io.ReadFull(in, header[:]); err != nil {
			return out, endOf(err)
		}
		le := binary.LittleEndian
		r := record{kind: kind(le.Uint32(header[0:])), fd: int32(le.Uint32(header[4:])), time: int64(le.Uint64(header[8:])),
			a: le.Uint64(header[16:]), b: le.Uint64(header[24:]), c: le.Uint32(header[32:])}
		if size := le.Uint32(header[36:]); size > 0 {
			r.payload = make([]byte, size)
			if _, err := io.ReadFull(in, r.payload); err != nil {
				return out, endOf(err)
			}
		}
		out = append(out, r)
	}
}

// deafen leaves out the syncs of files that match: as if the server had forgotten them, or the disk lied.
func deafen(records []record, match *regexp.Regexp) []record {
	paths := map[int32]string{}
	return slices.DeleteFunc(records, func(r record) bool {
		if r.kind == kOpen {
			paths[r.fd] = string(r.payload)
		}
		return (r.kind == kSyncBegin || r.kind == kSyncEnd) && match.MatchString(paths[r.fd])
	})
}

// isKeyTag recognizes the first page of an encrypted file, which holds no record.
func isKeyTag(page []byte) bool {
	return len(page) == 4096 && slices.Max(page[40:]) == 0
}

// gap finds a write-ahead log of RocksDB that was begun while an older one in its folder was not
// synced: a power cut could leave the newer and lose the end of the older, and RocksDB would not see
// it.  "" if there is none.
func gap(records []record) string {
	paths := map[int32]string{}
	writes, synced := map[string]int{}, map[string]int{} // By path of the log.
	begun := map[uint64]int{}
	for _, r := range records {
		path := paths[r.fd]
		switch {
		case r.kind == kOpen:
			paths[r.fd] = string(r.payload)
		case r.kind == kUnlink:
			delete(writes, string(r.payload))
		case filepath.Ext(path) != ".log":
		case r.kind == kWrite && writes[path] == 0 && isKeyTag(r.payload):
		case r.kind == kWrite:
			if writes[path] == 0 {
				for other, n := range writes {
					if n > synced[other] && filepath.Dir(other) == filepath.Dir(path) {
						return fmt.Sprintf("%s begins while %s has %d writes that are not synced", path, other, n-synced[other])
					}
				}
			}
			writes[path]++
		case r.kind == kSyncBegin:
			begun[r.a] = writes[path]
		case r.kind == kSyncEnd:
			synced[path] = max(synced[path], begun[r.a])
		}
	}
	return ""
}

func endOf(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return nil
	}
	return err
}
