// Fetch: records from the leaders of their partitions, by consumers and by replicas.
// v5 log start · v7 sessions (KIP-227) · v9 leader epochs · v11 rack · v12 diverging epochs (KIP-595) · v13 topic ids
// v15 replica state (KIP-903) · v16 leader hint (KIP-951) · v17 directories · v18 the replica's watermark
#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <utility>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/engine/replication/partition/integrity.h"
#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/machines/replica/follower_update.h"
#include "broker/server/handlers/fetch_sessions.h"
#include "broker/server/handlers/handlers.h"
#include "broker/server/handlers/leader_hint.h"
#include "broker/server/handlers/negative_sizes.h"
#include "broker/server/network/authorizer.h"
#include "broker/server/network/client_usage.h"
#include "broker/server/network/server_metrics.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/counted_charge.h"
#include "common/io/reactor.h"
#include "common/machines/configs/broker_settings.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::FetchRequest;
using messages::FetchResponse;
using Naming = FetchSession::Naming;

constexpr std::int8_t read_uncommitted_level = 0;
constexpr std::int8_t read_committed_level = 1;
constexpr Duration poll_pause_max = Duration::from_ms(500);

// A negative size counts as zero, except where Kafka fails on one (negative_sizes.h).
std::size_t size_of(std::int32_t size) { return static_cast<std::size_t>(std::max(size, 0)); }

NodeId replica_of(const FetchRequest& request, std::int16_t version) {
  return api::fetch_has_replica_state(version) ? request.replica_state.replica_id : request.replica_id;
}

// docs/dev/formats/wire.md, "Fetching ahead".
bool reads_ahead(const FetchRequest& request, std::int16_t version) {
  return request.can_fetch_ahead && replica_of(request, version) >= 0;
}

FetchParams params_of(const FetchRequest::FetchPartition& partition, bool may_be_ahead) {
  FetchParams params{partition.fetch_offset, partition.log_start_offset, partition.partition_max_bytes,
                     partition.current_leader_epoch, partition.last_fetched_epoch};
  if (may_be_ahead && partition.fetch_offset >= 0 && partition.ahead_offset > partition.fetch_offset) {
    params.committed_end = std::exchange(params.offset, partition.ahead_offset);
    params.last_fetched_epoch = partition.ahead_epoch;
  }
  const auto mode = static_cast<replica::ReadMode>(partition.read_mode);
  if (mode == replica::ReadMode::single || mode == replica::ReadMode::stream) params.mode = mode;
  return params;
}

// If a partition is named twice, Kafka takes the last entry, in the place of the first.
void keep_last_of_each(std::vector<RequestedPartition>& partitions) {
  absl::flat_hash_map<FetchKey, std::size_t> places;
  places.reserve(partitions.size());
  std::size_t kept = 0;
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const auto [place, is_new] = places.try_emplace(partitions[i].key, kept);
    if (!is_new) {
      partitions[place->second].params = partitions[i].params;
      continue;
    }
    if (kept != i) partitions[kept] = std::move(partitions[i]);
    ++kept;
  }
  partitions.resize(kept);
}

FetchSessions::Request session_request_of(const FetchRequest& request, std::int16_t version) {
  FetchSessions::Request result;
  result.session_id = request.session_id;
  result.epoch = api::fetch_has_sessions(version) ? request.session_epoch : -1;
  result.naming = api::fetch_uses_topic_ids(version) ? Naming::by_id : Naming::by_name;
  std::size_t count = 0;
  for (const auto& topic : request.topics) count += topic.partitions.size();
  result.partitions.reserve(count);
  const bool may_be_ahead = reads_ahead(request, version);
  result.is_pipelined = may_be_ahead && request.received_bytes >= 0 && result.epoch > 0;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      result.partitions.push_back(
          {{topic.topic.str(), topic.topic_id, partition.partition}, params_of(partition, may_be_ahead)});
    }
  }
  if (result.partitions.size() > 1) keep_last_of_each(result.partitions);
  for (const auto& topic : request.forgotten_topics_data) {
    for (const std::int32_t partition : topic.partitions) {
      result.forgotten.push_back({topic.topic.str(), topic.topic_id, partition});
    }
  }
  return result;
}

