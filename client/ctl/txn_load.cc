#include "client/ctl/txn_load.h"

#include "client/txn/async_txn.h"
#include "client/txn/background.h"
#include "client/txn/runtime.h"

namespace tikv::client {
namespace {

struct BenchTxn : std::enable_shared_from_this<BenchTxn> {
  void Begin() {
    AsyncTxn::Begin(context, *options,
                    [self = shared_from_this()](absl::StatusOr<std::shared_ptr<AsyncTxn>> begun) {
                      if (!begun.ok()) return std::move(self->done)(begun.status());
                      self->txn = *std::move(begun);
                      self->Read();
                    });
  }

  void Read() {
    auto then = [self = shared_from_this()](const absl::StatusOr<std::vector<KeyValue>>& read) {
      self->Write(read.status());
    };
    if (load == TxnLoad::kGet) return txn->BatchGet(keys, std::move(then));
    if (load == TxnLoad::kUpdate) return txn->BatchGetForUpdate(keys, std::move(then));
    if (!options->pessimistic) return Write(absl::OkStatus());
    txn->LockKeys(keys, [self = shared_from_this()](const absl::Status& s) { self->Write(s); });
  }

  void Write(absl::Status status) {
    if (load == TxnLoad::kGet) return std::move(done)(status);
    for (const std::string& key : keys) status.Update(txn->Put(key, *value));
    if (!status.ok()) {
      txn->Rollback(context->background->Begin());
      return std::move(done)(status);
    }
    txn->Commit([self = shared_from_this()](const absl::StatusOr<CommitResult>& result) {
      std::move(self->done)(result.status());
    });
  }

  TxnContext* context = nullptr;
  const TxnOptions* options = nullptr;
  TxnLoad load = TxnLoad::kGet;
  std::vector<std::string> keys;
  const std::string* value = nullptr;
  Callback<absl::Status> done;
  std::shared_ptr<AsyncTxn> txn;
};

}  // namespace

void RunBenchTxn(TxnRuntime* runtime, const TxnOptions& options, TxnLoad load,
                 std::vector<std::string> keys, const std::string& value,
                 Callback<absl::Status> done) {
  auto task = std::make_shared<BenchTxn>();
  task->context = runtime->context();
  task->options = &options;
  task->load = load;
  task->keys = std::move(keys);
  task->value = &value;
  task->done = std::move(done);
  runtime->strand().Post([task] { task->Begin(); });
}

}  // namespace tikv::client
