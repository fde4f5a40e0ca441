package feed

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"sync/atomic"

	"github.com/pingcap/kvproto/pkg/cdcpb"
	"github.com/tikv/client-go/v2/txnkv"
)

// Watch is a running tikv-ctl watch.  It is stopped by a row that a position has already covered.
type Watch struct {
	Pid      int
	position atomic.Uint64
	ctx      context.Context
	cancel   context.CancelCauseFunc
	exited   chan struct{}
}

type hexBytes []byte

func (b *hexBytes) UnmarshalText(text []byte) (err error) {
	*b, err = hex.AppendDecode([]byte{}, text)
	return err
}

type watchRow struct {
	Key, Value hexBytes
	OldValue   hexBytes `json:"old_value"`
}

type watchLine struct {
	watchRow
	Type     string
	Position uint64 `json:",string"`
	CommitTS uint64 `json:"commit_ts,string"`
	StartTS  uint64 `json:"start_ts,string"`
	Rows     []watchRow
}

// StartWatch runs the program ctl with further flags for its watch.  An error from onRow stops it.  It must be closed.
func StartWatch(ctl, pdAddrs string, onRow func(*Row) error, flags ...string) (*Watch, error) {
	w := &Watch{exited: make(chan struct{})}
	w.ctx, w.cancel = context.WithCancelCause(context.Background())
	cmd := exec.CommandContext(w.ctx, ctl, append([]string{"watch", "--hex", "--pd", pdAddrs}, flags...)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	w.Pid = cmd.Process.Pid
	go func() {
		defer close(w.exited)
		for lines := json.NewDecoder(out); w.ctx.Err() == nil && lines.More(); {
			if err := w.readLine(lines, onRow); err != nil {
				w.cancel(err)
			}
		}
		w.cancel(fmt.Errorf("the watch has ended: %v: %s", cmd.Wait(), &stderr))
	}()
	return w, nil
}

func (w *Watch) readLine(lines *json.Decoder, onRow func(*Row) error) error {
	var line watchLine
	if err := lines.Decode(&line); err != nil {
		return err
	}
	switch line.Type {
	case "progress":
		w.position.Store(line.Position)
	case "row":
		line.Rows = []watchRow{line.watchRow}
	}
	for _, r := range line.Rows {
		if line.CommitTS <= w.position.Load() {
			return fmt.Errorf("%q at %d follows the position %d", r.Key, line.CommitTS, w.position.Load())
		}
		row := &Row{OpType: cdcpb.Event_Row_PUT, Key: r.Key, Value: r.Value, OldValue: r.OldValue,
			StartTs: line.StartTS, CommitTs: line.CommitTS}
		if r.Value == nil {
			row.OpType = cdcpb.Event_Row_DELETE
		}
		if err := onRow(row); err != nil {
			return err
		}
	}
	return nil
}

// Await waits until the position has reached ts, or the watch has stopped.
func (w *Watch) Await(ctx context.Context, ts uint64) error {
	return awaitProgress(ctx, w.ctx, ts, w.position.Load)
}

// Close ends the program, and says what had stopped it before.
func (w *Watch) Close() error {
	w.cancel(errClosed)
	<-w.exited
	if err := context.Cause(w.ctx); !errors.Is(err, errClosed) {
		return err
	}
	return nil
}

// WatchChecker replays an ordered watch.  Rows must ascend by commit timestamp, start timestamp and key, and each old
// value must be what the replay holds.
type WatchChecker struct {
	*Watch
	Rows       int // May be read once it is closed.
	start, end []byte
	replayed   replica
	last       *Row
}

// CheckWatch starts a checker.  The range must have no keys at the timestamp from.
func CheckWatch(ctl, pdAddrs string, start, end []byte, from uint64) (k *WatchChecker, err error) {
	k = &WatchChecker{start: start, end: end, replayed: replica{}, last: &Row{}}
	k.Watch, err = StartWatch(ctl, pdAddrs, k.onRow, "--old-values", "--from", fmt.Sprint(from),
		"--start", hex.EncodeToString(start), "--end", hex.EncodeToString(end))
	return k, err
}

func (k *WatchChecker) onRow(row *Row) error {
	if cmp.Or(cmp.Compare(row.CommitTs, k.last.CommitTs), cmp.Compare(row.StartTs, k.last.StartTs), bytes.Compare(row.Key, k.last.Key)) <= 0 {
		return fmt.Errorf("%q at %d follows %q at %d", row.Key, row.CommitTs, k.last.Key, k.last.CommitTs)
	}
	k.last = row
	k.Rows++
	return k.replayed.apply([]*Row{row})
}

// Finish closes the watch when it has reached ts, and compares the replay with a snapshot read.  Writes must have ended.
func (k *WatchChecker) Finish(ctx context.Context, client *txnkv.Client, ts uint64) error {
	if err := cmp.Or(k.Await(ctx, ts), k.Close()); err != nil {
		return err
	}
	stored, err := readReplica(ctx, client, k.start, k.end, k.position.Load())
	return cmp.Or(err, k.replayed.compare(stored))
}
