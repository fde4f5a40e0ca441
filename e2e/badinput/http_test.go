package badinput

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand"
	"net"
	"net/http"
	"sort"
	"strings"
	"sync/atomic"
	"time"

	"e2e/process/cluster"
)

// Rows 54 to 56 and 67 to 72: HTTP.

func sortStrings(s []string) { sort.Strings(s) }

func readAll(conn net.Conn) ([]byte, error) { return io.ReadAll(conn) }

var client = &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 16}}

// send sends one well-formed request; returns the code and the body.
func (v *variant) http(method, path, body string) (int, string, error) {
	r, err := http.NewRequestWithContext(v.ctx, method, "http://"+v.port(v.row.target)+path, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	reply, err := client.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	return reply.StatusCode, string(text), err
}

func (v *variant) refused(method, path, body string, codes ...int) error {
	code, text, err := v.http(method, path, body)
	if err != nil {
		return fmt.Errorf("%s %s: %w", method, path, err)
	}
	for _, c := range codes {
		if code == c {
			return nil
		}
	}
	return fmt.Errorf("%s %.200s with %.200q: %d %.200s", method, path, body, code, text)
}

// refusedSaying: with that code, and the text in the answer.
func (v *variant) refusedSaying(method, path, body, want string, code int) error {
	got, text, err := v.http(method, path, body)
	if err != nil || got != code || !strings.Contains(text, want) {
		return fmt.Errorf("%s %s with %.200q: want %d %q, got %d %.200s, %v", method, path, body, code, want, got, text, err)
	}
	return nil
}

func fetch(addr, path string) (string, error) {
	reply, err := client.Get("http://" + addr + path)
	if err != nil {
		return "", err
	}
	defer reply.Body.Close()
	text, _ := io.ReadAll(reply.Body)
	if reply.StatusCode != 200 {
		return string(text), fmt.Errorf("%s: %s", path, reply.Status)
	}
	return string(text), nil
}

func eventually(f func() error) error {
	ctx, cancel := context.WithTimeout(context.Background(), cluster.HangGuard)
	defer cancel()
	return cluster.Poll(ctx, "the expected answer", f)
}

// strangeJSON is a value of any type but the fitting one.
func strangeJSON(r *rand.Rand) any {
	switch r.Intn(9) {
	case 0:
		return nil
	case 1:
		return []any{strangeNumber(r)}
	case 2:
		return map[string]any{"a": r.Int63()}
	case 3:
		return fmt.Sprintf("%x", noise(r, 0, 20))
	case 4:
		return strings.Repeat("9", 1+r.Intn(400))
	case 5:
		return "1e30GB"
	case 6:
		return "-5s"
	case 7:
		return "\x1b[31m\u0000"
	default:
		return json.RawMessage(pick(r, "1e308", "-1", "1e-300", "18446744073709551616", "-9223372036854775809", "1.5"))
	}
}

func strangeNumber(r *rand.Rand) json.RawMessage {
	return json.RawMessage(pick(r, "1e308", "-1", "-0.5", "18446744073709551616", "\"NaN\"", "\"Infinity\"", "null", "{}", "[]", "\"-1\""))
}

// notJSON is broken, or nested deeper than anybody reads.
func notJSON(r *rand.Rand) string {
	switch r.Intn(5) {
	case 0:
		return string(noise(r, 0, 300))
	case 1:
		return strings.Repeat(pick(r, "[", "{\"a\":", "[{\"a\":["), 10_000+r.Intn(1000))
	case 2:
		return "{\"log.level\":\"warn\"" + strings.Repeat(" ", r.Intn(100))
	case 3:
		return "{\"a\":" + pick(r, "NaN", "Infinity", "0x10", "01", "1.", "'x'", "\"\xff\xfe\"", "\"\\ud800\"") + "}"
	default:
		return strings.Repeat("[", 10_000) + strings.Repeat("]", 10_000)
	}
}

// idleHTTP opens ten connections, asks once on each and leaves it open.  There is room for every new one.
func idleHTTP(path string) func(v *variant) error {
	return func(v *variant) error {
		for range 10 {
			conn, err := dialFrom(readingPeer, v.port(v.row.target))
			if err != nil {
				return err
			}
			v.hold(conn)
			_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
			_, _ = io.WriteString(conn, "GET "+path+" HTTP/1.1\r\nHost: x\r\n\r\n")
			if err := codeOf(conn, 200); err != nil {
				return err
			}
		}
		return nil
	}
}

// newClients of the idle ones' address and of another are served beside them all.
func newClients(target string, paths ...string) func(r *rig) error {
	return func(r *rig) error {
		defer r.release()
		for _, ip := range []string{readingPeer, "127.0.0.1"} {
			client := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true,
				DialContext: func(_ context.Context, _, addr string) (net.Conn, error) { return dialFrom(ip, addr) }}}
			for _, path := range paths {
				reply, err := client.Get("http://" + r.port(target) + path)
				if err != nil {
					return fmt.Errorf("beside %d idle connections: %w", len(r.held), err)
				}
				_, err = io.Copy(io.Discard, reply.Body)
				reply.Body.Close()
				if err != nil || reply.StatusCode != 200 {
					return fmt.Errorf("%s beside %d idle connections: %s, %w", path, len(r.held), reply.Status, err)
				}
			}
		}
		return nil
	}
}

