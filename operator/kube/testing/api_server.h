// An API server within a test: objects in memory, served as a real one does, with faults on demand.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/env/executor.h"
#include "lib/http/rest_client.h"
#include "operator/kube/testing/object_store.h"

namespace tikv_operator::kube {

// What it can and how it behaves; may be changed while it runs.
struct ApiServerBehaviour {
  bool streams_lists = true;      // WatchList.
  tikv::Duration watch_delay{0};  // Events arrive this much later: caches are stale meanwhile.
  // Looks at each request before it is carried out; an answer takes its place.
  std::function<std::optional<absl::StatusOr<tikv::http::Response>>(const tikv::http::RestRequest&)>
      before;
  // Told after each request that changed something was carried out, before its answer goes out: the
  // place for a client to die.
  std::function<void(int writes)> after_write;
};

// Speaks what operator/kube speaks: get, list (in pages), watch (lists as streams, bookmarks,
// forgotten versions), create, replace, apply, merge and JSON patches, status, delete with
// preconditions, finalizers, eviction under disruption budgets, and the collection of what has lost
// its owner.  Not thread-safe: a client on other threads is not for it.
class ApiServer final : public tikv::http::RestClient {
 public:
  // Events go out on `strand`.  Both must outlive it.
  ApiServer(tikv::Clock* clock, tikv::Executor* strand);
  ~ApiServer() override;

  absl::StatusOr<tikv::http::Response> Fetch(tikv::http::RestRequest request) override;
  std::unique_ptr<tikv::http::ResponseStream> Stream(
      tikv::http::RestRequest request,
      std::shared_ptr<tikv::http::ResponseReceiver> receiver) override;

  // Everybody else's hands: people, kubelets, controllers.
  ObjectStore& objects() { return store_; }
  const ObjectStore& objects() const { return store_; }
  ApiServerBehaviour& behaviour() { return behaviour_; }

  // All watches end as when the connection breaks.
  void BreakWatches();
  // A bookmark to all watches.
  void SendBookmarks();
  // Deletes what has owners of which none is left; true: there was something.
  bool CollectGarbage();

  int reads() const { return reads_; }    // Streams included.
  int writes() const { return writes_; }  // Requests that were carried out and changed something.

 private:
  struct Call;
  struct Watch;
  using Reply = tikv::http::Response;

  Reply Serve(const Call& call);
  Reply Get(const Call& call);
  Reply List(const Call& call);
  Reply Create(const Call& call);
  Reply Replace(const Call& call);
  Reply Patch(const Call& call);
  Reply Delete(const Call& call, const Json& options);
  Reply Evict(const Call& call);
  Reply Store(const Call& call, Json object);
  bool BudgetAllows(const Json& pod) const;

  void Begin(const std::shared_ptr<Watch>& watch, const Call& call);
  void Publish(const ObjectStore::Change& change);
  void Offer(const std::shared_ptr<Watch>& watch, const ObjectStore::Change& change);
  void Send(const std::shared_ptr<Watch>& watch, const std::string& type, const Json& object);
  static void Flush(const std::shared_ptr<Watch>& watch);
  Json Bookmark() const;

  tikv::Clock* const clock_;
  tikv::Executor* const strand_;
  ApiServerBehaviour behaviour_;
  ObjectStore store_;
  std::map<std::string, Json> applied_;  // By uid and manager.
  std::vector<std::weak_ptr<Watch>> watches_;
  int reads_ = 0, writes_ = 0;
};

}  // namespace tikv_operator::kube
