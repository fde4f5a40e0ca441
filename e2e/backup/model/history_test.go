package model

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
)

// span is a range of keys as the stores see them, with the prefix of their keyspace.  It always has an end.
type span struct{ start, end string }

func withPrefix(prefix string) span {
	end := []byte(prefix)
	end[len(end)-1]++
	return span{prefix, string(end)}
}

func only(key string) span         { return span{key, key + "\x00"} }
func (s span) has(key string) bool { return s.start <= key && key < s.end }
func (s span) String() string      { return fmt.Sprintf("[%q, %q)", s.start, s.end) }

type spans []span

func (all spans) has(key string) bool {
	return slices.ContainsFunc(all, func(s span) bool { return s.has(key) })
}

// Under API V2, the first byte of a key is its kind.  The keys for API V1 are all transactional.
func isRaw(key string) bool { return strings.HasPrefix(key, "r") }

// pairs maps keys to values.  The empty value stands for an absent key.
type pairs map[string]string

func (p pairs) keys() []string { return slices.Sorted(maps.Keys(p)) }

func (p pairs) within(ranges ...span) pairs {
	part := maps.Clone(p)
	maps.DeleteFunc(part, func(key, _ string) bool { return !spans(ranges).has(key) })
	return part
}

func (p pairs) String() (text string) {
	for _, key := range p.keys() {
		text += fmt.Sprintf(" %q=%s", key, abridge(p[key]))
	}
	return text
}

func abridge(value string) string {
	switch {
	case value == "":
		return "nothing"
	case len(value) > 12:
		return fmt.Sprintf("%.6s(%d bytes, %08x)", value, len(value), crc32.ChecksumIEEE([]byte(value)))
	}
	return value
}

// event is one change of the data.
type event struct {
	began    uint64 // up to when clients saw nothing of it
	ts       uint64 // from when they saw all of it
	commitTS uint64 // of the writes; below ts for an import
	writes   pairs
	wiped    spans // all versions in them are gone
	// logged are range deletions that PD has on record, though they have left the data as it was.
	logged spans
}

// history is all that has happened to a cluster's data, in order.  It is never changed in place.
type history []event

func (h history) with(e event) history { return append(slices.Clip(h), e) }

// around splits the history into what had happened at ts, and the rest.
func (h history) around(ts uint64) (before, after history) {
	if i := slices.IndexFunc(h, func(e event) bool { return e.ts > ts }); i >= 0 {
		return h[:i], h[i:]
	}
	return h, nil
}

// read is what a snapshot at ts shows after the last event.
func (h history) read(ts uint64) pairs {
	values, committed := pairs{}, map[string]uint64{}
	for _, e := range h {
		maps.DeleteFunc(committed, func(key string, _ uint64) bool { return e.wiped.has(key) })
		for key, value := range e.writes {
			if committed[key] < e.commitTS && e.commitTS <= ts {
				values[key], committed[key] = value, e.commitTS
			}
		}
	}
	maps.DeleteFunc(values, func(key, value string) bool { return value == "" || committed[key] == 0 })
	return values
}

// heldAt is what clients saw at ts.
func (h history) heldAt(ts uint64) pairs {
	before, _ := h.around(ts)
	return before.read(ts)
}

func (h history) wipedAfter(ts uint64) (wiped spans) {
	_, after := h.around(ts)
	for _, e := range after {
		wiped = slices.Concat(wiped, e.wiped, e.logged)
	}
	return wiped
}

// expectation has the values that each key may have.  A key without an entry must be absent.
type expectation map[string][]string

func exactly(p pairs) expectation {
	e := expectation{}
	for key, value := range p {
		e[key] = []string{value}
	}
	return e
}

func (e expectation) of(key string) []string {
	if values, ok := e[key]; ok {
		return values
	}
	return []string{""}
}

func (e expectation) allow(key string, values ...string) { e[key] = append(e.of(key), values...) }

func (e expectation) check(found pairs) error {
	return e.checkExcept(found, func(string) bool { return false })
}

func (e expectation) checkExcept(found pairs, unknown func(key string) bool) error {
	var wrong []string
	for _, key := range slices.AppendSeq(found.keys(), maps.Keys(e)) {
		if unknown(key) || slices.Contains(e.of(key), found[key]) {
			continue
		}
		var allowed []string
		for _, value := range e.of(key) {
			allowed = append(allowed, abridge(value))
		}
		wrong = append(wrong, fmt.Sprintf("%q has %s, but should have %s", key, abridge(found[key]), strings.Join(allowed, " or ")))
	}
	if slices.Sort(wrong); len(wrong) > 0 {
		return fmt.Errorf("wrong data:\n%s", strings.Join(slices.Compact(wrong), "\n"))
	}
	return nil
}