// badConfigPost: an unknown key, a wrong type, no JSON, far too much of it, or a figure that the engine
// would take for a negative one.
func badConfigPost(v *variant) error {
	keys := []string{"log.level", "raftstore.raft-log-gc-tick-interval", "storage.block-cache.capacity", "server.grpc-concurrency",
		"raftstore.capacity", "readpool.unified.max-thread-count", "server.addr", "storage.data-dir", "security.ca-path"}
	body := ""
	switch v.Intn(6) {
	case 0:
		body = notJSON(v.Rand)
	case 1: // Unknown.
		b, _ := json.Marshal(map[string]any{fmt.Sprintf("log.%x", noise(v.Rand, 1, 30)): strangeJSON(v.Rand)})
		body = string(b)
	case 2: // A good change and a bad one: neither is made.
		b, _ := json.Marshal(map[string]any{"log.level": "info", pick(v.Rand, keys...): map[string]any{"a": 1}})
		body = string(b)
	case 3:
		b, _ := json.Marshal(map[string]any{pick(v.Rand, keys...): pick[any](v.Rand, []any{1}, map[string]any{}, "\x1b[31m", "-1x")})
		body = string(b)
	case 4: // Larger than a body may be.
		return v.largeBody()
	case 5: // No write would ever pass.
		key := fmt.Sprintf("rocksdb.%s.level0-%s", pick(v.Rand, "defaultcf", "writecf", "lockcf"),
			pick(v.Rand, "stop-writes-trigger", "slowdown-writes-trigger", "file-num-compaction-trigger"))
		b, _ := json.Marshal(map[string]any{key: pick(v.Rand, 1<<32-1, 1<<31+uint64(v.Intn(1<<31)), hugeNumber(v.Rand))})
		body = string(b)
	}
	return v.refused("POST", "/config", body, 400)
}

// stillWrites: no change that was refused keeps writes from passing.
func stillWrites(r *rig) error {
	ctx, cancel := context.WithTimeout(r.t.Context(), 10*time.Second)
	defer cancel()
	return (&variant{rig: r, ctx: ctx}).emptyKey()
}

// What a body at the store's status port may be.
const maxBody = 1 << 20

// largeBody says that it is too large, be it by a byte, or comes in chunks until it is.
func (v *variant) largeBody() error {
	head := "POST /config HTTP/1.1\r\nHost: x\r\n"
	switch v.Intn(4) {
	case 0: // Just not too large: read, and no JSON.
		return v.refusedSaying("POST", "/config", strings.Repeat(" ", maxBody), "failed to decode", 400)
	case 1:
		return v.refused("POST", "/config", strings.Repeat(" ", maxBody+1), 413)
	case 2:
		return v.bytes(fmt.Sprintf("%sContent-Length: %d\r\n\r\n{", head, maxBody+1+pick(v.Rand, 0, v.Int63n(1<<40))), 413)
	}
	conn, err := net.Dial("tcp", v.port(v.row.target))
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
	_, _ = io.WriteString(conn, head+"Transfer-Encoding: chunked\r\n\r\n")
	chunk := append(append([]byte("10000\r\n"), bytes.Repeat([]byte(" "), 0x10000)...), "\r\n"...)
	for range maxBody>>16 + 1 {
		if _, err := conn.Write(chunk); err != nil {
			break
		}
	}
	return codeOf(conn, 413)
}

