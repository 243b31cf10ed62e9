// Converts operations and outcomes to and from the per-partition entries of the requests 83 to 87. These entries differ
// only in which fields they have.
#pragma once

#include "broker/machines/share_state/batches.h"
#include "broker/machines/share_state/operations.h"
#include "broker/machines/share_state/wire_batches.h"
#include "common/protocol/messages/delete_share_group_state_request.h"
#include "common/protocol/messages/delete_share_group_state_response.h"
#include "common/protocol/messages/initialize_share_group_state_request.h"
#include "common/protocol/messages/initialize_share_group_state_response.h"
#include "common/protocol/messages/read_share_group_state_request.h"
#include "common/protocol/messages/read_share_group_state_response.h"
#include "common/protocol/messages/read_share_group_state_summary_request.h"
#include "common/protocol/messages/read_share_group_state_summary_response.h"
#include "common/protocol/messages/write_share_group_state_request.h"
#include "common/protocol/messages/write_share_group_state_response.h"

namespace highwater::share_state {

template <class Operation>
struct MessagesOf;
template <>
struct MessagesOf<Initialize> {
  using Request = messages::InitializeShareGroupStateRequest;
  using Response = messages::InitializeShareGroupStateResponse;
};
template <>
struct MessagesOf<Read> {
  using Request = messages::ReadShareGroupStateRequest;
  using Response = messages::ReadShareGroupStateResponse;
};
template <>
struct MessagesOf<Write> {
  using Request = messages::WriteShareGroupStateRequest;
  using Response = messages::WriteShareGroupStateResponse;
};
template <>
struct MessagesOf<Delete> {
  using Request = messages::DeleteShareGroupStateRequest;
  using Response = messages::DeleteShareGroupStateResponse;
};
template <>
struct MessagesOf<ReadSummary> {
  using Request = messages::ReadShareGroupStateSummaryRequest;
  using Response = messages::ReadShareGroupStateSummaryResponse;
};

// Copies the scalar fields that both have.
template <class From, class To>
void copy_fields(const From& from, To& to) {
  if constexpr (requires { to.state_epoch = from.state_epoch; }) to.state_epoch = from.state_epoch;
  if constexpr (requires { to.leader_epoch = from.leader_epoch; }) to.leader_epoch = from.leader_epoch;
  if constexpr (requires { to.start_offset = from.start_offset; }) to.start_offset = from.start_offset;
  if constexpr (requires { to.delivery_complete_count = from.delivery_complete_count; })
    to.delivery_complete_count = from.delivery_complete_count;
}

template <class Operation, class Entry>
void fill_request(const Operation& operation, Entry& entry) {
  copy_fields(operation, entry);
  if constexpr (requires { entry.state_batches; }) to_wire(operation.batches, entry.state_batches);
}

template <class Operation, class Entry>
Operation operation_of(const Entry& entry) {
  Operation operation;
  copy_fields(entry, operation);
  if constexpr (requires { entry.state_batches; }) operation.batches = from_wire(entry.state_batches);
  return operation;
}

template <class Entry>
void fill_result(const Outcome& outcome, Entry& entry) {
  entry.error_code = api::wire_code(outcome.error);
  if (outcome.error != api::ErrorCode::none) {
    entry.error_message = wire::Text(outcome.message);
    return;
  }
  copy_fields(outcome, entry);
  if constexpr (requires { entry.state_batches; }) to_wire(outcome.batches, entry.state_batches);
}

template <class Entry>
Outcome outcome_of(const Entry& entry) {
  Outcome outcome{.error = api::error_from_wire(entry.error_code)};
  if (outcome.error != api::ErrorCode::none) {
    if (entry.error_message.has_value()) outcome.message = entry.error_message->str();
    return outcome;
  }
  copy_fields(entry, outcome);
  if constexpr (requires { entry.state_batches; }) outcome.batches = merged({}, from_wire(entry.state_batches), 0);
  return outcome;
}

}  // namespace highwater::share_state
