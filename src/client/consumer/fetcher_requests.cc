// One fetch from one broker, within a session that lasts as long as its connection.
#include <algorithm>
#include <tuple>

#include "client/consumer/fetcher.h"
#include "common/link/call.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::client {
namespace {

constexpr std::int32_t last_session_epoch = INT32_MAX;
constexpr std::int16_t last_fetch_with_topic_names = 12;
constexpr std::int32_t empty_fetches_max = 8;  // each one quadruples the wait
constexpr std::size_t response_bytes_min = 64 << 10;
constexpr Duration outdated_leader_wait_max = Duration::from_seconds(30);

template <class Topic>
Topic& topic_entry(std::vector<Topic>& topics, const std::string& name, const Uuid& id) {
  if (topics.empty() || topics.back().topic != name) {
    Topic& topic = topics.emplace_back();
    topic.topic = name;
    topic.topic_id = id;
  }
  return topics.back();
}

// Nothing if the batch is damaged.
std::optional<FetchPosition> position_behind(const records::RawBatch& raw, const FetchOptions& options,
                                             const Uuid& topic_id) {
  if (!FetchedBatch::is_well_formed(raw)) return std::nullopt;
  const FetchedBatch batch(raw.bytes);
  if ((options.check_crcs && !batch.crc_ok()) || batch.last_offset() == INT64_MAX) return std::nullopt;
  return position_after(batch, topic_id);
}

}  // namespace

std::int32_t Fetcher::wait_ms_for(const Source& source) const {
  const std::int32_t longest = std::max(options_.wait_ms_max, options_.idle_wait_ms_max.value_or(0));
  return static_cast<std::int32_t>(
      std::min<std::int64_t>(std::int64_t{options_.wait_ms_max} << (2 * source.empty_fetches), longest));
}

void Fetcher::fill_request(messages::FetchRequest& request, NodeId node, Session& session) {
  request.max_wait_ms = wait_ms_for(sources_[node]);
  request.min_bytes = options_.min_bytes;
  const std::size_t share = std::clamp<std::size_t>(total_bytes_ / sources_.size(), response_bytes_min, INT32_MAX);
  request.max_bytes = std::min(options_.max_bytes, static_cast<std::int32_t>(share));
  request.rack_id = options_.rack;
  request.isolation_level = static_cast<std::int8_t>(options_.isolation);
  // A session omits a partition whose end it has already told, but one that was assigned again does not know it.
  const bool is_reassigned = std::ranges::any_of(session.members, [&](const auto& member) {
    const auto state = assigned_.find(member.first);
    return state != assigned_.end() && state->second.requested_offset == no_offset &&
           source_of(member.first, state->second) == node;
  });
  if (is_reassigned) session = {.id = session.id, .channel = session.channel};  // epoch 0 replaces the session
  request.session_id = session.id;
  request.session_epoch = session.epoch;
  std::erase_if(session.members, [&](const auto& member) {
    const auto& [partition, id] = member;
    const auto state = assigned_.find(partition);
    if (state != assigned_.end() && source_of(partition, state->second) == node &&
        cluster_->topic(partition.topic)->id == id)
      return false;
    if (state != assigned_.end() && state->second.requested_from == node) state->second.requested_from = no_node;
    topic_entry(request.forgotten_topics_data, partition.topic, id).partitions.push_back(partition.index);
    return true;
  });
  // The broker spends fetch.max.bytes in request order (KIP-74), and rotates that order only within a session.
  std::vector<std::pair<const GroupPartition, PartitionState>*> ordered;
  ordered.reserve(assigned_.size());
  for (auto& each : assigned_) ordered.push_back(&each);
  if (session.epoch == 0)
    std::ranges::sort(ordered, {}, [](const auto* each) { return std::tie(each->second.last_served, each->first); });
  for (auto* const each : ordered) {
    auto& [partition, state] = *each;
    const auto leader = leader_of(partition, state);
    if (!leader || source_of(partition, state) != node) continue;
    const bool in_session = session.members.contains(partition) && state.requested_from == node;
    if (in_session && state.requested_offset == state.position.offset && state.requested_epoch == leader->epoch)
      continue;
    const Uuid id = cluster_->topic(partition.topic)->id;
    session.members[partition] = id;
    state.requested_offset = state.position.offset;
    state.requested_epoch = leader->epoch;
    state.requested_from = node;
    auto& entry = topic_entry(request.topics, partition.topic, id).partitions.emplace_back();
    entry.partition = partition.index;
    if (options_.names_leader_epoch) entry.current_leader_epoch = leader->epoch;
    entry.fetch_offset = state.position.offset;
    entry.partition_max_bytes = options_.partition_bytes_max;
  }
}

