// Shared by CreateTopics, CreatePartitions and DeleteTopics: each topic is authorized and charged to the mutation quota
// (KIP-599), and only the admitted ones reach the controller. Kafka: ControllerApis, ControllerMutationQuota.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "broker/server/handlers/controller_call.h"
#include "common/foundation/wire/values.h"

namespace highwater::server {

// The partitions that one request creates or deletes. They are charged before the controller decides, so that
// concurrent requests cannot all pass, and refunded for topics that fail.
class MutationCharge {
 public:
  // A strict client is rejected while its quota is exhausted; a permissive one is served and then muted.
  enum class Mode : std::uint8_t { strict, permissive };

  MutationCharge(RequestContext& context, Mode mode) : context_(context), mode_(mode) {}

  // False: THROTTLING_QUOTA_EXCEEDED.
  bool admit(std::string_view topic, std::int64_t partitions);
  void refund(std::string_view topic);
  // After the refunds.
  void finish();

 private:
  RequestContext& context_;
  Mode mode_;
  std::map<std::string, double, std::less<>> charged_;
};

inline bool needs_screening(const RequestContext& context) {
  return context.doors.authorizer != nullptr || context.quota(QuotaType::mutation) != nullptr;
}

// Whether the node's memory allows so many more partitions. They do not exist yet, so their size is an estimate.
inline bool has_memory_for(std::int64_t partitions, const RequestContext& context) {
  constexpr std::int64_t partition_bytes = 4 << 10;
  return partitions <= 0 ||
         !context.doors.memory->has_reached(MemoryPressure::refuse_new, partitions * partition_bytes);
}

// Forwards in the client's version, from which the controller learns the client's Mode.
inline engine::ControllerCaller mutation_caller(const RequestContext& context, std::int32_t timeout_ms, Work work) {
  engine::ControllerCaller caller = controller_caller(context, timeout_ms, work);
  caller.version_max = context.version();
  return caller;
}

// The admitted part of a request. It borrows from the frame and may outlive the handler.
template <class Request>
std::shared_ptr<Request> admitted_request(const RequestContext& context) {
  const auto owner = std::make_shared<std::pair<Slice, Request>>(context.frame, Request());
  return {owner, &owner->second};
}

template <class Result>
Result rejected_topic(std::string_view name, api::ErrorCode error) {
  Result result;
  result.name = wire::Text(name);
  result.error_code = api::wire_code(error);
  result.error_message = api::error_text(error);
  return result;
}

// Java's admin client retries this error at once, so its connection pauses.
template <class Result>
Result rejected_for_memory(std::string_view name, RequestContext& context) {
  context.peer.muted_until = std::max(context.peer.muted_until, context.received + Duration::from_seconds(1));
  auto result = rejected_topic<Result>(name, api::ErrorCode::throttling_quota_exceeded);
  result.error_message = "The node is short of memory. Delete topics or groups, or raise its memory limit.";
  return result;
}

}  // namespace highwater::server
