#include "client/producer/transactions.h"

#include <utility>

#include "client/cluster/topic_id_check.h"
#include "common/protocol/api/transaction_version.h"
#include "common/protocol/messages/add_offsets_to_txn_request.h"
#include "common/protocol/messages/add_offsets_to_txn_response.h"
#include "common/protocol/messages/add_partitions_to_txn_request.h"
#include "common/protocol/messages/add_partitions_to_txn_response.h"
#include "common/protocol/messages/end_txn_request.h"
#include "common/protocol/messages/end_txn_response.h"
#include "common/protocol/messages/init_producer_id_request.h"
#include "common/protocol/messages/init_producer_id_response.h"
#include "common/protocol/messages/metadata_request.h"
#include "common/protocol/messages/metadata_response.h"
#include "common/protocol/messages/txn_offset_commit_request.h"
#include "common/protocol/messages/txn_offset_commit_response.h"

namespace highwater::client {

using api::ErrorCode;

namespace {

// The versions in which the client itself adds partitions, and the epoch stays; later ones are of
// transaction.version 2.
constexpr std::int16_t add_partitions_highest = 3;
constexpr std::int16_t offset_commit_before_joining = 4;
constexpr std::int16_t offset_commit_by_name = 5;
constexpr std::int16_t end_before_new_epochs = 4;

std::unexpected<ClientError> refused(ErrorCode code) { return std::unexpected(ClientError::of(code)); }

}  // namespace

Transactions::Transactions(Cluster& cluster, TransactionOptions options)
    : cluster_(&cluster),
      options_(std::move(options)),
      coordinator_(cluster, CoordinatedKey::transactional_id, options_.id) {}

ErrorCode Transactions::refusal() const {
  if (state_ == State::fatal) return failure_;
  return state_ == State::failed ? ErrorCode::operation_not_attempted : ErrorCode::invalid_txn_state;
}

template <class Response, class Request, class CodeOf>
io::Task<ClientResult<Response>> Transactions::ask(Coordinator& coordinator, Request request, link::CallOptions options,
                                                   CodeOf read_code) {
  const Instant deadline = cluster_->reactor().now() + options_.patience;
  for (;;) {
    Request copy = request;
    auto answer = co_await coordinator.template ask<Response>(std::move(copy), options);
    ClientError error;
    if (answer.has_value()) {
      const ErrorCode code = read_code(answer->value);
      if (code == ErrorCode::none) {
        // Only its numbers are looked at afterwards: texts lie in the frame, which ends here.
        Response response = std::move(answer->value);
        co_return ClientResult<Response>(std::move(response));
      }
      error = ClientError::of(code);
    } else {
      error = answer.error();
    }
    const ErrorAction action = classify(static_cast<api::ApiKey>(Request::message_key), error);
    if (action == ErrorAction::find_coordinator) coordinator.forget();
    if (!is_retriable(action) || cluster_->reactor().now() >= deadline) co_return std::unexpected(error);
    co_await cluster_->reactor().sleep_until(cluster_->reactor().now() + options_.backoff);
  }
}

ClientError Transactions::note_error(api::ApiKey api, const ClientError& error) {
  if (classify(api, error) != ErrorAction::fatal) {
    fail(code_of(error));
    return error;
  }
  // Coordinators before KIP-588 report fencing as INVALID_PRODUCER_EPOCH.
  ClientError reported =
      error.is(ErrorCode::invalid_producer_epoch) ? ClientError::of(ErrorCode::producer_fenced) : error;
  state_ = State::fatal;
  failure_ = reported.code;
  return reported;
}

void Transactions::fail(ErrorCode why) {
  if (state_ != State::open && state_ != State::committing) return;
  state_ = State::failed;
  failure_ = why == ErrorCode::none ? ErrorCode::unknown_server_error : why;
}

io::Task<ClientResult<void>> Transactions::identify(ProducerIdentity before) {
  messages::InitProducerIdRequest request;
  request.transactional_id = wire::Text(options_.id);
  request.transaction_timeout_ms = options_.timeout_ms;
  request.producer_id = before.id;
  request.producer_epoch = before.epoch;
  const link::CallOptions options;
  const auto read_code = [](const messages::InitProducerIdResponse& response) {
    return api::error_from_wire(response.error_code);
  };
  auto answer = co_await ask<messages::InitProducerIdResponse>(coordinator_, std::move(request), options, read_code);
  if (!answer.has_value()) co_return std::unexpected(note_error(api::ApiKey::init_producer_id, answer.error()));
  identity_ = {answer->producer_id, answer->producer_epoch};
  co_return ClientResult<void>{};
}

io::Task<ClientResult<void>> Transactions::take_over() {
  if (state_ != State::nobody && state_ != State::ready) co_return refused(refusal());
  const ProducerIdentity nobody;
  const ClientResult<void> identified = co_await identify(nobody);
  if (!identified.has_value()) co_return identified;
  const auto channel = co_await coordinator_.connected();
  if (!channel.has_value()) co_return std::unexpected(channel.error());
  const auto end =
      (*channel)->version_of(api::ApiKey::end_txn, end_before_new_epochs + 1, messages::EndTxnRequest::highest_version);
  joins_ = end.has_value() && api::transactions_raise_epochs((*channel)->feature_level("transaction.version"));
  state_ = State::ready;
  co_return ClientResult<void>{};
}

ClientResult<void> Transactions::begin() {
  if (state_ == State::fatal) return refused(failure_);
  if (state_ != State::ready) return refused(ErrorCode::invalid_txn_state);
  state_ = State::open;
  failure_ = ErrorCode::none;
  is_begun_ = may_be_committed_ = false;
  partitions_.clear();
  return {};
}

io::Task<ClientResult<void>> Transactions::add(GroupPartitions partitions) {
  messages::AddPartitionsToTxnRequest request;
  request.v3_and_below_transactional_id = wire::Text(options_.id);
  request.v3_and_below_producer_id = identity_.id;
  request.v3_and_below_producer_epoch = identity_.epoch;
  for (const auto& [topic, index] : partitions) {
    auto& topics = request.v3_and_below_topics;
    if (topics.empty() || topics.back().name != topic) topics.push_back({.name = wire::Text(topic), .partitions = {}});
    topics.back().partitions.push_back(index);
  }
  is_begun_ = true;
  const link::CallOptions options{.highest_version = add_partitions_highest};
  // One that cannot be added keeps the others from it, which then have OPERATION_NOT_ATTEMPTED.
  const auto read_code = [](const messages::AddPartitionsToTxnResponse& response) {
    ErrorCode worst = ErrorCode::none;
    for (const auto& topic : response.results_by_topic_v3_and_below)
      for (const auto& partition : topic.results_by_partition) {
        const ErrorCode code = api::error_from_wire(partition.partition_error_code);
        if (code != ErrorCode::none && (worst == ErrorCode::none || worst == ErrorCode::operation_not_attempted))
          worst = code;
      }
    return worst;
  };
  auto answer =
      co_await ask<messages::AddPartitionsToTxnResponse>(coordinator_, std::move(request), options, read_code);
  if (!answer.has_value()) co_return std::unexpected(note_error(api::ApiKey::add_partitions_to_txn, answer.error()));
  partitions_.insert(partitions.begin(), partitions.end());
  co_return ClientResult<void>{};
}

io::Task<ClientResult<void>> Transactions::add_offsets(std::string group, MemberIdentity who,
                                                       std::map<GroupPartition, OffsetToCommit> offsets) {
  if (state_ != State::open) co_return refused(refusal());
  if (offsets.empty()) co_return ClientResult<void>{};
  is_begun_ = true;
  if (!joins_) {
    messages::AddOffsetsToTxnRequest request;
    request.transactional_id = wire::Text(options_.id);
    request.producer_id = identity_.id;
    request.producer_epoch = identity_.epoch;
    request.group_id = wire::Text(group);
    const link::CallOptions options;
    const auto read_code = [](const messages::AddOffsetsToTxnResponse& response) {
      return api::error_from_wire(response.error_code);
    };
    auto added = co_await ask<messages::AddOffsetsToTxnResponse>(coordinator_, std::move(request), options, read_code);
    if (!added.has_value()) co_return std::unexpected(note_error(api::ApiKey::add_offsets_to_txn, added.error()));
  }
  messages::TxnOffsetCommitRequest request;
  request.transactional_id = wire::Text(options_.id);
  request.group_id = wire::Text(group);
  request.producer_id = identity_.id;
  request.producer_epoch = identity_.epoch;
  request.generation_id_or_member_epoch = who.generation;
  request.member_id = wire::Text(who.member_id);
  if (who.instance_id.has_value()) request.group_instance_id = wire::Text(*who.instance_id);
  for (const auto& [partition, offset] : offsets) {
    if (request.topics.empty() || request.topics.back().name != partition.topic)
      request.topics.push_back({.name = wire::Text(partition.topic), .partitions = {}});
    request.topics.back().partitions.push_back({.partition_index = partition.index,
                                                .committed_offset = offset.offset,
                                                .committed_leader_epoch = offset.leader_epoch,
                                                .committed_metadata = wire::Text(offset.metadata)});
  }
  if (group_ == nullptr || group_->key() != group)
    group_ = std::make_unique<Coordinator>(*cluster_, CoordinatedKey::group, group);
  const link::CallOptions options{.highest_version = joins_ ? offset_commit_by_name : offset_commit_before_joining};
  messages::MetadataRequest check = topic_id_request(offsets);
  const bool has_ids = !check.topics->empty();
  // A topic that a consumer has read is not too new for the coordinator, so waiting for it is pointless.
  ErrorCode outdated = ErrorCode::none;
  const auto read_code = [&](const messages::TxnOffsetCommitResponse& response) {
    for (const auto& topic : response.topics) {
      for (const auto& partition : topic.partitions) {
        const ErrorCode code = api::error_from_wire(partition.error_code);
        if (has_ids && code == ErrorCode::unknown_topic_or_partition) {
          outdated = code;
        } else if (code != ErrorCode::none) {
          return code;
        }
      }
    }
    return ErrorCode::none;
  };
  auto answer = co_await ask<messages::TxnOffsetCommitResponse>(*group_, std::move(request), options, read_code);
  if (!answer.has_value()) co_return std::unexpected(note_error(api::ApiKey::txn_offset_commit, answer.error()));
  if (!has_ids) co_return ClientResult<void>{};
  // TxnOffsetCommit has no topic ids. If they are unchanged afterwards, a later deletion removes the offsets.
  const auto compare_ids = [&](const messages::MetadataResponse& response) {
    if (const auto codes = outdated_offsets(offsets, response); !codes.empty()) outdated = codes.begin()->second;
    return ErrorCode::none;
  };
  const link::CallOptions check_options;
  auto checked = co_await ask<messages::MetadataResponse>(*group_, std::move(check), check_options, compare_ids);
  if (checked && outdated == ErrorCode::none) co_return ClientResult<void>{};
  const ClientError error = checked ? ClientError::of(outdated) : checked.error();
  fail(code_of(error));
  co_return std::unexpected(error);
}

io::Task<ClientResult<void>> Transactions::end(End end) {
  const bool commits = end == End::commit;
  if (state_ == State::fatal) co_return refused(failure_);
  if (state_ == State::nobody || state_ == State::ready) co_return refused(ErrorCode::invalid_txn_state);
  if (commits && state_ == State::failed) co_return refused(failure_);
  if (commits) state_ = State::committing;
  bool needs_epoch = state_ == State::failed && !joins_ && is_begun_;
  bool was_committed = false;
  if (is_begun_) {
    messages::EndTxnRequest request;
    request.transactional_id = wire::Text(options_.id);
    request.producer_id = identity_.id;
    request.producer_epoch = identity_.epoch;
    request.committed = commits;
    link::CallOptions options;
    if (!joins_) options.highest_version = end_before_new_epochs;
    const auto read_code = [](const messages::EndTxnResponse& response) {
      return api::error_from_wire(response.error_code);
    };
    auto answer = co_await ask<messages::EndTxnResponse>(coordinator_, std::move(request), options, read_code);
    if (!answer.has_value()) {
      const ClientError& error = answer.error();
      // Nothing was begun, or a commit went through whose response was lost, or the coordinator has forgotten the id.
      const bool is_over = error.is(ErrorCode::invalid_txn_state) || error.is(ErrorCode::invalid_producer_id_mapping) ||
                           error.is(ErrorCode::unknown_producer_id);
      const bool keeps_open = commits && is_retriable(classify(api::ApiKey::end_txn, error));  // it may be tried again
      // Whatever the last attempt's error, an earlier one may have taken effect.
      if (keeps_open || (commits && error.origin == ClientError::Origin::link)) may_be_committed_ = true;
      if (keeps_open) co_return std::unexpected(error);
      if (commits || !is_over) co_return std::unexpected(note_error(api::ApiKey::end_txn, error));
      needs_epoch = true;
      was_committed = may_be_committed_ && error.is(ErrorCode::invalid_txn_state);
    } else if (answer->producer_id == no_producer_id) {
      // Before version 5 the coordinator does not bump the epoch.
      needs_epoch = !commits;
    } else if (joins_) {
      identity_ = {answer->producer_id, answer->producer_epoch};
    }
  }
  if (needs_epoch) {
    const ProducerIdentity before = identity_;
    const ClientResult<void> identified = co_await identify(before);
    if (!identified.has_value()) co_return identified;
  }
  state_ = State::ready;
  if (was_committed) co_return refused(ErrorCode::invalid_txn_state);
  co_return ClientResult<void>{};
}

}  // namespace highwater::client