io::Task<void> Fetcher::fetch_from(NodeId node) {
  const bool succeeded = co_await exchange(node);
  changed_.notify();
  if (!succeeded) {
    sources_[node].empty_fetches = 0;
    co_await cluster_->reactor().sleep_until(now() + options_.backoff);
  }
  sources_[node].is_fetching = false;
  changed_.notify();
}

io::Task<bool> Fetcher::exchange(NodeId node) {
  const auto fail = [&](const ClientError& error) {
    sessions_.erase(node);
    for (auto& [partition, state] : assigned_)
      if (state.replica == node) state.replica = no_node;
    report(api::ApiKey::fetch, {}, error);
    return false;
  };
  auto channel = co_await cluster_->fetch_channel(node);
  if (!channel) co_return fail(channel.error());
  Session& session = sessions_[node];
  if (session.channel != *channel) session = {.channel = *channel};
  messages::FetchRequest request;
  fill_request(request, node, session);
  Source& source = sources_[node];
  if (request.max_wait_ms > options_.wait_ms_max) source.long_poll = *channel;
  // A grown wait is part of the request timeout, so that a broker that hangs is noticed as early.
  link::CallOptions options{.extra_time = Duration::from_ms(options_.wait_ms_max)};
  // Topics have no ids in clusters that run an old inter-broker protocol, whatever versions the brokers offer.
  if (std::ranges::any_of(session.members, [](const auto& member) { return member.second.is_zero(); }))
    options.highest_version = last_fetch_with_topic_names;
  auto response = co_await link::call<messages::FetchResponse>(*channel, std::move(request), options);
  source.long_poll.reset();
  if (std::exchange(source.is_interrupted, false)) {
    sessions_.erase(node);
    co_return true;
  }
  if (!response) co_return fail(ClientError::of(response.error()));
  const api::ErrorCode code = api::error_from_wire(response->value.error_code);
  // A broker may evict a session at any time, which is no trouble. Only a new session's failure causes a backoff.
  if (code == api::ErrorCode::fetch_session_id_not_found || code == api::ErrorCode::invalid_fetch_session_epoch) {
    const bool was_established = session.epoch != 0;
    sessions_.erase(node);
    co_return was_established;
  }
  if (code != api::ErrorCode::none) co_return fail(ClientError::of(code));
  const std::size_t problems_before = results_.problems.size();
  results_.has_response = true;
  const std::uint64_t served_before = served_;
  handle_response(node, response->value, response->frame);
  source.empty_fetches = served_ == served_before ? std::min(source.empty_fetches + 1, empty_fetches_max) : 0;
  if (response->value.session_id == 0) {
    session = {.channel = *channel};
  } else {
    session.id = response->value.session_id;
    session.epoch = session.epoch == last_session_epoch ? 1 : session.epoch + 1;
  }
  co_return results_.problems.size() == problems_before;
}

void Fetcher::handle_response(NodeId node, const messages::FetchResponse& response, const Slice& frame) {
  std::map<Uuid, std::string_view> names;
  for (const auto& [partition, id] : sessions_[node].members) names.try_emplace(id, partition.topic);
  std::size_t bytes = 0;
  for (const auto& topic : response.responses) {
    const std::string name(topic.topic.empty() ? names[topic.topic_id] : topic.topic.view());
    for (const PartitionData& data : topic.partitions) {
      const std::size_t bytes_before = bytes;
      if (data.records) bytes += data.records->size();
      const auto found = assigned_.find({name, data.partition_index});
      if (found == assigned_.end()) continue;
      auto& [partition, state] = *found;
      // The position or the source changed while the request was in flight.
      if (state.requested_offset != state.position.offset || state.requested_from != node) continue;
      if (const api::ErrorCode code = api::error_from_wire(data.error_code); code != api::ErrorCode::none) {
        handle_error(partition, state, code);
      } else if (data.preferred_read_replica != no_node) {
        state.replica = data.preferred_read_replica;
        state.replica_until = now() + cluster_->options().metadata_age_max;
        // Until the replica's address is known, the leader is asked again and returns no records.
        if (!cluster_->brokers().contains(state.replica))
          report(api::ApiKey::fetch, partition, ClientError::of(api::ErrorCode::replica_not_available));
      } else {
        handle_records(partition, state, data, frame, bytes_before);
      }
    }
  }
}