// A partition of the request, looked up in the metadata.
struct ResolvedPartition {
  const RequestedPartition* requested;
  TopicPartition partition;
  ErrorCode error = ErrorCode::none;  // found before the read
};

// Kafka's response lists the partitions that are read before those that have failed already.
struct Plan {
  std::vector<ResolvedPartition> resolved;
  std::vector<ResolvedPartition> failed;
  std::vector<engine::ReadPart> parts;
};

// A follower needs CLUSTER_ACTION and no right on the topics.
enum class FetchRole : std::uint8_t { consumer, follower, denied_follower };

FetchRole role_of(NodeId replica, const RequestContext& context) {
  if (replica < 0) return FetchRole::consumer;
  return context.allows(Operation::cluster_action, Resource::cluster, cluster_resource) ? FetchRole::follower
                                                                                        : FetchRole::denied_follower;
}

ErrorCode check(const RequestedPartition& requested, Naming naming, const metadata::TopicImage* topic, FetchRole role,
                const RequestContext& context) {
  if (role == FetchRole::denied_follower) return ErrorCode::topic_authorization_failed;
  if (topic == nullptr && naming == Naming::by_id) return ErrorCode::unknown_topic_id;
  const std::string_view name = topic != nullptr ? std::string_view(topic->name) : std::string_view(requested.key.name);
  if (role == FetchRole::consumer && !context.allows(Operation::read, Resource::topic, name))
    return ErrorCode::topic_authorization_failed;
  const bool exists = topic != nullptr && topic->find_partition(requested.key.partition) != nullptr;
  return exists ? ErrorCode::none : ErrorCode::unknown_topic_or_partition;
}

const metadata::TopicImage* topic_of(const FetchKey& key, Naming naming, const RequestContext& context) {
  return naming == Naming::by_id ? context.image->find_topic(key.topic_id) : context.image->find_topic(key.name);
}

Plan plan(const std::vector<RequestedPartition>& partitions, Naming naming, FetchRole role,
          const RequestContext& context) {
  Plan plan;
  plan.parts.reserve(partitions.size());
  plan.resolved.reserve(partitions.size());
  for (const RequestedPartition& requested : partitions) {
    const metadata::TopicImage* topic = topic_of(requested.key, naming, context);
    const ErrorCode error = check(requested, naming, topic, role, context);
    if (error != ErrorCode::none) {
      plan.failed.push_back({&requested, {}, error});
      continue;
    }
    const TopicPartition partition{topic->id, requested.key.partition};
    plan.resolved.push_back({&requested, partition});
    plan.parts.push_back({.partition = partition,
                          .offset = requested.params.offset,
                          .current_leader_epoch = std::max(requested.params.current_leader_epoch, no_epoch),
                          .last_fetched_epoch = std::max(requested.params.last_fetched_epoch, no_epoch),
                          .log_start_offset = requested.params.log_start_offset,
                          .max_bytes = size_of(requested.params.max_bytes),
                          .rank = requested.rank,
                          .committed_end = requested.params.committed_end});
  }
  return plan;
}

