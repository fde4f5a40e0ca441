#include "server/service/raw_commands.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/service/tenant_calls.h"
#include "server/storage/mvcc/key_error.h"

namespace tikv::server {
namespace {

// Region errors have their field, and other errors go into the text field.
template <class Response>
void SetError(StorageError error, Response* response) {
  if (error.is_region()) return response->set_allocated_region_error(error.region().Release());
  response->set_error(error.text());
  protocol::DeclareReason(response, protocol::ReasonNamed(error.name()));
}

// These have no text field, so an error goes into the only pair.
void SetError(StorageError error, RawPairsResponse* response) {
  if (error.is_region()) return response->set_allocated_region_error(error.region().Release());
  *response->errors.add_kvs()->mutable_error() = Abort(error.name(), error.text());
}

template <class Response>
void Fail(StorageError error, Callback<Response> done) {
  Response response;
  SetError(std::move(error), &response);
  std::move(done)(std::move(response));
}

// Answers with the result's error, or else with what `Fill`, a lambda without captures, makes of
// it.
template <class Result, class Response, class Fill>
Callback<Result> AnswerResult(Callback<Response> done, Fill) {
  return [done = std::move(done)](Result result) mutable {
    Response response;
    result.error ? SetError(std::move(result.error), &response) : Fill()(result, &response);
    std::move(done)(std::move(response));
  };
}

template <class Response>
Callback<StorageError> AnswerStatus(Callback<Response> done) {
  return [done = std::move(done)](StorageError error) mutable {
    Response response;
    if (error) SetError(std::move(error), &response);
    std::move(done)(std::move(response));
  };
}

// client-go and client-java do not look at the error of a raw pair: they would take a failed read
// for keys that are absent.
Callback<RawPairsResult> AnswerPairs(Callback<RawPairsResponse> done) {
  return [done = std::move(done)](RawPairsResult result) mutable {
    RawPairsResponse response;
    if (result.error.is_failed_read())
      response.set_allocated_region_error(
          FatalRegionError(Abort(result.error.name(), result.error.text())).Release());
    if (result.error) {
      SetError(std::move(result.error), &response);
    } else {
      response.pairs = std::move(result.pairs);
    }
    std::move(done)(std::move(response));
  };
}

std::vector<RawRange> RangesOf(
    const google::protobuf::RepeatedPtrField<kvrpcpb::KeyRange>& ranges) {
  std::vector<RawRange> out;
  out.reserve(ranges.size());
  for (const kvrpcpb::KeyRange& range : ranges) out.push_back({range.start_key(), range.end_key()});
  return out;
}

// The API version first, then the keys or ranges that the request names.
template <class Request>
StorageError CheckRequest(const RequestGate& gate, std::string_view name, const Request& request) {
  if (StorageError e = gate.CheckRaw(name, request.context())) return e;
  if constexpr (requires { request.key(); }) {
    return gate.CheckRawKey(name, request.key());
  } else if constexpr (requires { request.start_key(); }) {
    return gate.CheckRawRange(name, request.start_key(), request.end_key());
  } else if constexpr (requires { request.keys(); }) {
    for (const std::string& key : request.keys()) {
      if (StorageError e = gate.CheckRawKey(name, key)) return e;
    }
  } else {
    constexpr int kMaxRanges = 16'384;
    if (request.ranges_size() > kMaxRanges) {
      return StorageError::TooManyRanges(static_cast<size_t>(request.ranges_size()), kMaxRanges);
    }
    for (const kvrpcpb::KeyRange& range : request.ranges()) {
      if (StorageError e = gate.CheckRawRange(name, range.start_key(), range.end_key())) return e;
    }
  }
  return {};
}

std::vector<std::string_view> Views(const google::protobuf::RepeatedPtrField<std::string>& keys) {
  return {keys.begin(), keys.end()};
}

// One ttl for all, one each, or (older clients) the single field.
StorageError TtlsOf(const kvrpcpb::RawBatchPutRequest& request, std::vector<RawPair>* pairs) {
  const auto& ttls = request.ttls();
  if (ttls.size() > 1 && ttls.size() != request.pairs_size())
    return StorageError::TtlCountMismatch();
  for (int i = 0; i < request.pairs_size(); ++i) {
    uint64_t ttl = request.ttl();
    if (ttls.size() == 1) ttl = ttls[0];
    if (ttls.size() > 1) ttl = ttls[i];
    pairs->push_back({request.pairs(i).key(), request.pairs(i).value(), ttl});
  }
  return {};
}

}  // namespace

void RawCommands::Run(const kvrpcpb::RawGetRequest& request, RequestTrace* trace,
                      Callback<kvrpcpb::RawGetResponse> done) {
  StorageError error = CheckRequest(*gate_, "RawGet", request);
  if (error) return Fail(std::move(error), std::move(done));
  auto answer = AnswerResult<RawGetResult>(std::move(done), [](auto& result, auto* response) {
    result.found ? response->set_value(std::move(result.value)) : response->set_not_found(true);
  });
  storage_->Get(gate_->Header(request.context(), trace), request.cf(), request.key(),
                std::move(answer));
}

void RawCommands::Run(const kvrpcpb::RawGetKeyTTLRequest& request, RequestTrace* trace,
                      Callback<kvrpcpb::RawGetKeyTTLResponse> done) {
  StorageError error = CheckRequest(*gate_, "RawGetKeyTTL", request);
  if (error) return Fail(std::move(error), std::move(done));
  auto answer = AnswerResult<RawGetResult>(std::move(done), [](auto& result, auto* response) {
    result.found ? response->set_ttl(result.ttl_seconds) : response->set_not_found(true);
  });
  storage_->GetTtl(gate_->Header(request.context(), trace), request.cf(), request.key(),
                   std::move(answer));
}

void RawCommands::Run(const kvrpcpb::RawBatchGetRequest& request, RequestTrace* trace,
                      Callback<RawPairsResponse> done) {
  StorageError error = CheckRequest(*gate_, "RawBatchGet", request);
  if (error) return Fail(std::move(error), std::move(done));
  storage_->BatchGet(gate_->Header(request.context(), trace), request.cf(), Views(request.keys()),
                     AnswerPairs(std::move(done)));
}

void RawCommands::Run(const kvrpcpb::RawPutRequest& request, RequestTrace* trace,
                      Callback<kvrpcpb::RawPutResponse> done) {
  StorageError error = CheckRequest(*gate_, "RawPut", request);
  if (!error) error = gate_->AdmitRawKey(request.key());
  if (error) return Fail(std::move(error), std::move(done));
  storage_->Put(gate_->Header(request.context(), trace), request.cf(),
                {{request.key(), request.value(), request.ttl()}}, request.for_cas(),
                AnswerStatus(std::move(done)));
}

void RawCommands::Run(const kvrpcpb::RawBatchPutRequest& request, RequestTrace* trace,
                      Callback<kvrpcpb::RawBatchPutResponse> done) {
  constexpr std::string_view kName = "RawBatchPut";
  std::vector<RawPair> pairs;
  StorageError error = gate_->CheckRaw(kName, request.context());
  if (!error) error = TtlsOf(request, &pairs);
  for (const RawPair& pair : pairs) {
    if (!error) error = gate_->CheckRawKey(kName, pair.key);
    if (!error) error = gate_->AdmitRawKey(pair.key);
  }
  if (error) return Fail(std::move(error), std::move(done));
  storage_->Put(gate_->Header(request.context(), trace), request.cf(), pairs, request.for_cas(),
                AnswerStatus(std::move(done)));
}

void RawCommands::Run(const kvrpcpb::RawDeleteRequest& request, RequestTrace* trace,
                      Callback<kvrpcpb::RawDeleteResponse> done) {
  StorageError error = CheckRequest(*gate_, "RawDelete", request);
  if (error) return Fail(std::move(error), std::move(done));
  storage_->Delete(gate_->Header(request.context(), trace), request.cf(), {request.key()},
                   request.for_cas(), AnswerStatus(std::move(done)));
}

void RawCommands::Run(const kvrpcpb::RawBatchDeleteRequest& request, RequestTrace* trace,
                      Callback<kvrpcpb::RawBatchDeleteResponse> done) {
  StorageError error = CheckRequest(*gate_, "RawBatchDelete", request);
  if (error) return Fail(std::move(error), std::move(done));
  storage_->Delete(gate_->Header(request.context(), trace), request.cf(), Views(request.keys()),
                   request.for_cas(), AnswerStatus(std::move(done)));
}

void RawCommands::Run(const kvrpcpb::RawDeleteRangeRequest& request, RequestTrace* trace,
                      Callback<kvrpcpb::RawDeleteRangeResponse> done) {
  StorageError error = CheckRequest(*gate_, "RawDeleteRange", request);
  if (error) return Fail(std::move(error), std::move(done));
  storage_->DeleteRange(gate_->Header(request.context(), trace), request.cf(), request.start_key(),
                        request.end_key(), AnswerStatus(std::move(done)));
}

void RawCommands::Run(const kvrpcpb::RawScanRequest& request, RequestTrace* trace,
                      Callback<RawPairsResponse> done) {
  StorageError error = CheckRequest(*gate_, "RawScan", request);
  if (error) return Fail(std::move(error), std::move(done));
  storage_->Scan(gate_->Header(request.context(), trace), request.cf(),
                 {request.start_key(), request.end_key()},
                 {request.limit(), request.key_only(), request.reverse()},
                 AnswerPairs(std::move(done)));
}

void RawCommands::ScanWithin(const kvrpcpb::RawScanRequest& request, const PlainRanges& parts,
                             RequestTrace* trace, Callback<RawPairsResponse> done) {
  StorageError error = CheckRequest(*gate_, "RawScan", request);
  if (error) return Fail(std::move(error), std::move(done));
  std::vector<RawRange> ranges;
  for (const auto& [lower, upper] : parts) {
    ranges.push_back(request.reverse() ? RawRange{upper, lower} : RawRange{lower, upper});
  }
  if (request.reverse()) std::ranges::reverse(ranges);
  storage_->ScanParts(gate_->Header(request.context(), trace), request.cf(), std::move(ranges),
                      {request.limit(), request.key_only(), request.reverse()},
                      AnswerPairs(std::move(done)));
}

void RawCommands::Run(const kvrpcpb::RawBatchScanRequest& request, RequestTrace* trace,
                      Callback<RawPairsResponse> done) {
  StorageError error = CheckRequest(*gate_, "RawBatchScan", request);
  if (error) return Fail(std::move(error), std::move(done));
  storage_->BatchScan(
      gate_->Header(request.context(), trace), request.cf(), RangesOf(request.ranges()),
      {request.each_limit(), request.key_only(), request.reverse()}, AnswerPairs(std::move(done)));
}

void RawCommands::Run(const kvrpcpb::RawCASRequest& request, RequestTrace* trace,
                      Callback<kvrpcpb::RawCASResponse> done) {
  StorageError error = CheckRequest(*gate_, "RawCompareAndSwap", request);
  if (!error && !request.delete_()) error = gate_->AdmitRawKey(request.key());
  if (error) return Fail(std::move(error), std::move(done));
  RawSwap swap{request.key(),
               request.value(),
               request.ttl(),
               request.previous_not_exist(),
               request.previous_value(),
               request.delete_()};
  auto answer = AnswerResult<RawSwapResult>(std::move(done), [](auto& result, auto* response) {
    response->set_succeed(result.swapped);
    response->set_previous_not_exist(!result.previous_exists);
    response->set_previous_value(std::move(result.previous));
  });
  storage_->CompareAndSwap(gate_->Header(request.context(), trace), request.cf(), std::move(swap),
                           std::move(answer));
}

void RawCommands::Run(const kvrpcpb::RawChecksumRequest& request, RequestTrace* trace,
                      Callback<kvrpcpb::RawChecksumResponse> done) {
  if (request.algorithm() != kvrpcpb::Crc64_Xor) {
    return Fail(StorageError::UnknownChecksum(request.algorithm()), std::move(done));
  }
  StorageError error = CheckRequest(*gate_, "RawChecksum", request);
  if (error) return Fail(std::move(error), std::move(done));
  auto answer = AnswerResult<RawDigestResult>(std::move(done), [](auto& result, auto* response) {
    response->set_checksum(result.digest.crc64_xor);
    response->set_total_kvs(result.digest.pairs);
    response->set_total_bytes(result.digest.bytes);
  });
  storage_->Checksum(gate_->Header(request.context(), trace), RangesOf(request.ranges()),
                     std::move(answer));
}

void RawCommands::Run(const kvrpcpb::RawCoprocessorRequest& request, RequestTrace* trace,
                      Callback<kvrpcpb::RawCoprocessorResponse> done) {
  kvrpcpb::RawCoprocessorResponse response;
  response.set_error(fmt::format("no coprocessor plugin named {} is loaded", request.copr_name()));
  std::move(done)(std::move(response));
}

}  // namespace tikv::server
