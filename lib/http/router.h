// Which handler answers which method and path.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/callback.h"
#include "lib/env/clock.h"
#include "lib/http/message.h"

namespace tikv::http {

// Answers one request, once, from any thread.  Dropped without an answer it sends 500.
class Responder {
 public:
  explicit Responder(Callback<Response> send) : send_(std::move(send)) {}
  Responder(Responder&& other) noexcept : send_(std::exchange(other.send_, nullptr)) {}
  Responder& operator=(Responder&&) = delete;
  ~Responder() {
    if (send_ != nullptr) Send(Response::Text(500, "the request was dropped\n"));
  }

  void Send(Response response) { std::exchange(send_, nullptr)(std::move(response)); }

 private:
  Callback<Response> send_;
};

// Runs on the server's I/O thread: must not block; hand long work to an executor.
using Handler = std::function<void(Request request, Responder responder)>;

// Routes by method and pattern: "/pd/api/v1/store/{id}/label".  Literal parts win over {name}.
// An unknown path answers 404, a known path with another method 405 with Allow.  HEAD falls back to
// GET.  Filled before the server starts, then only read.
class Router {
 public:
  Router();
  ~Router();

  // Method "*" takes every method that has no handler of its own.
  void Handle(std::string_view method, std::string_view pattern, Handler handler);
  // Instead of 404.
  void HandleRest(Handler handler);
  // Sees each request first, and may answer it in place of its handler.
  using Interceptor = std::function<std::optional<Response>(const Request&)>;
  void Intercept(Interceptor interceptor);
  // Lets `visit` replace the handler of each route so far.  `route` is its method, a space and its
  // pattern.  The handler of HandleRest is not among them.
  void WrapHandlers(const std::function<void(const std::string& route, Handler*)>& visit);

  // Is told of each answered request: its method, the pattern it matched and how long the
  // answer took.  The observer must outlive all requests, and so must `clock`.
  using Observer =
      std::function<void(const std::string& method, const std::string& pattern, Duration took)>;
  void Observe(Clock* clock, Observer observer);

  // Fills path, query and params and calls the handler.  REQUIRES: method and target are set.
  void Route(Request request, Responder responder) const;
  // The pattern that a request's target matches, whatever its method; "" for none.
  std::string_view PatternOf(std::string_view target) const;

 private:
  struct Node;
  struct Entry;
  const std::vector<Entry>* Match(const Node& node, const std::vector<std::string_view>& parts,
                                  size_t at, std::vector<std::string_view>* captured) const;
  const std::vector<Entry>* Find(std::string_view path,
                                 std::vector<std::string_view>* captured) const;

  std::unique_ptr<Node> root_;
  Handler rest_;
  Interceptor interceptor_;
  Clock* clock_ = nullptr;  // With observer_.
  Observer observer_;
};

}  // namespace tikv::http