// The partitions that this request has to read. If the response for an idle one may have changed, it reads all.
std::vector<RequestedPartition> begin_in_session(FetchSession& session, const FetchRequest& request,
                                                 RequestContext& context) {
  engine::PartitionRouter& router = *context.doors.partitions;
  Authorizer* const authorizer = context.doors.authorizer;
  const Uuid groups = authorizer == nullptr ? Uuid() : authorizer->groups_digest(context.peer);
  const bool goes_on = session.begin_request({.replica = replica_of(request, context.version()),
                                              .replica_epoch = request.replica_state.replica_epoch,
                                              .version = context.version(),
                                              .isolation_level = request.isolation_level,
                                              .rack = request.rack_id.str(),
                                              .groups = groups},
                                             context.image->acl_index());
  std::vector<RequestedPartition> partitions = session.active_partitions();
  // read_with_negative_sizes() knows no sessions.
  const bool has_negative_size =
      request.max_bytes < 0 ||
      std::ranges::any_of(
          partitions, [](const RequestedPartition& requested) { return requested.params.max_bytes < 0; });
  if (goes_on && !has_negative_size && context.peer.fetch_session == session.id()) {
    router.forget(session.reads(), session.take_forgotten());
    return partitions;
  }
  router.end(session.restart_reads());
  return session.active_partitions();
}

// Makes `work.resolved` match the outcomes of a read in a session, which include idle partitions that have changed.
void add_changed(const FetchSession& session, Naming naming, FetchRole role, const RequestContext& context, Plan& work,
                 std::vector<engine::ReadOutcome>& outcomes) {
  if (outcomes.size() == work.resolved.size()) return;
  const std::vector<ResolvedPartition> named = std::exchange(work.resolved, {});
  work.resolved.reserve(outcomes.size());
  auto next = named.begin();
  for (engine::ReadOutcome& outcome : outcomes) {
    ResolvedPartition entry{nullptr, outcome.part.partition};
    if (next != named.end() && next->requested->rank == outcome.part.rank && next->partition == entry.partition) {
      entry = *next++;
    } else {
      entry.requested = session.find_idle(outcome.part.rank);
      if (entry.requested == nullptr) continue;  // it became idle on its core, but was answered with an error
      entry.error = check(*entry.requested, naming, topic_of(entry.requested->key, naming, context), role, context);
    }
    if (entry.error != ErrorCode::none) {
      work.failed.push_back(entry);
      continue;
    }
    engine::ReadOutcome& place = outcomes[work.resolved.size()];
    if (&place != &outcome) place = std::move(outcome);
    work.resolved.push_back(entry);
  }
  outcomes.resize(work.resolved.size());
}

bool knows_isolation(const FetchRequest& request) {
  return request.isolation_level == read_uncommitted_level || request.isolation_level == read_committed_level;
}

// Whether a follower should get a new high watermark at once (docs/dev/decisions/0008).
bool needs_watermark(const FetchRequest& request, const RequestContext& context) {
  return context.doors.settings->fetch.by_rack || request.topics.empty() || request.topics.front().partitions.empty() ||
         request.topics.front().partitions.front().high_watermark != replica::deferrable_watermark;
}

engine::ReadOptions read_options(const FetchRequest& request, NodeId replica, RequestContext& context) {
  std::size_t max_bytes = size_of(std::min(request.max_bytes, context.doors.settings->fetch.max_bytes));
  if (const QuotaShare* bytes = context.quota(QuotaType::fetch); bytes != nullptr && replica < 0) {
    // At least one byte, or a consumer at the end of the log would not wait.
    max_bytes = std::min(max_bytes,
                         static_cast<std::size_t>(std::clamp<double>(bytes->headroom(context.received), 1, INT32_MAX)));
  }
  // A replica gets all there is, whatever it asks for.
  const bool knows_followers = replica < 0 && api::fetch_knows_followers(context.version());
  const bool only_committed = request.isolation_level == read_committed_level && replica < 0;
  // A refused log has no reliable bounds, so only brokers may read it.
  if (replica == engine::repairing_replica &&
      !context.allows(Operation::cluster_action, Resource::cluster, cluster_resource))
    replica = no_node;
  return {.isolation = only_committed ? engine::Isolation::read_committed : engine::Isolation::read_uncommitted,
          .min_bytes = std::min(size_of(request.min_bytes), max_bytes),
          .max_bytes = max_bytes,
          .deadline = context.received + Duration::from_ms(std::max(request.max_wait_ms, 0)),
          .replica = replica,
          .replica_epoch = request.replica_state.replica_epoch,
          .may_read_from_follower = replica < 0 ? knows_followers : needs_watermark(request, context),
          .rack = knows_followers && context.doors.settings->fetch.by_rack ? request.rack_id.str() : "",
          .may_stay_in_file = true,
          .reservation = &context.fetch_lease};
}

