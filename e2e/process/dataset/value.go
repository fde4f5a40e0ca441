// Package dataset writes rows whose values prove which write they came from, and checks every
// kind of read against them, through unmodified raw and transactional clients.
//
// A value is a function of its key and version, so a Table needs only a few bytes of memory per row.
package dataset

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
)

// Sizes picks the length of a value, given a random number.
type Sizes func(random uint64) int

// Fixed gives all values the same length.
func Fixed(length int) Sizes { return func(uint64) int { return length } }

// Mixed gives about 4 KB on average.  A quarter of the values are short enough to be stored inside a
// transaction's records, and one in a hundred spans several blocks.
func Mixed(random uint64) int {
	kind, n := random%100, int(random>>32)
	switch {
	case kind < 25:
		return headerBytes + n%(256-headerBytes)
	case kind < 99:
		return 256 + n%(8<<10-256)
	}
	return 64<<10 + n%(64<<10)
}

// A value starts with the hash of its key and its version.  Random bytes seeded by both follow.
const headerBytes = 12

func hash(key []byte) uint64 {
	h := fnv.New64a()
	h.Write(key)
	return h.Sum64()
}

// Value is what the given write of a key stores.  It does not compress.
func Value(key []byte, version uint32, sizes Sizes) []byte {
	random, length := seed(key, version, sizes)
	value := make([]byte, 0, length+8)
	value = binary.LittleEndian.AppendUint64(value, hash(key))
	value = binary.LittleEndian.AppendUint32(value, version)
	for len(value) < length {
		value = binary.LittleEndian.AppendUint64(value, random.Uint64())
	}
	return value[:length]
}

func seed(key []byte, version uint32, sizes Sizes) (random *rand.PCG, length int) {
	random = rand.NewPCG(hash(key), uint64(version))
	return random, max(headerBytes, sizes(random.Uint64()))
}

// Describe says which write a value came from; nil stands for a key that was not found.
func Describe(key, value []byte, sizes Sizes) string {
	switch {
	case value == nil:
		return "nothing"
	case len(value) == 0:
		return "an empty value"
	case len(value) < headerBytes || binary.LittleEndian.Uint64(value) != hash(key):
		return fmt.Sprintf("%d bytes that were never written to this key (%.16x...)", len(value), value)
	}
	version := binary.LittleEndian.Uint32(value[8:])
	if !bytes.Equal(value, Value(key, version, sizes)) {
		return fmt.Sprintf("a damaged version %d (%d bytes)", version, len(value))
	}
	return fmt.Sprintf("version %d", version)
}

// WrongValue is the error of a read that succeeded with the wrong result.
type WrongValue struct {
	Read      string
	Key       []byte
	Got, Want string
}

func (w *WrongValue) Error() string {
	return fmt.Sprintf("%s of %q returned %s, want %s", w.Read, w.Key, w.Got, w.Want)
}

// compare returns a *WrongValue unless got is want; nil differs from an empty value.
func compare(read string, key, got, want []byte, sizes Sizes) error {
	if (got == nil) == (want == nil) && bytes.Equal(got, want) {
		return nil
	}
	return &WrongValue{read, key, Describe(key, got, sizes), Describe(key, want, sizes)}
}
