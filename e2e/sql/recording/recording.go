// Package recording holds coprocessor requests that a real TiDB sent, with the replies that the
// differential tests confirmed and the data that they read.  Its test replays them without TiDB.
package recording

import (
	"bytes"
	"compress/gzip"
	"encoding/gob"
	"os"
	"path/filepath"

	"e2e/sql/relay"

	"github.com/pingcap/kvproto/pkg/coprocessor"
	"github.com/pingcap/tipb/go-tipb"
)

// File is the committed recording, relative to this folder.
const File = "testdata/requests.gob.gz"

// Pair is a key and its value, as a transaction writes them.
type Pair struct{ Key, Value []byte }

// Case is one request.
type Case struct {
	SQL     string // The statement that caused it.
	Request []byte // A coprocessor.Request without context or timestamp.
	Reply   []byte // A tipb.SelectResponse.
}

// Recording is the content of File.
type Recording struct {
	Data  []Pair // In key order.
	Cases []Case
}

// Decode returns the request.
func (c Case) Decode() (*coprocessor.Request, error) {
	request := new(coprocessor.Request)
	return request, request.Unmarshal(c.Request)
}

// DependsOnYear says whether the request casts a TIME to a YEAR, which adds today's date.  Its reply would not stay right.
func DependsOnYear(request *coprocessor.Request) (found bool) {
	const typeYear = 13
	if plan := relay.Plan(request); plan != nil {
		relay.Walk(plan, func(e *tipb.Expr) {
			found = found || (e.Sig == tipb.ScalarFuncSig_CastDurationAsInt && e.FieldType.GetTp() == typeYear)
		})
	}
	return found
}

// Read loads a recording.
func Read(path string) (*Recording, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := gzip.NewReader(file)
	if err != nil {
		return nil, err
	}
	r := new(Recording)
	return r, gob.NewDecoder(content).Decode(r)
}

// Write saves the recording.
func (r *Recording) Write(path string) error {
	var compressed bytes.Buffer
	content, _ := gzip.NewWriterLevel(&compressed, gzip.BestCompression)
	if err := gob.NewEncoder(content).Encode(r); err != nil {
		return err
	}
	if err := content.Close(); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, compressed.Bytes(), 0o644)
}