// docs/dev/formats/wire.md, "Pipelined fetches".
void prepare_pipelined(const FetchRequest& request, const FetchSession& session, engine::ReadOptions& options,
                       RequestContext& context) {
  const std::uint64_t in_flight = session.bytes_in_flight(static_cast<std::uint64_t>(request.received_bytes));
  const std::optional<std::size_t> left = replica::window_left(size_of(request.max_bytes), in_flight);
  options.is_window_full = !left.has_value();
  options.max_bytes = std::min(options.max_bytes, left.value_or(SIZE_MAX));
  const auto recall = [](const Doors& doors, const Peer::WaitingFetch& fetch) {
    FetchSession* const waiting = doors.fetch_sessions->find(fetch.session_id, FetchSessions::epoch_after(fetch.epoch));
    if (waiting != nullptr) doors.partitions->recall(waiting->reads());
  };
  context.peer.waiting_fetch = {recall, session.id(), request.session_epoch};
}

// Which parts have a negative size limit; empty if none has. The request's limit counts only for its first part: Kafka
// measures the others against what is left, which is never negative.
std::vector<bool> negative_sizes(const FetchRequest& request, const std::vector<ResolvedPartition>& resolved) {
  const auto names_one = [](const ResolvedPartition& part) { return part.requested->params.max_bytes < 0; };
  std::vector<bool> negative;
  if (request.max_bytes >= 0 && std::ranges::none_of(resolved, names_one)) return negative;
  for (const ResolvedPartition& part : resolved) negative.push_back(names_one(part));
  if (request.max_bytes < 0) negative.front() = true;
  return negative;
}

class ResponseBuilder {
 public:
  ResponseBuilder(const FetchRequest& request, const FetchSessions::Request& session_request, FetchSession* session,
                  RequestContext& context, std::size_t partitions)
      : request_(request),
        session_request_(session_request),
        session_(session),
        context_(context),
        partitions_(partitions) {
    if (session == nullptr) entries_.reserve(partitions);
  }

  void add(const ResolvedPartition& entry, engine::ReadOutcome outcome) {
    FetchResponse::PartitionData data;
    data.partition_index = entry.requested->key.partition;
    data.error_code = api::wire_code(error_for_version(outcome.error));
    // With an error Kafka returns no offsets, except to a follower that must start from remote storage.
    const bool good = outcome.error == ErrorCode::none;
    const bool has_bounds = good || outcome.error == ErrorCode::offset_moved_to_tiered_storage;
    data.high_watermark = has_bounds ? outcome.high_watermark : no_offset;
    data.last_stable_offset = good ? outcome.last_stable_offset : no_offset;
    data.log_start_offset = has_bounds ? outcome.log_start_offset : no_offset;
    data.aborted_transactions.reset();
    const bool filtered =
        request_.isolation_level == read_committed_level && replica_of(request_, context_.version()) < 0;
    if (filtered && good && !outcome.diverging) add_aborted(outcome, data);
    if (outcome.diverging) {
      data.diverging_epoch.epoch = outcome.diverging->epoch;
      data.diverging_epoch.end_offset = outcome.diverging->end_offset;
    }
    const bool elsewhere =
        outcome.error == ErrorCode::not_leader_or_follower || outcome.error == ErrorCode::fenced_leader_epoch;
    if (elsewhere && api::fetch_carries_leader_hint(context_.version())) {
      // Replicas know where their leaders are; Kafka sends them no endpoints.
      std::vector<FetchResponse::NodeEndpoint> unused;
      const bool to_replica = replica_of(request_, context_.version()) >= 0;
      hint_leader(context_, entry.partition, data.current_leader, to_replica ? unused : response_.node_endpoints);
    }
    data.preferred_read_replica = outcome.preferred_replica;
    if (session_request_.is_pipelined && outcome.size() != 0) data.next_offset = outcome.next_offset;
    data.records = wire::Records(std::move(outcome.records));
    if (outcome.file.file != nullptr) data.records->append(std::move(outcome.file));
    keep(entry, std::move(data), outcome.is_idle ? std::optional(entry.partition) : std::nullopt);
  }

