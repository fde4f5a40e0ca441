// RateShares: divides each tenant's rate among the stores, by demand.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace tikv::pd {

// A store that holds none of a tenant's requests back gets a fifth more than it has used.  The
// throttled stores get the rest, and together at least their part of an even division; while they
// stay throttled, their shares approach one another.  A tenant's shares add up to 1.
//
// A report takes time in proportion to its tenants, however many stores there are.  Pure, and not
// thread-safe.
class RateShares {
 public:
  // What one tenant asks of one store.
  struct Demand {
    double units_per_second = 0;
    bool throttled = false;
  };
  using Demands = std::map<std::string, Demand>;  // By tenant, without idle ones.

  // Replaces the store's previous report.
  void Report(uint64_t store, Demands demands, int64_t now_ms);
  // Forgets the stores that have been silent for five seconds.
  void Expire(int64_t now_ms);

  // In (0, 1].  REQUIRES: rate > 0, and the store's last report has the tenant.
  double Share(uint64_t store, const std::string& tenant, uint64_t rate) const;
  // The share of a store on which a tenant has been idle.
  double IdleShare() const;
  // On all stores together.
  double UnitsPerSecond(const std::string& tenant) const;

 private:
  struct StoreReport {
    Demands demands;
    int64_t at_ms = 0;
  };
  struct Sum {
    int stores = 0;
    double units = 0;
  };
  struct Totals {
    Sum satisfied, throttled;
  };

  // Adds (`sign` +1) or takes away (-1) a report.
  void Count(const Demands& demands, int sign);

  std::map<uint64_t, StoreReport> reports_;
  std::map<std::string, Totals> totals_;  // Of the tenants in `reports_`.
};

}  // namespace tikv::pd
