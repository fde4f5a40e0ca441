package main

import (
	"bytes"
	"context"
	"math/rand"
	"slices"
	"time"

	"e2e/process/history"
	"e2e/process/raw"
)

// worker is one client of one group.
type worker struct {
	load      *load
	id, group int
	random    *rand.Rand
}

func (w *worker) run(ctx context.Context) {
	defer w.load.workers.Done()
	for ctx.Err() == nil {
		registers := w.load.registers[w.group]
		one := registers[w.random.Intn(registersPerGroup)]
		switch n := w.random.Intn(100); {
		case n < 25:
			w.put(one)
		case n < 30:
			w.remove(one)
		case n < 45:
			w.swap(one)
		case n < 65:
			w.get(one, false)
		case n < 75:
			w.get(one, true)
		case n < 82:
			w.batchPut(registers[:])
		case n < 85:
			w.batchDelete(registers[1:])
		case n < 92:
			w.batchGet(registers[:])
		default:
			w.scan(n%2 == 0)
		}
		rest(w.random, w.load.think)
	}
}

func rest(random *rand.Rand, mean time.Duration) {
	if mean > 0 {
		time.Sleep(time.Duration(random.Int63n(int64(2 * mean))))
	}
}

// operation is one that is under way on some windows.
type operation struct {
	worker  *worker
	kind    string
	ctx     context.Context
	cancel  context.CancelFunc
	windows []*window
	calls   []int64
}

// begin is not derived from the load's context: stopping must not leave writes of unknown outcome.
func (w *worker) begin(kind string, registers ...*register) *operation {
	o := &operation{worker: w, kind: kind}
	o.ctx, o.cancel = context.WithTimeout(context.Background(), operationTimeout)
	for _, r := range registers {
		window := r.enter()
		o.windows = append(o.windows, window)
		o.calls = append(o.calls, window.log.Now())
	}
	return o
}

func (o *operation) end(err error) {
	o.cancel()
	o.worker.load.record.operation(o.worker.group, o.kind, err)
	for _, window := range o.windows {
		window.leave(raw.IsUnknown(err))
	}
}

// wrote records that values were written, or may have been.
func (o *operation) wrote(values []int, err error) {
	if err == nil || raw.IsUnknown(err) {
		for i, window := range o.windows {
			window.log.Write(o.worker.id, window.key, values[i], o.calls[i], err == nil)
			window.saw(values[i])
		}
	}
	o.end(err)
}

// read records what a window was seen to hold.
func (o *operation) read(i int, value []byte) {
	window := o.windows[i]
	number, err := decode(value)
	if err != nil {
		o.worker.load.record.violate("key %q: %v", window.key, err)
		return
	}
	window.log.Read(o.worker.id, window.key, number, o.calls[i])
	window.saw(number)
}

// readAll records what all of the windows were seen to hold.
func (o *operation) readAll(found []raw.Pair, err error) {
	if err == nil {
		values := map[string][]byte{}
		for _, pair := range found {
			values[string(pair.Key)] = pair.Value
		}
		for i, window := range o.windows {
			o.read(i, values[window.key])
		}
	}
	o.end(err)
}

func (o *operation) keys() (keys [][]byte) {
	for _, window := range o.windows {
		keys = append(keys, []byte(window.key))
	}
	return keys
}

func (w *worker) fresh() int { return int(w.load.next.Add(1)) }

func (w *worker) put(r *register) {
	o, value := w.begin("put", r), w.fresh()
	o.wrote([]int{value}, w.load.client.Put(o.ctx, o.keys()[0], encode(value)))
}

func (w *worker) remove(r *register) {
	o := w.begin("delete", r)
	o.wrote([]int{history.Absent}, w.load.client.Delete(o.ctx, o.keys()[0]))
}

func (w *worker) swap(r *register) {
	o, value := w.begin("swap", r), w.fresh()
	window := o.windows[0]
	guess := window.guess()
	var expected []byte
	if guess != history.Absent {
		expected = encode(guess)
	}
	held, swapped, err := w.load.client.Swap(o.ctx, o.keys()[0], expected, encode(value))
	switch {
	case raw.IsUnknown(err):
		window.log.Attempt(w.id, window.key, guess, value, o.calls[0])
	case err != nil: // It did not happen.
	case swapped:
		window.log.Swap(w.id, window.key, guess, value, o.calls[0])
		window.saw(value)
	default:
		o.read(0, held)
	}
	o.end(err)
}

func (w *worker) get(r *register, replica bool) {
	kind := "get"
	if replica {
		kind = "replica get"
	}
	o := w.begin(kind, r)
	value, err := w.load.client.Get(o.ctx, o.keys()[0], replica)
	if err == nil {
		o.read(0, value)
	}
	o.end(err)
}

func (w *worker) batchPut(registers []*register) {
	o := w.begin("batch put", registers...)
	var values []int
	var pairs []raw.Pair
	for _, key := range o.keys() {
		value := w.fresh()
		values = append(values, value)
		pairs = append(pairs, raw.Pair{Key: key, Value: encode(value)})
	}
	o.wrote(values, w.load.client.BatchPut(o.ctx, pairs))
}

func (w *worker) batchDelete(registers []*register) {
	o := w.begin("batch delete", registers...)
	values := make([]int, len(registers))
	for i := range values {
		values[i] = history.Absent
	}
	o.wrote(values, w.load.client.BatchDelete(o.ctx, o.keys()))
}

func (w *worker) batchGet(registers []*register) {
	o := w.begin("batch get", registers...)
	o.readAll(w.load.client.BatchGet(o.ctx, o.keys()))
}

// scan reads the newest keys of its group and its neighbour, which may lie in another region.
func (w *worker) scan(down bool) {
	kind := "scan"
	if down {
		kind = "scan down"
	}
	first := w.group &^ 1
	registers := append(append([]*register{}, w.load.registers[first][:]...), w.load.registers[first+1][:]...)
	o := w.begin(kind, registers...)
	keys := o.keys()
	slices.SortFunc(keys, bytes.Compare)
	o.readAll(w.load.client.Scan(o.ctx, keys[0], append(keys[len(keys)-1], 0), down))
}
