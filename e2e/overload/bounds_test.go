package overload

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Where the figures of the guide's tables of bounds come from: FILE:CONSTANT, with #2 for the second
// of that name.  Rows without figures of the code's own are not here.
var bounds = map[string][]string{
	// Every gRPC port.
	"connections": {"lib/rpc/connection_limit.h:kMemoryEach", "lib/rpc/connection_limit.h:kLeast", "lib/rpc/options.h:max_connections_per_peer",
		"lib/http/server.h:max_connections"}, // And every HTTP port.
	"concurrent calls per connection":                 {"lib/rpc/options.h:max_concurrent_streams", "pd/node/node.cc:max_short_streams"},
	"calls still running after their client has gone": {"lib/rpc/options.h:max_abandoned_calls"},
	"size of headers":                                 {"lib/rpc/options.h:max_header_list_bytes"},
	"header fields":                                   {"lib/rpc/options.h:max_header_count"},
	"CONTINUATION frames":                             {"lib/rpc/options.h:max_continuation_frames"},
	"message size":                                    {"lib/rpc/options.h:max_message_bytes"},
	"expansion of a compressed message":               {"lib/rpc/options.h:max_inflate_ratio", "lib/rpc/gzip.cc:kRatioGrace"},
	"unread bytes per stream":                         {"lib/rpc/options.h:stream_window_bytes"},
	"partly received requests": {"lib/rpc/options.h:max_unfinished_bytes_per_connection",
		"lib/rpc/options.h:max_unfinished_bytes"},
	"unread responses per connection":     {"lib/rpc/options.h:max_output_bytes_per_connection", "lib/rpc/options.h:max_streams_with_own_output_budget"},
	"unread responses on all connections": {"lib/rpc/options.h:max_output_bytes"},
	"unread responses per stream":         {"lib/rpc/options.h:max_output_bytes_per_stream"},
	"resets of unanswered calls; PING, SETTINGS and similar frames": {"lib/rpc/options.h:reset_burst", "lib/rpc/options.h:resets_per_second",
		"lib/rpc/options.h:control_burst", "lib/rpc/options.h:controls_per_second"},
	// Every HTTP port.
	"header":                            {"lib/http/server.h:max_header_bytes"},
	"body":                              {"lib/http/server.h:max_body_bytes"},
	"body, on a store":                  {"server/node/process.cc:max_body_bytes"},
	"requests per second to one route":  {"lib/http/rate_limit.h:kPerSecondAndCore"},
	"requests waiting beyond that rate": {"lib/http/rate_limit.h:kMayWait"},
	"a chunk's size line or the trailers, beyond the header limit": {"lib/http/bounded_parse.h:kMaxUnparsedBytes"},
	"requests queued for one route":                                {"lib/http/admission.h:kMany"},
	"partly received bodies, in total":                             {"lib/http/server.h:max_unfinished_bytes"},
	"JSON nesting":                                                 {"pd/core/json.cc:kMaxDepth"},
	// Every server.
	"log lines waiting for the disk": {"lib/log/output.h:kQueuedLines"},
	// tikv-server.
	"pessimistic locks kept in memory":                   {"server/storage/mvcc/memory_locks.h:kMaxBytes"},
	"pessimistic locks of one request kept in memory":    {"server/storage/mvcc/memory_locks.h:kMaxBatchBytes"},
	"holders of a shared lock":                           {"server/storage/txn/pessimistic_lock.cc:kMaxHolders"},
	"keys and primary keys of those holders":             {"server/storage/txn/pessimistic_lock.cc:kMaxHolderKeyBytes"},
	"BatchCommands: commands in one message":             {"server/service/batch_stream.cc:kMaxCommands"},
	"BatchCommands: requests in flight per stream":       {"server/admission/concurrency_limiter.h:kMaxInFlight"},
	"BatchCommands: unread responses per stream":         {"server/admission/admission_controller.h:kMaxUnreadBytes"},
	"requests and messages waiting for the Raft threads": {"server/raftstore/config.h:max_inbox_messages"},
	"size of those requests and messages":                {"server/raftstore/config.h:max_inbox_bytes"},
	"proposals per region":                               {"server/raftstore/config.h:max_proposals_per_region"},
	"uncommitted bytes per region":                       {"server/raftstore/config.h:max_uncommitted_bytes"},
	"reads waiting for a read index per region":          {"server/raftstore/config.h:max_reads_per_region"},
	"compaction backlog, in bytes":                       {"lib/engine/rocks/options.cc:kStopPendingBytes"},
	"keys in a transactional command":                    {"server/storage/txn/txn_storage.h:kMaxKeys"},
	"keys in a command that locks":                       {"server/storage/txn/txn_storage.h:kMaxLockedKeys"},
	"keys in an async commit":                            {"server/storage/txn/prewrite.cc:kMaxSecondaries"},
	"requests waiting for a lock":                        {"server/storage/locks/lock_waits.h:kMaxWaiters"},
	"deadlock detection: wait-for graph; steps per search; unreported waits": {"server/storage/locks/wait_for_graph.h:kMaxBytes",
		"server/storage/locks/wait_for_graph.h:kMaxSteps", "server/control/detector_client.h:kMaxUntold"},
	"raw and transactional commands waiting for latches": {"server/storage/scheduler/latches.h:max_waiting"},
	"result of a scan or batch get":                      {"server/storage/scheduler/read_scheduler.h:max_result_bytes"},
	"ranges in a batch scan or checksum":                 {"server/service/raw_commands.cc:kMaxRanges"},
	"key size":                                           {"server/storage/scheduler/read_scheduler.h:max_key_bytes"},
	"keys in a split request":                            {"server/service/tikv_service.cc:kMaxKeys"},
	"request samples per second; regions watched for a load-based split; regions listed in a store heartbeat": {
		"server/load/load_sampler.h:kMaxSamples", "server/load/load_splitter.h:kMaxHotRegions", "server/load/region_traffic.h:kMaxListed"},
	"splits waiting for ids from PD": {"server/raftstore/shard/splitter.cc:kMaxWaiting"},
	"appends in flight to a follower": {"lib/raft/config.h:max_inflight_messages",
		"server/raftstore/config.h:entry_batch_bytes"},
	"Raft messages queued for another store": {"server/raftstore/transport/raft_sender.cc:kMaxWaiting",
		"server/raftstore/transport/raft_sender.cc:kMaxWaitingBytes",
		"server/raftstore/transport/raft_sender.cc:max_pending_bytes"},
	"distinct destination stores":                     {"server/raftstore/transport/raft_sender.cc:kMaxStores"},
	"uninitialized peers":                             {"server/raftstore/router/region_map.h:kMaxUninitialized"},
	"messages kept for regions that do not exist yet": {"server/raftstore/shard/early_messages.h:kCapacity"},
	"stale-peer checks with PD":                       {"server/raftstore/shard/stale_replicas.cc:kMaxQuestions"},
	"calls waiting for a PD leader":                   {"lib/pdchannel/pd_channel.h:max_waiting_calls"},
	"debug requests waiting for a thread":             {"lib/env/posix/thread_executor.h:max_queued#2"},
	"debug requests waiting for the Raft thread":      {"server/service/debug_service.cc:kPlaces"},
	"concurrent traces":                               {"server/service/call_recorder.h:kMostTraces"},
	"calls per trace":                                 {"server/service/call_recorder.h:kMostTraced"},
	"log search; symbol lookup; delay of a batch response": {"lib/diagnostics/log_search.cc:kMaxPatterns",
		"lib/diagnostics/diagnostics_service.cc:kMaxPendingBytes", "server/service/symbols.cc:kMaxAddresses"},
	"pending timestamp requests": {"server/pdclient/pd_client_grpc.cc:kMaxPendingTimestamps"},
	// pd-server.
	"calls that one client cancels before their response": {"lib/rpc/flood_guard.h:kCancels"},
	"unprocessed messages from other members":             {"pd/meta/replica/context.h:max_waiting_bytes"},
	"metadata writes in flight, when a new one has less time left than one and a half times the last one took": {
		"pd/meta/replica/pending_proposals.cc:kAlwaysBegun"},
	"metadata calls in flight": {"pd/meta/replica/context.h:kMaxWaiting"},
	"etcd transaction":         {"pd/meta/mvcc/checks.h:kMaxTxnOps"},
	"watches per stream":       {"pd/service/etcd/watch.cc:kMaxOfStream"},
	"watches in total":         {"pd/service/etcd/context.h:kMaxWatches"},
	"reply to an etcd read, with some overhead for each key": {"pd/meta/store/client_requests.h:kMaxReplyBytes"},
	"reply to a tenant's etcd read":                          {"pd/meta/store/client_requests.h:kMaxTenantReplyBytes"},
	"large metadata requests and tenants' changes that wait for their turn, of one tenant; of all": {
		"pd/meta/store/fair_queue.h:kMaxOwnerBytes", "pd/meta/store/fair_queue.h:kMaxBytes"},
	"unanswered metadata writes per member":                          {"pd/meta/replica/context.h:max_waiting_bytes"},
	"unread events per watch stream":                                 {"pd/service/etcd/watch.cc:kMaxPendingBytes"},
	"recent events cached for watches; new events awaiting delivery": {"pd/meta/mvcc/watch_hub.cc:kRecentBytes", "pd/meta/mvcc/watch_hub.cc:kQueuedBytes"},
	"unread changes per MetaStorage watch; per global configuration watch": {"pd/service/grpc/meta_storage.cc:kMaxPendingBytes",
		"pd/service/grpc/global_config.cc:kMaxPendingBytes"},
	"memory for a metadata snapshot being sent; being received": {"pd/meta/replica/snapshot_sender.cc:kMaxPendingChunkBytes",
		"pd/meta/replica/snapshot_receiver.cc:kMaxQueuedBytes"},
	"region heartbeats waiting for the scheduler's lock": {"pd/service/grpc/stream_backlog.h:kMaxBytes"},
	"other calls waiting for that lock; the size of each": {"pd/service/grpc/pd_service.cc:kMaxDeferredCalls",
		"pd/service/grpc/pd_service.cc:kMaxDeferredCallBytes"},
	"regions queued by `accelerate-schedule`, new keyspaces and label rules": {"pd/schedule/patrol.h:kMaxRequests"},
	"unread region heartbeat responses":                                      {"pd/service/grpc/pd_streams.cc:kMaxPendingBytes"},
	"unread QueryRegion responses":                                           {"pd/service/grpc/pd_streams.cc:kMaxPendingBytes#2"},
	"peers per region":                                                       {"pd/cluster/region_registry.h:kMaxPeers"},
	"ids per split":                                                          {"pd/cluster/region_registry.h:kMaxSplits"},
	"unexpired service safe points":                                          {"pd/cluster/gc_state.cc:kMaxServices"},
	"members, including those not yet started":                               {"pd/meta/replica/membership.cc:kMaxMembers"},
	"size of a store heartbeat":                                              {"pd/service/grpc/pd_stores.cc:kMaxHeartbeatBytes"},
	"hot regions taken from one store heartbeat":                             {"pd/schedule/hot_statistics.h:kMaxReportedRegions"},
	"keyspaces":                                             {"pd/core/keyspace.h:kMaxKeyspaces"},
	"configuration per keyspace":                            {"pd/core/keyspace.h:kMaxConfigBytes"},
	"region label rules":                                    {"pd/core/label_table.h:kMaxRules"},
	"key ranges of all label rules":                         {"pd/core/label_table.h:kMaxRanges"},
	"size of all label rules":                               {"pd/core/label_table.h:kMaxTotalBytes"},
	"size of a label rule":                                  {"pd/core/label_table.h:kMaxRuleBytes"},
	"id of a label rule":                                    {"pd/core/label_rule.h:kMaxIdBytes"},
	"labels in a label rule":                                {"pd/core/label_rule.h:kMaxLabels"},
	"keys per SplitRegions request":                         {"pd/cluster/region_jobs.h:kMaxSplitKeys"},
	"split and scatter requests waiting":                    {"pd/cluster/region_jobs.h:kMaxWaitingJobs"},
	"scatter groups":                                        {"pd/schedule/scatter.h:kMaxGroups"},
	"placement rules":                                       {"pd/core/rule_table.h:kMaxRules"},
	"groups of placement rules":                             {"pd/core/rule_table.h:kMaxGroups"},
	"size of all placement rules":                           {"pd/core/rule_table.h:kMaxTotalBytes"},
	"size of a placement rule":                              {"pd/core/placement_rule.h:kMaxBytes"},
	"each id in a placement rule":                           {"pd/core/placement_rule.h:kMaxIdBytes"},
	"replicas in a placement rule":                          {"pd/core/placement_rule.h:kMaxCount"},
	"constraints in a placement rule":                       {"pd/core/placement_rule.h:kMaxConstraints"},
	"values of a constraint":                                {"pd/core/placement_rule.h:kMaxValues"},
	"location labels in a placement rule":                   {"pd/core/placement_rule.h:kMaxLocationLabels"},
	"placement rules at one key, including overridden ones": {"pd/core/rule_index.h:kMaxOverlap"},
	"placement rules in force at one key":                   {"pd/core/rule_index.h:kMaxInForce"},
	"replicas at one key, if several rules ask for them":    {"pd/core/rule_index.h:kMaxReplicas"},
	"different ways in which key ranges are placed":         {"pd/core/rule_index.h:kMaxLayouts"},
	"kinds of rule in one request":                          {"pd/cluster/rule_registry.cc:kMaxShapes"},
	"finished operators kept as history":                    {"pd/schedule/controller.cc:kMaxRecords"},
	"Raft messages queued for another member":               {"pd/meta/replica/peer_transport.cc:kMaxPendingBytes"},
	"Raft log":                        {"pd/meta/replica/context.h:max_log_bytes"},
	"regions per QueryRegion request": {"pd/service/grpc/pd_streams.cc:kMaxQueries"},
	"regions per scatter request":     {"pd/cluster/region_jobs.h:kMaxScattered"},
	"regions per HTTP scan by key":    {"pd/service/http/regions.cc:kMaxLimit"},
}