// bytes sends them as they are and reads one answer.
func (v *variant) bytes(text string, codes ...int) error {
	conn, err := net.Dial("tcp", v.port(v.row.target))
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
	_, _ = io.WriteString(conn, text)
	if err := codeOf(conn, codes...); err != nil {
		return fmt.Errorf("%.200q: %w", text, err)
	}
	return nil
}

// unanswered stands among codes for a connection that is closed without an answer.
const unanswered = 0

func codeOf(conn net.Conn, codes ...int) error {
	reply, err := http.ReadResponse(bufio.NewReader(conn), nil)
	code := unanswered
	if err == nil {
		code = reply.StatusCode
		reply.Body.Close()
	} else if wait, is := err.(net.Error); is && wait.Timeout() {
		return fmt.Errorf("no answer")
	}
	for _, c := range codes {
		if code == c {
			return nil
		}
	}
	return fmt.Errorf("answered %d", code)
}

// badHTTP is a path that leads elsewhere, a method that does not fit, or a request in two readings.
func badHTTP(v *variant) error {
	random := fmt.Sprintf("%x", noise(v.Rand, 1, 20))
	switch v.Intn(8) {
	case 0:
		path := strings.Repeat(pick(v.Rand, "/..", "/%2e%2e", "/.%2e", "/..%2f", "/..%5c"), 1+v.Intn(20)) + pick(v.Rand, "/etc/passwd", "/proc/self/environ", "/"+random)
		return v.bytes("GET "+path+" HTTP/1.1\r\nHost: x\r\n\r\n", 400, 404)
	case 1:
		return v.bytes("GET /"+pick(v.Rand, "status", "config", random)+pick(v.Rand, "%00", "%0d%0aX:y", "%zz", "%", "%e2%28")+random+" HTTP/1.1\r\nHost: x\r\n\r\n", 400, 404)
	case 2:
		return v.bytes("GET /"+strings.Repeat(pick(v.Rand, "a", "a/", "%41"), (64<<10)+v.Intn(1000))+" HTTP/1.1\r\nHost: x\r\n\r\n", 414, 431, 400)
	case 3:
		method := pick(v.Rand, "DELETE", "PATCH", "TRACE", "CONNECT", "OPTIONS", "PROPFIND", strings.ToUpper(random))
		return v.bytes(method+" /metrics HTTP/1.1\r\nHost: x\r\nX-HTTP-Method-Override: GET\r\n\r\n", 400, 404, 405, 501)
	case 4: // Two lengths, of the same or of another kind.
		a := fmt.Sprintf("Content-Length: %d\r\n", v.Intn(50))
		b := pick(v.Rand, "Transfer-Encoding: chunked\r\n", "Transfer-Encoding: chunked, identity\r\n", "Transfer-Encoding: xchunked\r\n",
			fmt.Sprintf("Content-Length: %d\r\n", 50+v.Intn(50)))
		if v.Intn(2) == 0 {
			a, b = b, a
		}
		return v.bytes("POST /config HTTP/1.1\r\nHost: x\r\n"+a+b+"\r\n0\r\n\r\nGET /"+random+" HTTP/1.1\r\nHost: x\r\n\r\n", 400, 501)
	case 5:
		line := pick(v.Rand, "Content-Length: -5", "Content-Length: 1e3", "Content-Length: 99999999999999999999999", "Content-Length : 5",
			" folded: x", "No colon here", "\x00: x", "X-\x7f: y", "Transfer-Encoding: \x0bchunked")
		if line[0] == ' ' { // A line of the field before, as in the last century.
			return v.bytes("POST /nothing HTTP/1.1\r\nHost: x\r\n"+line+"\r\n\r\n", 400, 404)
		}
		return v.bytes("POST /config HTTP/1.1\r\nHost: x\r\n"+line+"\r\n\r\n", 400, 413, 500, 501)
	case 6:
		return v.bytes("GET /status HTTP/1.1\r\n"+strings.Repeat("X-"+random+": "+strings.Repeat("y", 100)+"\r\n", 300+v.Intn(400))+"\r\n", 431, 400)
	default:
		return v.bytes(pick(v.Rand, "GET", "GET /", "GET  / HTTP/1.1", "GET / HTTP/9.9", "/ GET HTTP/1.1", "GET / HTTP/1.1 x", "\r\n\r\n\r\nX")+random+"\r\n\r\n", 400, 404, 405, 505)
	}
}

