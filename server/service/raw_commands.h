// Raw requests as they come over the wire: decode, check, hand to RawStorage, encode.  The unary
// RPCs and BatchCommands share it.
#pragma once

#include "lib/base/callback.h"
#include "proto/kvrpcpb.pb.h"
#include "server/service/request_gate.h"
#include "server/storage/raw/raw_storage.h"
#include "server/storage/scheduler/pairs_response.h"
#include "server/tenants/request_scope.h"

namespace tikv::server {

// Thread-safe.  Whoever calls has checked the cluster id.  The request must live until the call
// returns, `trace` (may be null) until `done` runs: once, inside the call or on another thread; it
// must not block.
class RawCommands {
 public:
  RawCommands(const RequestGate* gate, RawStorage* storage) : gate_(gate), storage_(storage) {}

  void Run(const kvrpcpb::RawGetRequest& request, RequestTrace* trace,
           Callback<kvrpcpb::RawGetResponse> done);
  void Run(const kvrpcpb::RawBatchGetRequest& request, RequestTrace* trace,
           Callback<RawPairsResponse> done);
  void Run(const kvrpcpb::RawPutRequest& request, RequestTrace* trace,
           Callback<kvrpcpb::RawPutResponse> done);
  void Run(const kvrpcpb::RawBatchPutRequest& request, RequestTrace* trace,
           Callback<kvrpcpb::RawBatchPutResponse> done);
  void Run(const kvrpcpb::RawDeleteRequest& request, RequestTrace* trace,
           Callback<kvrpcpb::RawDeleteResponse> done);
  void Run(const kvrpcpb::RawBatchDeleteRequest& request, RequestTrace* trace,
           Callback<kvrpcpb::RawBatchDeleteResponse> done);
  void Run(const kvrpcpb::RawDeleteRangeRequest& request, RequestTrace* trace,
           Callback<kvrpcpb::RawDeleteRangeResponse> done);
  void Run(const kvrpcpb::RawScanRequest& request, RequestTrace* trace,
           Callback<RawPairsResponse> done);
  void Run(const kvrpcpb::RawBatchScanRequest& request, RequestTrace* trace,
           Callback<RawPairsResponse> done);
  void Run(const kvrpcpb::RawGetKeyTTLRequest& request, RequestTrace* trace,
           Callback<kvrpcpb::RawGetKeyTTLResponse> done);
  void Run(const kvrpcpb::RawCASRequest& request, RequestTrace* trace,
           Callback<kvrpcpb::RawCASResponse> done);
  void Run(const kvrpcpb::RawChecksumRequest& request, RequestTrace* trace,
           Callback<kvrpcpb::RawChecksumResponse> done);
  void Run(const kvrpcpb::RawCoprocessorRequest& request, RequestTrace* trace,
           Callback<kvrpcpb::RawCoprocessorResponse> done);
  // The scan, but only of these parts of its range.
  void ScanWithin(const kvrpcpb::RawScanRequest& request, const PlainRanges& parts,
                  RequestTrace* trace, Callback<RawPairsResponse> done);

 private:
  const RequestGate* const gate_;
  RawStorage* const storage_;
};

}  // namespace tikv::server