// figure is a number as the guide writes it; times are followed by their unit and not taken.
var figure = regexp.MustCompile(`\b\d+(?:,\d{3})*(?: [KMG]iB)?(?: m?s\b)?`)

// TestBounds holds the figures of the guide's tables of bounds against the code.
func TestBounds(t *testing.T) {
	var tables string
	for _, page := range []string{"../../docs/reference/limits.md", "bounds.md"} {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		_, part, _ := strings.Cut(string(text), "\n## Bounds\n")
		tables += part
	}
	guide := map[string][]string{}
	for _, m := range regexp.MustCompile(`(?m)^\| (.+?) \| (.*?) \|`).FindAllStringSubmatch(tables, -1) {
		for _, n := range figure.FindAllString(regexp.MustCompile("`[^`]*`").ReplaceAllString(m[2], ""), -1) {
			if !strings.HasSuffix(n, "s") {
				guide[m[1]] = append(guide[m[1]], n)
			}
		}
	}
	for what, figures := range guide {
		var code []string
		for _, constant := range bounds[what] {
			code = append(code, valueOf(t, constant))
		}
		if slices.Sort(figures); !slices.Equal(figures, slices.Sorted(slices.Values(code))) {
			t.Errorf("%s: the guide says %v, the code %v", what, figures, code)
		}
	}
	for what := range bounds {
		if guide[what] == nil {
			t.Errorf("the guide lacks the bound on %s", what)
		}
	}
}

// valueOf reads a constant like "size_t{64} << 20" or "10'000" from a source.
func valueOf(t *testing.T, constant string) string {
	t.Helper()
	file, name, _ := strings.Cut(constant, ":")
	name, second := strings.CutSuffix(name, "#2")
	source, err := os.ReadFile("../../" + file)
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`\b`+name+` = (?:\w+\{)?([\d']+)\}?(?: << (\d+))?`).FindAllStringSubmatch(string(source), -1)
	if second && len(found) > 0 {
		found = found[1:]
	}
	if len(found) == 0 {
		t.Fatalf("%s is not where it was", constant)
	}
	n, _ := strconv.ParseUint(strings.ReplaceAll(found[0][1], "'", ""), 10, 64)
	shift, _ := strconv.Atoi(found[0][2])
	n <<= shift
	for _, unit := range []struct {
		shift int
		name  string
	}{{30, "GiB"}, {20, "MiB"}, {10, "KiB"}} {
		if shift > 0 && n%(1<<unit.shift) == 0 {
			return fmt.Sprintf("%d %s", n>>unit.shift, unit.name)
		}
	}
	digits := strconv.FormatUint(n, 10)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}