const profilePath = "/debug/pprof/profile?seconds=1000000000"

// endlessProfile asks the second store for one that lasts 30 years.  It gets one of a minute, which row
// 56 looks at; the rows before it pass meanwhile.
func (r *rig) endlessProfile() {
	r.profile = make(chan error, 1)
	begin := time.Now()
	go func() {
		reply, err := (&http.Client{Timeout: 3 * time.Minute}).Get("http://" + r.other.Addrs[1] + profilePath)
		if err != nil {
			r.profile <- err
			return
		}
		defer reply.Body.Close()
		text, err := io.ReadAll(reply.Body)
		if took := time.Since(begin); err != nil || reply.StatusCode != 200 || len(text) == 0 || took < 55*time.Second {
			err = fmt.Errorf("after %v: %s, %d bytes, %w", took, reply.Status, len(text), err)
		}
		r.profile <- err
	}()
}

func clampedProfile(r *rig) error { return <-r.profile }

// takeProfile keeps the first store's profiler busy until the test ends.
func takeProfile(r *rig) {
	if r.profile == nil {
		r.endlessProfile()
	}
	ctx, cancel := context.WithCancel(context.Background())
	r.t.Cleanup(cancel)
	// Two clients keep asking for long profiles, so one is refused once the other has the profiler.
	// A short probe could take it again and again, and keep the long profile from starting.
	var refused atomic.Bool
	for range 2 {
		go func() {
			for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
				ask, _ := http.NewRequestWithContext(ctx, "GET", "http://"+r.store.Addrs[1]+profilePath, nil)
				reply, err := http.DefaultClient.Do(ask)
				if err != nil {
					continue
				}
				reply.Body.Close()
				if reply.StatusCode == http.StatusConflict && refused.CompareAndSwap(false, true) {
					return
				}
			}
		}()
	}
	must(r.t, eventually(func() error {
		if !refused.Load() {
			return errors.New("the profiler is free")
		}
		return nil
	}))
}

// badProfile asks for one that lasts for ever while another is taken: 409.
func badProfile(v *variant) error {
	query := pick(v.Rand, fmt.Sprintf("seconds=%d", hugeNumber(v.Rand)), "seconds=1000000000&frequency=1000000000", "seconds=-1", "seconds=1e9",
		fmt.Sprintf("seconds=%x", noise(v.Rand, 1, 30)), "seconds=0&frequency=0", "seconds=%00", "frequency="+strings.Repeat("9", 1+v.Intn(1000)))
	return v.refused("GET", "/debug/pprof/profile?"+query, "", 409, 400)
}

const api = "/pd/api/v1"

// badStoreRequest asks for what would end the cluster, or names what is no store, weight or limit.
func badStoreRequest(v *variant) error {
	buried := fmt.Sprint(v.buried.Id)
	id := pick(v.Rand, fmt.Sprint(v.peer.StoreId), buried, "0", "-1", fmt.Sprint(hugeNumber(v.Rand)), "18446744073709551616", fmt.Sprintf("%x", noise(v.Rand, 1, 20)), "1.0", "+1")
	known := id == fmt.Sprint(v.peer.StoreId)
	b := func(value any) string { text, _ := json.Marshal(value); return string(text) }
	switch v.Intn(7) {
	case 0: // With three replicas on three stores, none can go.
		if known {
			return v.refusedSaying("DELETE", api+"/store/"+id, "", "ErrStoresNotEnough", 400)
		}
		if id == buried {
			return v.refusedSaying("DELETE", api+"/store/"+id, "", "ErrStoreRemoved", 410)
		}
		return v.refused("DELETE", api+"/store/"+id, "", 400, 404, 409)
	case 1:
		return v.refused("POST", api+"/store/"+id+"/weight", b(map[string]any{"leader": strangeNumber(v.Rand), "region": strangeNumber(v.Rand)}), 400, 404)
	case 2:
		return v.refused("POST", api+"/store/"+id+"/limit", b(map[string]any{"type": pick[any](v.Rand, "add-peer", "no", 5), "rate": strangeNumber(v.Rand)}), 400, 404)
	case 3:
		return v.refused("POST", api+"/store/"+id+"/state?state="+pick(v.Rand, "Flying", "", "%00", fmt.Sprintf("%x", noise(v.Rand, 1, 20))), "", 400, 404)
	case 4:
		return v.refused("POST", api+"/store/"+id+"/label", pick(v.Rand, notJSON(v.Rand), b(map[string]any{"zone": 5}), b([]any{1}),
			b(map[string]any{fmt.Sprintf("\x00%x", noise(v.Rand, 1, 5)): "x"}), b(map[string]any{strings.Repeat("z", 300+v.Intn(1000)): "x"})), 400, 404)
	case 5:
		return v.refused("POST", api+"/stores/limit", b(map[string]any{"type": "add-peer", "rate": strangeNumber(v.Rand)}), 400)
	default:
		return v.refused("POST", api+"/store/"+id+"/"+pick(v.Rand, "weight", "limit", "label"), notJSON(v.Rand), 400, 404)
	}
}