  void add_failed(const ResolvedPartition& entry) {
    FetchResponse::PartitionData data;
    data.partition_index = entry.requested->key.partition;
    data.error_code = api::wire_code(entry.error);
    data.high_watermark = no_offset;
    data.aborted_transactions.emplace();
    data.records = wire::Records();
    keep(entry, std::move(data), std::nullopt);
  }

  FetchResponse finish(FetchSession::Owner owner) {
    if (session_ != nullptr) {
      session_->end_request();
      response_.session_id = session_->id();
    } else {
      response_.session_id =
          context_.doors.fetch_sessions->create(session_request_, owner, entries_, context_.doors.reactor->now());
    }
    response_.reads_ahead = reads_ahead(request_, context_.version());
    if (response_.reads_ahead) {
      const Duration held = context_.doors.reactor->now() - context_.received;
      response_.held_micros = static_cast<std::int32_t>(std::clamp<std::int64_t>(held.us(), 0, INT32_MAX));
    }
    context_.peer.fetch_session = response_.session_id;
    return std::move(response_);
  }

 private:
  ErrorCode error_for_version(ErrorCode error) const {
    const bool unknown = error == ErrorCode::kafka_storage_error && !api::fetch_knows_storage_error(context_.version());
    return unknown ? ErrorCode::not_leader_or_follower : error;
  }

  static void add_aborted(const engine::ReadOutcome& outcome, FetchResponse::PartitionData& data) {
    auto& list = data.aborted_transactions.emplace();
    for (const engine::AbortedTransaction& aborted : outcome.aborted) {
      list.push_back({aborted.producer_id, aborted.first_offset});
    }
  }

  // A session leaves out what has not changed since its last response.
  void keep(const ResolvedPartition& entry, FetchResponse::PartitionData data, std::optional<TopicPartition> idle_as) {
    PartitionResult result{data.high_watermark, data.log_start_offset};
    result.idle_as = idle_as;
    result.has_records = data.records && !data.records->empty();
    result.has_error = data.error_code != 0 || data.diverging_epoch.epoch != no_epoch;
    result.must_respond = result.has_records || data.preferred_read_replica != no_node;
    if (session_request_.is_pipelined) {
      data.read_offset = entry.requested->params.offset;
      result.sent_end = data.next_offset = std::max(data.next_offset, data.read_offset);
      result.sent_bytes = data.records->size();
    }
    const FetchKey& key = entry.requested->key;
    if (session_ == nullptr) {
      entries_.push_back({entry.requested, result});
    } else if (!session_->update(key, result)) {
      return;
    }
    if (response_.responses.empty() || last_key_->topic_id != key.topic_id || last_key_->name != key.name) {
      FetchResponse::FetchableTopicResponse topic;
      topic.topic = wire::Text(key.name);
      topic.topic_id = key.topic_id;
      if (response_.responses.empty()) topic.partitions.reserve(partitions_);
      response_.responses.push_back(std::move(topic));
    }
    last_key_ = &key;
    response_.responses.back().partitions.push_back(std::move(data));
  }

  const FetchRequest& request_;
  const FetchSessions::Request& session_request_;
  FetchSession* session_;
  RequestContext& context_;
  std::size_t partitions_;  // that may be added
  FetchResponse response_;
  std::vector<FetchSessions::Entry> entries_;
  const FetchKey* last_key_ = nullptr;
};

