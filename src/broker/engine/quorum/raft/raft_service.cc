#include "broker/engine/quorum/raft/raft_service.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/engine/quorum/metadata_log/damage_check.h"
#include "broker/engine/quorum/metadata_log/log_position.h"
#include "broker/engine/quorum/raft/raft_driver.h"
#include "broker/engine/quorum/raft/raft_leader.h"
#include "common/protocol/messages/begin_quorum_epoch_request.h"
#include "common/protocol/messages/begin_quorum_epoch_response.h"
#include "common/protocol/messages/end_quorum_epoch_request.h"
#include "common/protocol/messages/end_quorum_epoch_response.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/messages/fetch_snapshot_request.h"
#include "common/protocol/messages/fetch_snapshot_response.h"
#include "common/protocol/messages/vote_request.h"
#include "common/protocol/messages/vote_response.h"

namespace highwater::engine {

namespace {

using api::ErrorCode;
using messages::FetchRequest;
using messages::FetchResponse;
using messages::FetchSnapshotRequest;
using messages::FetchSnapshotResponse;

// Caps max_bytes. Kafka's followers request 1 MiB (controller.quorum.fetch.max.bytes).
constexpr std::int32_t response_bytes_max = 8 << 20;

std::size_t response_bytes(std::int32_t requested) {
  return static_cast<std::size_t>(std::clamp(requested, 0, response_bytes_max));
}

bool other_cluster(const std::optional<wire::Text>& named, const RaftOptions& options) {
  return named.has_value() && named->view() != options.cluster_id;
}

struct Leadership {
  NodeId leader = no_node;
  Epoch epoch = 0;
};

Leadership leadership(const RaftDriver& driver) {
  if (!driver.initialized()) return {};
  return {driver.raft().leader(), driver.raft().epoch()};
}

template <class Response>
void add_leader_endpoint(const std::string& listener, const RaftDriver& driver, Response& response) {
  if (!driver.initialized()) return;
  for (const raft::Voter& voter : driver.raft().voters()) {
    if (voter.key.id != driver.raft().leader()) continue;
    const auto address = std::ranges::find(voter.endpoints, listener, &raft::VoterEndpoint::listener);
    if (address == voter.endpoints.end()) continue;
    auto& endpoint = response.node_endpoints.emplace_back();
    endpoint.node_id = voter.key.id;
    endpoint.host = address->host;
    endpoint.port = address->port;
  }
}

template <class Response>
Response error_response(ErrorCode error) {
  Response response;
  response.error_code = api::wire_code(error);
  return response;
}

FetchResponse fetch_response(const std::string& listener, const RaftDriver& driver, FetchResponse::PartitionData data) {
  const Leadership now = leadership(driver);
  data.current_leader.leader_id = now.leader;
  data.current_leader.leader_epoch = now.epoch;
  FetchResponse response;
  auto& topic = response.responses.emplace_back();
  topic.topic = metadata_topic_name;
  topic.topic_id = metadata_topic_id;
  topic.partitions.push_back(std::move(data));
  add_leader_endpoint(listener, driver, response);
  return response;
}

FetchResponse::PartitionData empty_partition(ErrorCode error) {
  FetchResponse::PartitionData data;
  data.error_code = api::wire_code(error);
  data.high_watermark = no_offset;
  data.records = wire::Records();
  return data;
}

Offset reported_high_watermark(const RaftDriver& driver) { return driver.raft().told_watermark().value_or(no_offset); }

bool should_respond(const FetchResponse::PartitionData& data, const FetchRequest::FetchPartition& requested) {
  return data.error_code != 0 || !data.records->empty() || data.diverging_epoch.epoch != no_epoch ||
         data.snapshot_id.epoch != no_epoch || requested.high_watermark < data.high_watermark;
}

NodeId replica_of(const FetchRequest& request) {
  return request.replica_id >= 0 ? request.replica_id : request.replica_state.replica_id;
}

bool asks_for_metadata_log(const FetchRequest& request) {
  return request.topics.size() == 1 && request.topics[0].topic_id == metadata_topic_id &&
         request.topics[0].partitions.size() == 1 && request.topics[0].partitions[0].partition == 0;
}

template <class Request>
ErrorCode check_election_request(const Request& request, const RaftOptions& options, const RaftDriver& driver) {
  if (other_cluster(request.cluster_id, options)) return ErrorCode::inconsistent_cluster_id;
  const bool of_metadata_log = request.topics.size() == 1 && request.topics[0].topic_name == metadata_topic_name &&
                               request.topics[0].partitions.size() == 1 &&
                               request.topics[0].partitions[0].partition_index == 0;
  if (!of_metadata_log) return ErrorCode::invalid_request;
  return !driver.initialized() ? ErrorCode::broker_not_available : ErrorCode::none;
}

template <class Response>
Response election_response(const raft::Answer& answer, const std::string& listener, const RaftDriver& driver) {
  Response response;
  auto& topic = response.topics.emplace_back();
  topic.topic_name = metadata_topic_name;
  auto& partition = topic.partitions.emplace_back();
  partition.error_code = api::wire_code(answer.error);
  partition.leader_id = answer.leader;
  partition.leader_epoch = answer.epoch;
  add_leader_endpoint(listener, driver, response);
  return response;
}

template <class Request>
std::optional<io::Address> address_in(const Request& request, const std::string& listener) {
  for (const auto& endpoint : request.leader_endpoints)
    if (endpoint.name == listener) return io::Address{endpoint.host.str(), endpoint.port};
  return std::nullopt;
}

FetchSnapshotResponse snapshot_response(const std::string& listener, const RaftDriver& driver, std::string_view of,
                                        FetchSnapshotResponse::PartitionSnapshot partition) {
  FetchSnapshotResponse response;
  auto& topic = response.topics.emplace_back();
  topic.name = std::string(of);
  topic.partitions.push_back(std::move(partition));
  add_leader_endpoint(listener, driver, response);
  return response;
}

io::Task<Result<Slice, ErrorCode>> read_snapshot(io::FileSystem& files, std::string path, std::int64_t position,
                                                 std::size_t length) {
  auto file = co_await files.open(std::move(path), io::OpenMode::read);
  // Retention may have deleted it meanwhile.
  if (!file.has_value()) co_return std::unexpected(ErrorCode::snapshot_not_found);
  auto part = co_await (*file)->read(static_cast<std::uint64_t>(position), length);
  if (!part.has_value()) co_return std::unexpected(ErrorCode::unknown_server_error);
  co_return std::move(*part);
}

Result<void> check_read(const Result<LogRead, StoreError>& found, Offset from, const log::EpochCache& epochs) {
  if (!found.has_value() || found->next_offset <= from) return failure(fmt::format("offset {} cannot be read", from));
  raft::LogEnd end{from, epochs.epoch_at(from).value_or(0)};
  Result<void> sound;
  for (const Slice& slice : found->slices)
    if (sound.has_value()) sound = check_batches(slice.view(), end);
  return sound;
}

}  // namespace

RaftService::RaftService(Deps deps)
    : reactor_(deps.reactor),
      options_(deps.options),
      status_(deps.status),
      metadata_log_(deps.metadata_log),
      driver_(deps.driver),
      leader_(deps.leader),
      log_(std::move(deps.log)) {}

bool RaftService::is_active() const { return leader_.is_active(); }

std::vector<NodeId> RaftService::voters() const {
  std::vector<NodeId> ids;
  for (const raft::Voter& voter : driver_.raft().voters()) ids.push_back(voter.key.id);
  return ids;
}

NodeId RaftService::leader() const { return driver_.leader(); }

// Kafka: KafkaRaftClient.validateLeaderOnlyRequest.
ErrorCode RaftService::check_epoch(Epoch requested) const {
  if (status_.failed()) return ErrorCode::broker_not_available;
  if (!driver_.leads()) return ErrorCode::not_leader_or_follower;
  if (requested < driver_.raft().epoch()) return ErrorCode::fenced_leader_epoch;
  if (requested > driver_.raft().epoch()) return ErrorCode::unknown_leader_epoch;
  return ErrorCode::none;
}

// Voters get only durable records, because a full disk can still roll back the rest. Observers get only committed ones.
io::Task<FetchResponse> RaftService::read(const FetchRequest& request, const std::string& listener) {
  const auto respond = [&](FetchResponse::PartitionData partition) {
    return fetch_response(listener, driver_, std::move(partition));
  };
  const FetchRequest::FetchPartition& requested = request.topics[0].partitions[0];
  const ErrorCode error = check_epoch(requested.current_leader_epoch);
  if (error != ErrorCode::none) co_return respond(empty_partition(error));
  FetchResponse::PartitionData data = empty_partition(ErrorCode::none);
  const LogExtent log{metadata_log_.store().start(), metadata_log_.store().end(),
                      metadata_log_.store().admission().epochs(), metadata_log_.snapshots().all()};
  const FollowerPlace place = place_of(requested.fetch_offset, requested.last_fetched_epoch, log);
  switch (place.kind) {
    case FollowerPlace::Kind::diverges:
      data.log_start_offset = metadata_log_.store().start();
      data.high_watermark = reported_high_watermark(driver_);
      data.diverging_epoch.epoch = place.epoch;
      data.diverging_epoch.end_offset = place.offset;
      co_return respond(std::move(data));
    case FollowerPlace::Kind::too_old:
      data.log_start_offset = metadata_log_.store().start();
      data.high_watermark = reported_high_watermark(driver_);
      data.snapshot_id.epoch = place.epoch;
      data.snapshot_id.end_offset = place.offset;
      co_return respond(std::move(data));
    case FollowerPlace::Kind::valid:
      break;
  }
  const raft::ReplicaKey replica{replica_of(request), requested.replica_directory_id};
  if (replica.id == options_.node) {
    log_.error(
        "Another node is fetching the metadata log with node.id={}, which is this controller's id: give that node a "
        "unique id",
        replica.id);
    co_return respond(empty_partition(ErrorCode::unknown_server_error));
  }
  if (replica.id >= 0) leader_.on_fetch(replica, requested.fetch_offset);
  data.log_start_offset = metadata_log_.store().start();
  data.high_watermark = reported_high_watermark(driver_);
  const Offset upper = driver_.raft().is_voter(replica) ? metadata_log_.store().durable_end() : data.high_watermark;
  if (requested.fetch_offset >= upper) co_return respond(std::move(data));
  leader_.on_sending(replica.id, upper);
  ReadLimits limits;
  limits.from = requested.fetch_offset;
  limits.upper = upper;
  limits.max_bytes = response_bytes(request.max_bytes);
  limits.first = ReadLimits::FirstBatch::whole;
  auto found = co_await metadata_log_.store().read(limits);
  // A node that leads no more may have truncated its log during the read.
  const ErrorCode later_error = check_epoch(requested.current_leader_epoch);
  if (later_error != ErrorCode::none) co_return respond(empty_partition(later_error));
  const auto sound = check_read(found, limits.from, metadata_log_.store().admission().epochs());
  if (sound.has_value()) {
    data.records = wire::Records(std::move(found->slices));
    co_return respond(std::move(data));
  }
  const SnapshotId newest = metadata_log_.snapshots().newest().value_or(bootstrap_snapshot);
  if (newest.end_offset <= limits.from) {
    if (metadata_log_.store().ready())
      leader_.replace_damaged(fmt::format("In {}, {}", metadata_log_.directory(), sound.error().text));
    co_return respond(empty_partition(ErrorCode::unknown_server_error));
  }
  data.snapshot_id.epoch = newest.epoch;
  data.snapshot_id.end_offset = newest.end_offset;
  co_return respond(std::move(data));
}

io::Task<FetchResponse> RaftService::fetch(const FetchRequest& request, Caller caller) {
  if (other_cluster(request.cluster_id, options_))
    co_return error_response<FetchResponse>(ErrorCode::inconsistent_cluster_id);
  if (!asks_for_metadata_log(request)) co_return error_response<FetchResponse>(ErrorCode::invalid_request);
  const FetchRequest::FetchPartition& requested = request.topics[0].partitions[0];
  if (request.max_wait_ms < 0 || requested.fetch_offset < 0 || requested.last_fetched_epoch < 0 ||
      requested.last_fetched_epoch > requested.current_leader_epoch) {
    co_return fetch_response(caller.listener, driver_, empty_partition(ErrorCode::invalid_request));
  }
  const Instant deadline = caller.received + Duration::from_ms(request.max_wait_ms);
  for (;;) {
    FetchResponse response = co_await read(request, caller.listener);
    if (should_respond(response.responses[0].partitions[0], requested) || reactor_.now() >= deadline)
      co_return response;
    co_await leader_.log_advanced().wait(deadline);
  }
}

io::Task<FetchSnapshotResponse> RaftService::fetch_snapshot(const FetchSnapshotRequest& request, Caller caller) {
  if (other_cluster(request.cluster_id, options_))
    co_return error_response<FetchSnapshotResponse>(ErrorCode::inconsistent_cluster_id);
  if (request.topics.size() != 1 || request.topics[0].partitions.size() != 1)
    co_return error_response<FetchSnapshotResponse>(ErrorCode::invalid_request);
  const auto& topic = request.topics[0];
  const auto& requested = topic.partitions[0];
  FetchSnapshotResponse::PartitionSnapshot answer;
  answer.index = requested.partition;
  if (topic.name != metadata_topic_name || requested.partition != 0) {
    answer.error_code = api::wire_code(ErrorCode::unknown_topic_or_partition);
    co_return snapshot_response(caller.listener, driver_, topic.name.view(), std::move(answer));
  }
  const Leadership now = leadership(driver_);
  answer.current_leader.leader_id = now.leader;
  answer.current_leader.leader_epoch = now.epoch;
  ErrorCode error = check_epoch(requested.current_leader_epoch);
  if (error == ErrorCode::none)
    driver_.raft().on_contact({request.replica_id, requested.replica_directory_id}, reactor_.now());
  const SnapshotId id{requested.snapshot_id.end_offset, requested.snapshot_id.epoch};
  const auto& all = metadata_log_.snapshots().all();
  const auto found = std::ranges::find(all, id, &SnapshotOnDisk::id);
  const bool is_there = found != all.end() && id != bootstrap_snapshot;
  const auto size = is_there ? static_cast<std::int64_t>(found->facts.size_bytes) : std::int64_t{0};
  if (error == ErrorCode::none && !is_there) error = ErrorCode::snapshot_not_found;
  // An empty file is damage, which is handled below.
  if (error == ErrorCode::none && (requested.position < 0 || requested.position >= std::max<std::int64_t>(size, 1)))
    error = ErrorCode::position_out_of_range;
  if (error == ErrorCode::none && requested.position == 0) {
    auto sound = co_await check_snapshot(reactor_.files(), metadata_log_.snapshots().path(id), id);
    if (!sound.has_value()) {
      error = ErrorCode::snapshot_not_found;
      if (id == metadata_log_.snapshots().newest())
        leader_.replace_damaged(metadata_log_.snapshots().damage_message(id, sound.error().text));
    }
  }
  if (error == ErrorCode::none) {
    leader_.on_sending(request.replica_id, id.end_offset);
    auto part = co_await read_snapshot(reactor_.files(), metadata_log_.snapshots().path(id), requested.position,
                                       response_bytes(request.max_bytes));
    if (part.has_value()) {
      answer.snapshot_id.end_offset = id.end_offset;
      answer.snapshot_id.epoch = id.epoch;
      answer.size = size;
      answer.position = requested.position;
      answer.unaligned_records = wire::Records(std::move(*part));
    } else {
      error = part.error();
    }
  }
  answer.error_code = api::wire_code(error);
  co_return snapshot_response(caller.listener, driver_, metadata_topic_name, std::move(answer));
}

io::Task<messages::VoteResponse> RaftService::vote(const messages::VoteRequest& request, Caller caller) {
  const ErrorCode error = check_election_request(request, options_, driver_);
  if (error != ErrorCode::none) co_return error_response<messages::VoteResponse>(error);
  const auto& requested = request.topics[0].partitions[0];
  raft::VoteAsk ask;
  ask.epoch = requested.replica_epoch;
  ask.candidate = {requested.replica_id, requested.replica_directory_id};
  ask.voter = {request.voter_id, requested.voter_directory_id};
  ask.log_end = {requested.last_offset, requested.last_offset_epoch};
  ask.pre_vote = requested.pre_vote;
  const raft::VoteAnswer answer = co_await driver_.vote(std::move(ask));
  auto response = election_response<messages::VoteResponse>(answer, caller.listener, driver_);
  response.topics[0].partitions[0].vote_granted = answer.granted;
  co_return response;
}

io::Task<messages::BeginQuorumEpochResponse> RaftService::begin_epoch(const messages::BeginQuorumEpochRequest& request,
                                                                      Caller caller) {
  const ErrorCode error = check_election_request(request, options_, driver_);
  if (error != ErrorCode::none) co_return error_response<messages::BeginQuorumEpochResponse>(error);
  const auto& requested = request.topics[0].partitions[0];
  const raft::BeginAsk ask{
      requested.leader_epoch, requested.leader_id, {request.voter_id, requested.voter_directory_id}};
  const raft::Answer answer = co_await driver_.begin_epoch(ask, address_in(request, caller.listener));
  co_return election_response<messages::BeginQuorumEpochResponse>(answer, caller.listener, driver_);
}

io::Task<messages::EndQuorumEpochResponse> RaftService::end_epoch(const messages::EndQuorumEpochRequest& request,
                                                                  Caller caller) {
  const ErrorCode error = check_election_request(request, options_, driver_);
  if (error != ErrorCode::none) co_return error_response<messages::EndQuorumEpochResponse>(error);
  const auto& requested = request.topics[0].partitions[0];
  raft::EndAsk ask{requested.leader_epoch, requested.leader_id, {}, {}};
  for (const auto& each : requested.preferred_candidates)
    ask.successors.push_back({each.candidate_id, each.candidate_directory_id});
  if (ask.successors.empty())
    for (const NodeId each : requested.preferred_successors) ask.successors.push_back({each, {}});
  const raft::Answer answer = co_await driver_.end_epoch(std::move(ask));
  co_return election_response<messages::EndQuorumEpochResponse>(answer, caller.listener, driver_);
}

}  // namespace highwater::engine
