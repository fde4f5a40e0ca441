#include "lib/access/open_streams.h"

#include <utility>

namespace tikv::access {

class OpenStreams::Handler final : public rpc::StreamHandler {
 public:
  Handler(std::shared_ptr<OpenStreams> list, const rpc::ServerStream& stream)
      : list_(std::move(list)) {
    const MutexLock lock(&list_->mutex_);
    entry_ = list_->streams_.insert(list_->streams_.end(), stream);
  }
  ~Handler() override {
    const MutexLock lock(&list_->mutex_);
    list_->streams_.erase(entry_);
  }

  void OnMessage(std::string_view message) override { inner->OnMessage(message); }
  void OnCaughtUp() override { inner->OnCaughtUp(); }
  void OnHalfClose() override { inner->OnHalfClose(); }
  void OnDrained() override { inner->OnDrained(); }
  void OnClosed(const absl::Status& reason) override { inner->OnClosed(reason); }

  std::unique_ptr<rpc::StreamHandler> inner;

 private:
  const std::shared_ptr<OpenStreams> list_;
  std::list<rpc::ServerStream>::iterator entry_;
};

std::unique_ptr<rpc::StreamHandler> OpenStreams::Track(
    const rpc::ServerStream& stream,
    absl::FunctionRef<std::unique_ptr<rpc::StreamHandler>()> open) {
  auto handler = std::make_unique<Handler>(shared_from_this(), stream);
  handler->inner = open();
  if (handler->inner == nullptr) return nullptr;
  return handler;
}

std::vector<rpc::ServerStream> OpenStreams::List() const {
  const MutexLock lock(&mutex_);
  return {streams_.begin(), streams_.end()};
}

}  // namespace tikv::access