// A right that was revoked while the fetch waited takes effect on its response.
void drop_revoked(const Plan& work, NodeId replica, std::vector<engine::ReadOutcome>& outcomes,
                  const RequestContext& context) {
  if (context.image->acl_index().is_same_as(context.doors.metadata->image()->acl_index()) &&
      context.peer.groups_changed < context.received)
    return;
  const FetchRole role = role_of(replica, context);
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    const auto& [topic_id, index] = work.resolved[i].partition;
    const ErrorCode error =
        check(*work.resolved[i].requested, Naming::by_id, context.image->find_topic(topic_id), role, context);
    if (error == ErrorCode::none) continue;
    outcomes[i] = {};
    outcomes[i].error = error;
  }
}

// False if the records exceed the fetch quota. The client then gets an empty response and pays nothing.
bool charge_records(const std::vector<engine::ReadOutcome>& outcomes, RequestContext& context) {
  const QuotaShare* quota = context.quota(QuotaType::fetch);
  if (quota == nullptr) return true;
  std::size_t bytes = 0;
  for (const engine::ReadOutcome& outcome : outcomes) bytes += outcome.size();
  if (bytes == 0) return true;
  const Duration pause = quota->try_record(static_cast<double>(bytes), context.doors.reactor->now());
  context.throttle_for(pause);
  return pause == Duration{};
}

void count_fetched(const Plan& work, const std::vector<engine::ReadOutcome>& outcomes, FetchRole role,
                   ServerMetrics& metrics) {
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    TopicTraffic traffic{.fetches = 1, .failed_fetches = counts_as_failure(outcomes[i].error) ? 1U : 0U};
    (role == FetchRole::follower ? metrics.replication_bytes_out : traffic.bytes_out) += outcomes[i].size();
    metrics.add(work.resolved[i].partition.topic_id, traffic);
  }
}

FetchResponse failed(ErrorCode error, std::int32_t session_id) {
  FetchResponse response;
  response.error_code = api::wire_code(error);
  response.session_id = session_id;
  return response;
}

// The response where Kafka would throw an exception. Versions without topic ids may have no top-level error, so there
// each partition carries it.
FetchResponse unknown_server_error(const FetchRequest& request, std::int16_t version) {
  FetchResponse response = failed(ErrorCode::unknown_server_error, request.session_id);
  if (api::fetch_uses_topic_ids(version)) return response;
  for (const auto& named : request.topics) {
    FetchResponse::FetchableTopicResponse topic;
    topic.topic = named.topic;
    for (const auto& partition : named.partitions) {
      FetchResponse::PartitionData data;
      data.partition_index = partition.partition;
      data.error_code = response.error_code;
      data.high_watermark = no_offset;
      data.aborted_transactions.emplace();
      data.records = wire::Records();
      topic.partitions.push_back(std::move(data));
    }
    response.responses.push_back(std::move(topic));
  }
  return response;
}

// A waiting fetch holds 650 bytes for each partition that is not idle in a session. While memory is short, a wide one
// polls instead: it does not wait, and after an empty response its connection is not read for a while.
void pause_after_poll(const FetchRequest& request, RequestContext& context) {
  const Duration pause = std::min(Duration::from_ms(request.max_wait_ms), poll_pause_max);
  if (request.min_bytes > 0) context.peer.muted_until = std::max(context.peer.muted_until, context.received + pause);
}

}  // namespace

