#include "lib/http/exchange.h"

#include <boost/asio/dispatch.hpp>

namespace tikv::http {
namespace {

namespace asio = boost::asio;

class StreamImpl final : public BodyStream {
 public:
  StreamImpl(std::shared_ptr<ServerCore> core, std::weak_ptr<Exchange> exchange,
             std::shared_ptr<StreamState> state)
      : core_(std::move(core)), exchange_(std::move(exchange)), state_(std::move(state)) {}
  ~StreamImpl() override { Finish(); }

  bool Write(std::string piece) override {
    if (finished_ || state_->broken) return false;
    if (piece.empty()) return true;
    size_t before = state_->pending.fetch_add(piece.size());
    if (before > 0 && before + piece.size() > core_->options.max_pending_bytes) {
      state_->broken = true;
      return false;
    }
    Post([piece = std::move(piece)](Exchange& e) mutable { e.SendPiece(std::move(piece)); });
    return true;
  }
  void Finish() override {
    if (finished_.exchange(true)) return;
    Post([](Exchange& e) { e.EndBody(); });
  }
  size_t pending_bytes() const override { return state_->pending; }

 private:
  template <class Action>
  void Post(Action action) {
    asio::dispatch(core_->io, [exchange = exchange_, action = std::move(action)]() mutable {
      if (auto e = exchange.lock()) action(*e);
    });
  }

  std::shared_ptr<ServerCore> core_;
  std::weak_ptr<Exchange> exchange_;
  std::shared_ptr<StreamState> state_;
  std::atomic<bool> finished_{false};
};

// Dispatches instead of posting: on the I/O thread a post would not keep its order with those of
// other threads.
class Sink final : public ResponseSink {
 public:
  Sink(std::shared_ptr<ServerCore> core, std::weak_ptr<Exchange> exchange,
       std::shared_ptr<StreamState> state)
      : core_(std::move(core)), exchange_(std::move(exchange)), state_(std::move(state)) {}

  void Send(Response response) override {
    asio::dispatch(core_->io, [exchange = exchange_, response = std::move(response)]() mutable {
      if (auto e = exchange.lock()) e->SendWhole(std::move(response));
    });
  }
  std::shared_ptr<BodyStream> StartStream(int status, Headers headers) override {
    asio::dispatch(core_->io,
                   [exchange = exchange_, status, headers = std::move(headers)]() mutable {
                     if (auto e = exchange.lock()) e->SendHead(status, std::move(headers));
                   });
    return std::make_shared<StreamImpl>(core_, exchange_, state_);
  }

 private:
  std::shared_ptr<ServerCore> core_;
  std::weak_ptr<Exchange> exchange_;
  std::shared_ptr<StreamState> state_;
};

}  // namespace

Responder MakeResponder(std::shared_ptr<ServerCore> core, std::weak_ptr<Exchange> exchange,
                        std::shared_ptr<StreamState> state) {
  return Responder(std::make_shared<Sink>(std::move(core), std::move(exchange), std::move(state)));
}

}  // namespace tikv::http