// badReset: to the past, more than a day ahead, or no number.
func badReset(v *variant) error {
	now := uint64(time.Now().UnixMilli())
	ts := pick(v.Rand, fmt.Sprint((now-3_600_000-uint64(v.Intn(1_000_000_000)))<<18), fmt.Sprint((now+25*3_600_000+uint64(v.Int63n(1<<40)))<<18),
		"0", "1", "-1", "18446744073709551615", "9223372036854775807", "1e30", fmt.Sprintf("%x", noise(v.Rand, 1, 20)), "")
	var body any = map[string]any{"tso": ts, "force-use-larger": false}
	switch v.Intn(6) {
	case 0:
		body = map[string]any{"tso": v.Int63()}
	case 1:
		body = map[string]any{"ts": ts}
	case 2:
		return v.refused("POST", api+"/admin/reset-ts", notJSON(v.Rand), 400)
	case 3:
		return v.refused("POST", api+"/admin/base-alloc-id", pick(v.Rand, `{"id":"0"}`, `{"id":"1"}`, `{"id":5}`, `{"id":"-1"}`, `{"id":"x"}`, `{}`, notJSON(v.Rand)), 400, 403)
	}
	text, _ := json.Marshal(body)
	return v.refused("POST", api+"/admin/reset-ts", string(text), 400, 403)
}

// badOperator moves what is not there, or to where it is already.  As in the original, a request that lacks
// something is a 400, and one that the cluster does not allow a 500 with the reason.
func badOperator(v *variant) error {
	if v.Intn(5) == 0 {
		return v.refused("POST", api+"/operators", notJSON(v.Rand), 400)
	}
	_, leader := v.peers(v.region)
	unknown := pick(v.Rand, 1_000_000+uint64(v.Intn(1<<20)), 1<<53)
	type input map[string]any
	one := pick(v.Rand, []struct {
		code int
		text string
		body input
	}{
		{500, "ErrRegionNotFound", input{"name": "transfer-leader", "region_id": unknown, "to_store_id": v.peer.StoreId}},
		{500, "region has no voter in store", input{"name": "transfer-leader", "region_id": v.region.Id, "to_store_id": unknown}},
		{500, "nothing to do", input{"name": "transfer-leader", "region_id": v.region.Id, "to_store_id": leader.StoreId}},
		{500, "has a peer on store", input{"name": "add-peer", "region_id": v.region.Id, "store_id": v.peer.StoreId}},
		{500, "ErrStoreNotFound", input{"name": "add-peer", "region_id": v.region.Id, "store_id": unknown}},
		{500, "has no peer on store", input{"name": "remove-peer", "region_id": v.region.Id, "store_id": unknown}},
		{500, "has no peer on store", input{"name": "transfer-peer", "region_id": v.region.Id, "from_store_id": unknown, "to_store_id": v.peer.StoreId}},
		{400, "missing region id", input{"name": "transfer-leader", "region_id": 0, "to_store_id": v.peer.StoreId}},
		{400, "missing store id", input{"name": "add-peer", "region_id": v.region.Id, "store_id": 0}},
		{400, "policy is not supported", input{"name": "split-region", "region_id": v.region.Id, "policy": "no"}},
		{400, "hex strings", input{"name": "split-region", "region_id": v.region.Id, "policy": "usekey", "keys": []string{"xyz", "F"}}},
		{500, "is inside region", input{"name": "split-region", "region_id": v.region.Id, "policy": "usekey", "keys": []string{fmt.Sprintf("%x", v.region.StartKey)}}},
		{500, "not adjacent", input{"name": "merge-region", "source_region_id": v.region.Id, "target_region_id": v.region.Id}},
		{500, "ErrRegionNotFound", input{"name": "merge-region", "source_region_id": v.region.Id, "target_region_id": unknown}},
		{400, "invalid target region id", input{"name": "merge-region", "source_region_id": v.region.Id}},
		{400, "unknown operator", input{"name": fmt.Sprintf("%x", noise(v.Rand, 0, 20)), "region_id": v.region.Id}},
		{400, "missing operator name", pick(v.Rand, input{"name": v.Intn(100)}, input{})},
	}...)
	text, _ := json.Marshal(one.body)
	return v.refusedSaying("POST", api+"/operators", string(text), one.text, one.code)
}