io::Task<FetchResponse> fetch(const FetchRequest& request, RequestContext& context) {
  FetchSessions& sessions = *context.doors.fetch_sessions;
  const FetchSessions::Request session_request = session_request_of(request, context.version());
  const auto resumed = sessions.resume(session_request, context.received);
  for (const engine::ReadSession& ended : sessions.take_ended_reads()) context.doors.partitions->end(ended);
  if (!resumed) co_return failed(resumed.error(), 0);
  FetchSession* session = *resumed;
  const std::int32_t session_id = session == nullptr ? 0 : session->id();
  std::vector<RequestedPartition> in_session;
  if (session != nullptr) in_session = begin_in_session(*session, request, context);
  const std::vector<RequestedPartition>& partitions = session == nullptr ? session_request.partitions : in_session;

  const NodeId replica = replica_of(request, context.version());
  const FetchRole role = role_of(replica, context);
  if (role == FetchRole::follower) context.exempt_from_request_quota();
  context.peer.is_follower = role == FetchRole::follower;
  Plan work = plan(partitions, session_request.naming, role, context);
  const bool polls =
      role == FetchRole::consumer && work.parts.size() >= wide_fetch_partitions && sessions.is_memory_short();
  const CountedCharge<StateKind::waiting_fetches> charge(capacity_bytes(partitions, work.resolved));
  std::vector<engine::ReadOutcome> outcomes;
  if (!work.parts.empty() || (session != nullptr && partitions.size() < session->size())) {
    if (!knows_isolation(request)) co_return unknown_server_error(request, context.version());
    engine::ReadOptions options = read_options(request, replica, context);
    if (polls) options.deadline = context.received;
    const std::vector<bool> negative = negative_sizes(request, work.resolved);
    engine::PartitionRouter& router = *context.doors.partitions;
    const bool has_idle_partitions = session != nullptr && partitions.size() < session->size();
    if (!has_idle_partitions) options.remote_deadline = context.received + router.remote_fetch_wait();
    if (session != nullptr && negative.empty()) {
      if (session_request.is_pipelined) prepare_pipelined(request, *session, options, context);
      auto reading = router.read_in_session(session->reads(), std::move(work.parts), options);
      const std::vector<engine::CoreIndex>& cores = session->reads().cores;
      context.peer.affinity.note(cores.size() == 1 ? std::optional(cores.front()) : std::nullopt);
      outcomes = co_await std::move(reading);
      context.peer.waiting_fetch.reset();
    } else if (negative.empty()) {
      context.peer.affinity.note(router.owner_of_all(work.parts));
      outcomes = co_await router.read(std::move(work.parts), options);
    } else {
      context.peer.affinity.note(router.owner_of_all(work.parts));
      outcomes = co_await read_with_negative_sizes(work.parts, negative, options, context);
    }
  }

  if (session != nullptr) {
    session = sessions.find(session_id, FetchSessions::epoch_after(session_request.epoch));
    if (session == nullptr) co_return failed(ErrorCode::invalid_fetch_session_epoch, session_id);
    add_changed(*session, session_request.naming, role, context, work, outcomes);
  }
  HW_CHECK(outcomes.size() == work.resolved.size());
  if (polls && std::ranges::none_of(outcomes, &engine::ReadOutcome::size)) pause_after_poll(request, context);
  if (context.doors.authorizer != nullptr) drop_revoked(work, replica, outcomes, context);
  if (role == FetchRole::consumer && !charge_records(outcomes, context)) co_return failed(ErrorCode::none, session_id);
  if (context.doors.metrics != nullptr) count_fetched(work, outcomes, role, *context.doors.metrics);
  if (role == FetchRole::consumer && context.usage != nullptr)
    for (std::size_t i = 0; i < outcomes.size(); ++i)
      if (const std::size_t bytes = outcomes[i].size(); bytes > 0)
        context.usage->traffic(work.resolved[i].partition).bytes_out += bytes;
  ResponseBuilder builder(request, session_request, session, context, outcomes.size() + work.failed.size());
  for (std::size_t i = 0; i < outcomes.size(); ++i) builder.add(work.resolved[i], std::move(outcomes[i]));
  for (const ResolvedPartition& entry : work.failed) builder.add_failed(entry);
  co_return builder.finish(role == FetchRole::follower ? FetchSession::Owner::replica : FetchSession::Owner::consumer);
}

}  // namespace highwater::server
