package dataset

import (
	"context"

	"github.com/pingcap/log"
	"go.uber.org/zap"
)

// Client is what the raw and the transactional API have in common.  A nil value stands for a key
// that does not exist.  Implementations are safe for concurrent use.
type Client interface {
	// Put and Delete may be repeated after an error.
	Put(ctx context.Context, keys, values [][]byte) error
	Delete(ctx context.Context, keys [][]byte) error
	DeleteRange(ctx context.Context, from, to []byte) error

	Get(ctx context.Context, key []byte) ([]byte, error)
	BatchGet(ctx context.Context, keys [][]byte) ([][]byte, error)
	// Scan visits the pairs in [from, to), and stops at the first error.
	Scan(ctx context.Context, from, to []byte, reverse bool, visit func(key, value []byte) error) error
	// Swap stores value if the key holds expected, and returns what it held.
	Swap(ctx context.Context, key, expected, value []byte) (held []byte, swapped bool, err error)

	Close() error
}

// scanPage is the number of pairs that one scan request asks for.
const scanPage = 256

// SilenceClientLogs keeps client-go from logging every retry.
func SilenceClientLogs() {
	logger, props, _ := log.InitLogger(&log.Config{Level: "fatal"}, zap.AddStacktrace(zap.FatalLevel))
	log.ReplaceGlobals(logger, props)
}
