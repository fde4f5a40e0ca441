#include "e2e/sim/world/backup/trap.h"

#include <algorithm>
#include <array>

#include "e2e/sim/pd/pd_node.h"

namespace tikv::sim {
namespace {

// A call that is yet to be sent.
class HeldCall final : public rpc::ClientCall {
 public:
  void Cancel() override {}
};

class TrappedChannel final : public rpc::Channel {
 public:
  TrappedChannel(std::shared_ptr<rpc::Channel> inner, Trap* trap, Executor* strand)
      : Channel(inner->address()), inner_(std::move(inner)), trap_(*trap), strand_(*strand) {}

  std::shared_ptr<rpc::ClientCall> Unary(std::string_view path, std::string request,
                                         rpc::CallOptions options,
                                         Callback<absl::StatusOr<std::string>> done) override {
    const std::string_view what =
        path == kRestPath ? std::string_view(request).substr(0, request.find(" {")) : path;
    if (IsRead(what) || !trap_.Springs(what))
      return inner_->Unary(path, std::move(request), std::move(options), std::move(done));
    strand_.Post([inner = inner_, path = std::string(path), request = std::move(request),
                  options = std::move(options), done = std::move(done)]() mutable {
      inner->Unary(path, std::move(request), std::move(options), std::move(done));
    });
    return std::make_shared<HeldCall>();
  }

  std::shared_ptr<rpc::ClientStream> OpenStream(std::string_view path, rpc::CallOptions options,
                                                std::unique_ptr<rpc::ClientStreamHandler> handler,
                                                rpc::StreamOptions stream_options) override {
    return inner_->OpenStream(path, std::move(options), std::move(handler), stream_options);
  }

 private:
  static bool IsRead(std::string_view what) {
    return std::ranges::any_of(
        std::array{"GET ", "/Get", "/List", "/Range", "Scan", "/Tso"},
        [what](std::string_view word) { return what.find(word) != std::string_view::npos; });
  }

  const std::shared_ptr<rpc::Channel> inner_;
  Trap& trap_;
  Executor& strand_;
};

class TrappedChannels final : public rpc::ChannelPool {
 public:
  TrappedChannels(rpc::ChannelPool* inner, Trap* trap, Executor* strand)
      : inner_(*inner), trap_(trap), strand_(strand) {}

  std::shared_ptr<rpc::Channel> Get(std::string_view address) override {
    return std::make_shared<TrappedChannel>(inner_.Get(address), trap_, strand_);
  }

 private:
  rpc::ChannelPool& inner_;
  Trap* const trap_;
  Executor* const strand_;
};

}  // namespace

void Trap::Set(Place place) {
  place_ = place;
  seen_.clear();
}

bool Trap::Springs(std::string_view request) {
  if (place_.n == 0 || request.find(place_.word) == std::string_view::npos) return false;
  std::string kind(request);
  std::erase_if(kind, [](char c) { return c >= '0' && c <= '9'; });
  seen_.insert(std::move(kind));
  if (seen_.size() < place_.n) return false;
  place_ = {};
  machine_.Pause();
  return true;
}

std::unique_ptr<rpc::ChannelPool> Trap::Guard(rpc::ChannelPool* channels, Executor* strand) {
  return std::make_unique<TrappedChannels>(channels, this, strand);
}

}  // namespace tikv::sim