// rejectLeaders where no store is: only a property that is there can be given another value.
func rejectLeaders(r *rig) {
	must(r.t, r.c.Admin("POST", api+"/config/label-property",
		`{"type":"reject-leader","action":"set","label-key":"zone","label-value":"nowhere"}`, nil))
}

// badPDConfig: unknown items, other types, figures out of range; none of a request's changes is made.
func badPDConfig(v *variant) error {
	one := map[string]any{}
	switch v.Intn(7) {
	case 0:
		one[pick(v.Rand, "schedule.", "replication.", "pd-server.", "")+fmt.Sprintf("%x", noise(v.Rand, 1, 20))] = 1
	case 1:
		one[pick(v.Rand, "leader-schedule-limit", "schedule.region-schedule-limit", "replication.max-replicas", "max-snapshot-count")] = pick[any](v.Rand, "many", []any{1}, map[string]any{}, json.RawMessage("1e308"), json.RawMessage("-1"), json.RawMessage("1.5"))
	case 2:
		one["replication.max-replicas"] = pick(v.Rand, 0, 101+v.Intn(1000), -1)
	case 3:
		one["replication.location-labels"] = pick[any](v.Rand, "zone,,", "a b", "\x00", "-zone-", strings.Repeat("z", 300), 5, map[string]any{})
	case 4:
		one["schedule.max-store-down-time"] = pick[any](v.Rand, "soon", "-5", []any{}, "1x")
	case 5:
		return v.refused("POST", api+"/config"+pick(v.Rand, "", "/schedule", "/replicate", "/replication-mode", "/pd-server"), notJSON(v.Rand), 400, 404, 405, 500)
	case 6: // No list of labels, each with a key and a value.
		one["label-property.reject-leader"] = pick[any](v.Rand, []any{5}, []any{"zone"}, []any{nil}, []any{[]any{}},
			5, "zone", []any{map[string]any{"key": 5, "value": 5}})
	}
	if v.Intn(2) == 0 { // Not even the good one beside it.
		one["schedule.hot-region-schedule-limit"] = 4 + v.Intn(3)
	}
	text, _ := json.Marshal(one)
	return v.refused("POST", api+"/config", string(text), 400, 500)
}

// badPersistFile writes files, or loads code, where the original does.
func badPersistFile(v *variant) error {
	name := pick(v.Rand, "../../etc/passwd", "..%2f..%2fx", "%2fetc%2fpasswd", "a.so", fmt.Sprintf("%x", noise(v.Rand, 1, 30)), "default.rules")
	path := pick(v.Rand, "/pd/api/v1/admin/persist-file/"+name, "/pd/api/v1/plugin", "/pd/api/v1/admin/persist-file")
	method := pick(v.Rand, "POST", "PUT", "DELETE")
	err := v.refused(method, path, `{"plugin-path":"/tmp/evil.so"}`, 400, 403, 404, 405, 501, 301)
	if err == nil && exists("/etc/passwd.persist") {
		err = fmt.Errorf("a file was written")
	}
	return err
}
