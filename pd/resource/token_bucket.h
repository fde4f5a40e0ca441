// Divides a resource group's rate among its clients.  README.md has the facts about those clients.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>

#include "lib/env/clock.h"

namespace tikv::pd {

// A number from a client, made safe to add up: 0 if it is NaN or negative, and at most 1e15.
double ClampAmount(double amount);

// Each client runs a local bucket, whose rate and capacity this class sets.  A client is offered an
// equal part of the rate, plus what the others leave of theirs (max-min fairness).  So offers can
// add up to more than the rate; if clients do use more, all are slowed until that debt is repaid.
//
// No tokens are ever granted at once, so a new bucket gives no burst.  Pure; not thread-safe.
class GroupTokenBucket {
 public:
  static constexpr std::chrono::seconds kTrickleTime{1};
  // Further clients are served and charged, but not remembered.
  static constexpr size_t kMaxClients = 512;

  // Both are finite and not negative.
  struct Limit {
    double rate = 0;   // Tokens per second.
    double burst = 0;  // What all clients together may save up.

    bool operator==(const Limit&) const = default;
  };
  // Any values are safe.
  struct Request {
    uint64_t client = 0;
    double wanted_rate = 0;  // The client's own forecast, in tokens per second.
    double consumed = 0;     // Since its previous request.
  };
  // The new settings of the client's bucket.
  struct Grant {
    double tokens = 0;  // To be added evenly over kTrickleTime.
    double burst = 0;   // At least 1.
  };

  GroupTokenBucket(Limit limit, MonotonicTime now)
      : limit_(limit), created_at_(now), refilled_at_(now) {}

  // REQUIRES: `now` never goes back.
  Grant Acquire(const Request& request, MonotonicTime now);

  const Limit& limit() const { return limit_; }
  size_t client_count() const { return clients_.size(); }

 private:
  // A client's bucket as of its last request.
  struct Client {
    MonotonicTime seen_at;
    double rate = 0;
    double burst = 0;
    double tokens = 0;     // Negative while requests wait.
    double used_rate = 0;  // A moving average.
    double wanted_rate = 0;

    // Takes a report, and returns the tokens that have left the bucket since the last one.
    double Settle(double consumed, double max_debt, MonotonicTime now);
    double Demand(MonotonicTime now) const;
  };

  void Refill(MonotonicTime now);
  void Charge(double tokens);
  double FairRate(uint64_t client, MonotonicTime now) const;
  double BurstPerClient() const;

  Limit limit_;
  MonotonicTime created_at_;
  MonotonicTime refilled_at_;
  double balance_ = 0;  // A debt lowers the rate; a credit only covers later reports.
  std::map<uint64_t, Client> clients_;
};

}  // namespace tikv::pd