void Fetcher::handle_error(const GroupPartition& partition, PartitionState& state, api::ErrorCode code) {
  state.requested_from = no_node;  // the next request names the partition again
  // Only the leader's error counts. The report causes a backoff, as the leader may name the same follower again.
  if (std::exchange(state.replica, no_node) != no_node)
    return report(api::ApiKey::fetch, partition, ClientError::of(api::ErrorCode::replica_not_available));
  const bool out_of_range = classify(api::ApiKey::fetch, code) == ErrorAction::reset_offset;
  if (out_of_range && is_leader_outdated(state)) {
    report(api::ApiKey::fetch, partition, ClientError::of(api::ErrorCode::fenced_leader_epoch));
  } else if (out_of_range) {
    begin_reset(partition, state);
  } else if (code == api::ErrorCode::corrupt_message) {
    report({FetchProblem::Kind::corrupt, partition, ClientError::of(code), state.position.offset});
  } else {
    report(api::ApiKey::fetch, partition, ClientError::of(code));
  }
}

// A position from a later epoch than the leader's suggests that the leader was replaced and does not know it. The wait
// is limited because the epoch may also stem from another topic or cluster.
bool Fetcher::is_leader_outdated(PartitionState& state) const {
  if (!options_.names_leader_epoch || state.requested_epoch == no_epoch ||
      state.position.epoch <= state.requested_epoch)
    return false;
  state.distrust_until = std::min(state.distrust_until, now() + outdated_leader_wait_max);
  return now() < state.distrust_until;
}

void Fetcher::handle_records(const GroupPartition& partition, PartitionState& state, const PartitionData& data,
                             const Slice& frame, std::size_t bytes_before) {
  const bool is_stable_only = options_.isolation == Isolation::read_committed && data.last_stable_offset >= 0;
  FetchedBatches& fetched = results_.fetched.emplace_back();
  fetched = {.topic = partition.topic,
             .partition = partition.index,
             .position = state.position.offset,
             .high_watermark = data.high_watermark,
             .log_start = data.log_start_offset,
             .frame = frame,
             .end = is_stable_only ? data.last_stable_offset : data.high_watermark,
             .topic_id = state.position.topic_id};
  if (!data.records) return;
  if (data.aborted_transactions)
    for (const auto& each : *data.aborted_transactions)
      fetched.aborted.push_back({each.producer_id, each.first_offset});
  std::ranges::sort(fetched.aborted, {}, &AbortedTransaction::first_offset);
  const auto report_corrupt = [&] {
    report({FetchProblem::Kind::corrupt, partition, ClientError::of(api::ErrorCode::corrupt_message),
            state.position.offset});
  };
  records::BatchScanner scanner(data.records->view());
  while (const auto batch = scanner.next()) {
    const auto next = position_behind(*batch, options_, fetched.topic_id);
    if (!next) return report_corrupt();
    if (next->offset <= fetched.position) continue;
    fetched.batches.push_back(batch->bytes);
    state.position = *next;
    state.reset = options_.reset;
    state.validated_in = state.requested_epoch;
    state.last_served = ++served_;
  }
  // A broker may cut off the last batch, but always sends the first batch of a response whole (KIP-74).
  const bool may_be_cut_off = scanner.end() == records::ScanEnd::truncated && bytes_before + scanner.position() > 0;
  if (scanner.end() != records::ScanEnd::clean && !may_be_cut_off) report_corrupt();
}

}  // namespace highwater::client
