#include "broker/engine/quorum/raft/raft_driver.h"

#include <fmt/core.h>

#include <algorithm>

#include "broker/engine/quorum/metadata_log/metadata_log.h"
#include "broker/engine/quorum/metadata_log/quorum_state_file.h"
#include "common/link/call.h"
#include "common/protocol/messages/begin_quorum_epoch_request.h"
#include "common/protocol/messages/begin_quorum_epoch_response.h"
#include "common/protocol/messages/end_quorum_epoch_request.h"
#include "common/protocol/messages/end_quorum_epoch_response.h"
#include "common/protocol/messages/vote_request.h"
#include "common/protocol/messages/vote_response.h"

namespace highwater::engine {

namespace {

using api::ErrorCode;

constexpr Duration retry_interval = Duration::from_ms(50);
constexpr Duration longest_sleep = Duration::from_seconds(10);

// A response without exactly one partition yields only its top-level error.
template <class Response>
raft::Answer to_raft_answer(const Response& response) {
  raft::Answer answer;
  answer.error = api::error_from_wire(response.error_code);
  if (response.topics.size() != 1 || response.topics[0].partitions.size() != 1) return answer;
  const auto& partition = response.topics[0].partitions[0];
  if (answer.error == ErrorCode::none) answer.error = api::error_from_wire(partition.error_code);
  answer.leader = partition.leader_id;
  answer.epoch = partition.leader_epoch;
  return answer;
}

std::string describe_election(const raft::ElectionState& state) {
  if (state.leader != no_node) return fmt::format("node {} leads the metadata quorum", state.leader);
  if (state.voted.has_value()) return fmt::format("this node votes for node {}", state.voted->id);
  return "no leader is known";
}

}  // namespace

RaftDriver::RaftDriver(Deps deps, std::function<void()> on_not_leading)
    : reactor_(deps.reactor),
      options_(deps.options),
      status_(deps.status),
      metadata_log_(deps.metadata_log),
      link_(deps.link),
      log_(std::move(deps.log)),
      on_not_leading_(std::move(on_not_leading)),
      peers_(reactor_, link_.channel_options()),
      timer_(reactor_),
      role_changed_(reactor_),
      output_processed_(reactor_),
      output_task_(reactor_.ready()),
      cancellable_(std::in_place, reactor_.ready()) {}

void RaftDriver::start_timer() {
  if (cancellable_.has_value()) cancellable_->spawn(run_timer());
}

io::Task<void> RaftDriver::resign() {
  raft_->resign(reactor_.now());
  advance();
  const Instant deadline = reactor_.now() + Duration::from_seconds(1);
  while (processing_output_ && reactor_.now() < deadline) co_await output_processed_.wait(deadline);
  while (end_epochs_in_flight_ > 0 && reactor_.now() < deadline) co_await role_changed_.wait(deadline);
}

void RaftDriver::stop() {
  cancellable_.reset();
  peers_.disconnect();
  role_changed_.notify();
}

void RaftDriver::advance() {
  if (!raft_->leads()) on_not_leading_();
  time_election();
  if (std::exchange(notified_role_, raft_->role()) != raft_->role()) role_changed_.notify();
  if (!std::exchange(processing_output_, true)) output_task_.spawn(process_output());
  update_timer();
}

void RaftDriver::time_election() {
  using Role = raft::Raft::Role;
  const Role role = raft_->role();
  if (!election_started_) {
    if (role == Role::prospective || role == Role::candidate) election_started_ = reactor_.now();
  } else if (role == Role::leader || role == Role::follower) {
    last_election_ = reactor_.now() - *election_started_;
    election_started_.reset();
  }
}

void RaftDriver::update_timer() {
  if (raft_->next_deadline() < timer_deadline_) timer_.notify();
}

void RaftDriver::lose_leader(raft::Raft::Loss loss) {
  // The connection to a silent leader was closed by this node, which says nothing about the leader's process.
  const bool has_disconnected = loss == raft::Raft::Loss::hang_up && !link_.avoids(raft_->leader());
  if (has_disconnected && raft_->leader_in_reach() != no_node) disconnected_leader_ = raft_->leader();
  raft_->lose_leader(loss, reactor_.now());
  link_.set_leader(no_node, std::nullopt);
  advance();
}

io::Task<void> RaftDriver::wait_persisted() {
  while (processing_output_) co_await output_processed_.wait(reactor_.now() + longest_sleep);
}

// Does not wait for an unusable disk: the next request on the connection may be the one that names the new leader.
io::Task<bool> RaftDriver::may_respond() {
  while (processing_output_ && status_.running() && (raft_->is_disk_usable() || !persisting_))
    co_await output_processed_.wait(reactor_.now() + retry_interval);
  co_return !processing_output_ && status_.running();
}

io::Task<void> RaftDriver::process_output() {
  for (;;) {
    raft::Raft::Output output = raft_->take_output();
    // A broker stores an epoch only when it has a record of it. The epoch of a quorum that it refuses would keep it
    // from following the right one later.
    if (!options_.is_controller) {
      if (output.to_persist.has_value()) deferred_election_ = std::exchange(output.to_persist, std::nullopt);
      if (raft_->epoch() == raft_->log_end().epoch) output.to_persist = std::exchange(deferred_election_, std::nullopt);
    }
    if (output.to_persist.has_value()) {
      const raft::ElectionState state = *output.to_persist;
      if (options_.is_controller) log_.info("Epoch {}: {}", state.epoch, describe_election(state));
      auto persisted = co_await persist_election(state);
      // A broker never votes, so it can do without the file.
      if (!persisted.has_value() && options_.is_controller) {
        if (!status_.running()) break;
        status_.fail(persisted.error().text);
        break;
      }
      raft_->on_persisted(state, reactor_.now());
    }
    if (cancellable_.has_value()) {
      for (raft::VoteAsk& ask : output.votes) cancellable_->spawn(send_vote(std::move(ask)));
      for (raft::BeginAsk& ask : output.begins) cancellable_->spawn(send_begin_epoch(std::move(ask)));
      for (raft::EndAsk& ask : output.ends) {
        ++end_epochs_in_flight_;
        cancellable_->spawn(send_end_epoch(std::move(ask)));
      }
    }
    if (output.to_append.has_value()) {
      won_epoch_ = std::move(output.to_append);
      link_.set_leader(no_node, std::nullopt);
      link_.close_channels();
      role_changed_.notify();
    }
    const bool is_done =
        !output.to_persist.has_value() && output.votes.empty() && output.begins.empty() && output.ends.empty();
    if (is_done) break;
  }
  processing_output_ = false;
  output_processed_.notify();
  update_timer();
}

io::Task<void> RaftDriver::run_timer() {
  while (status_.running()) {
    const Instant now = reactor_.now();
    const bool is_suspended = timer_suspended_ || persisting_;
    if (now >= raft_->next_deadline() && !is_suspended) {
      raft_->tick(now);
      advance();
      continue;
    }
    const Instant due = is_suspended ? now + retry_interval : raft_->next_deadline();
    timer_deadline_ = std::min(due, now + longest_sleep);
    co_await timer_.wait(timer_deadline_);
  }
}

io::Task<Result<void>> RaftDriver::persist_election(raft::ElectionState state) {
  std::vector<NodeId> voters;
  for (const auto& voter : raft_->voters()) voters.push_back(voter.key.id);
  std::string text = print_quorum_state(state, raft_->kraft_version(), voters);
  const Instant started = reactor_.now();
  persisting_ = true;
  auto saved = co_await metadata_log_.save_election(state, std::move(text));
  persisting_ = false;
  last_persist_time_ = reactor_.now() - started;
  // The peer whose turn it is next may take as long for the same write.
  raft_->allow_for_disk(last_persist_time_ * 2);
  co_return saved;
}

std::optional<io::Address> RaftDriver::address_of(NodeId node) const {
  const auto voter = std::ranges::find(raft_->voters(), node, [](const raft::Voter& each) { return each.key.id; });
  if (voter == raft_->voters().end() || voter->endpoints.empty()) return std::nullopt;
  const auto named = [&](const raft::VoterEndpoint& endpoint) {
    return !options_.listeners.empty() && endpoint.listener == options_.listeners[0].name;
  };
  const auto found = std::ranges::find_if(voter->endpoints, named);
  const raft::VoterEndpoint& endpoint = found == voter->endpoints.end() ? voter->endpoints[0] : *found;
  return io::Address{endpoint.host, endpoint.port};
}

std::vector<KnownController> RaftDriver::other_voters() const {
  std::vector<KnownController> others;
  for (const raft::Voter& voter : raft_->voters()) {
    const auto address = address_of(voter.key.id);
    if (voter.key.id != options_.node && address.has_value()) others.push_back({voter.key.id, *address});
  }
  return others;
}

void RaftDriver::set_moved_voters(std::vector<KnownController> moved) {
  for (const KnownController& voter : moved)
    if (std::ranges::find(moved_voters_, voter.address, &KnownController::address) == moved_voters_.end())
      log_.info("Voter {} is now at {}:{}", voter.id, voter.address.host, voter.address.port);
  moved_voters_ = std::move(moved);
}

io::Task<std::shared_ptr<link::Channel>> RaftDriver::voter_channel(NodeId voter) {
  auto address = address_of(voter);
  if (!address.has_value()) co_return nullptr;
  const auto moved = std::ranges::find(moved_voters_, voter, &KnownController::id);
  if (moved != moved_voters_.end()) address = moved->address;
  auto channel = co_await peers_.channel(*address);
  co_return channel.has_value() ? *channel : nullptr;
}

io::Task<void> RaftDriver::send_vote(raft::VoteAsk ask) {
  while (status_.running() && raft_->still_asks(ask)) {
    auto channel = co_await voter_channel(ask.voter.id);
    if (channel != nullptr && raft_->still_asks(ask)) {
      messages::VoteRequest request;
      request.cluster_id = wire::Text(options_.cluster_id);
      request.voter_id = ask.voter.id;
      auto& topic = request.topics.emplace_back();
      topic.topic_name = metadata_topic_name;
      auto& partition = topic.partitions.emplace_back();
      partition.replica_epoch = ask.epoch;
      partition.replica_id = ask.candidate.id;
      partition.replica_directory_id = ask.candidate.directory;
      partition.voter_directory_id = ask.voter.directory;
      partition.last_offset_epoch = ask.log_end.epoch;
      partition.last_offset = ask.log_end.offset;
      partition.pre_vote = ask.pre_vote;
      const link::CallOptions call_options;
      auto response =
          co_await link_.raft_call<messages::VoteResponse>(std::move(channel), std::move(request), call_options);
      raft::VoteAnswer answer;
      if (response.has_value()) {
        static_cast<raft::Answer&>(answer) = to_raft_answer(response->value);
        const auto& topics = response->value.topics;
        answer.granted = answer.epoch >= 0 && topics[0].partitions[0].vote_granted;
        if (answer.error == ErrorCode::inconsistent_cluster_id)
          log_.error("Voter {} belongs to another cluster; this node's cluster.id is {}", ask.voter.id,
                     options_.cluster_id);
      } else if (response.error() == link::LinkError::unsupported) {
        answer.error = ErrorCode::unsupported_version;
      }
      if (response.has_value() || answer.error != ErrorCode::none) {
        raft_->on_vote_answer(ask, answer, reactor_.now());
        advance();
      }
    }
    co_await reactor_.sleep_until(reactor_.now() + retry_interval);
  }
}

// Not retried here: the state machine repeats it until the voter fetches.
io::Task<void> RaftDriver::send_begin_epoch(raft::BeginAsk ask) {
  auto channel = co_await voter_channel(ask.voter.id);
  if (channel == nullptr || !raft_->leads() || raft_->epoch() != ask.epoch) co_return;
  messages::BeginQuorumEpochRequest request;
  request.cluster_id = wire::Text(options_.cluster_id);
  request.voter_id = ask.voter.id;
  auto& topic = request.topics.emplace_back();
  topic.topic_name = metadata_topic_name;
  auto& partition = topic.partitions.emplace_back();
  partition.voter_directory_id = ask.voter.directory;
  partition.leader_id = ask.leader;
  partition.leader_epoch = ask.epoch;
  for (const auto& listener : options_.listeners)
    request.leader_endpoints.push_back({listener.name, listener.host, listener.port});
  const link::CallOptions call_options;
  auto response = co_await link_.raft_call<messages::BeginQuorumEpochResponse>(std::move(channel), std::move(request),
                                                                               call_options);
  if (!response.has_value()) co_return;
  raft_->on_answer(to_raft_answer(response->value), reactor_.now());
  advance();
}

io::Task<void> RaftDriver::send_end_epoch(raft::EndAsk ask) {
  auto channel = co_await voter_channel(ask.voter.id);
  if (channel != nullptr) {
    messages::EndQuorumEpochRequest request;
    request.cluster_id = wire::Text(options_.cluster_id);
    auto& topic = request.topics.emplace_back();
    topic.topic_name = metadata_topic_name;
    auto& partition = topic.partitions.emplace_back();
    partition.leader_id = ask.leader;
    partition.leader_epoch = ask.epoch;
    for (const auto& key : ask.successors) {
      partition.preferred_successors.push_back(key.id);
      partition.preferred_candidates.push_back({key.id, key.directory});
    }
    for (const auto& listener : options_.listeners)
      request.leader_endpoints.push_back({listener.name, listener.host, listener.port});
    const link::CallOptions call_options;
    auto response = co_await link_.raft_call<messages::EndQuorumEpochResponse>(std::move(channel), std::move(request),
                                                                               call_options);
    if (response.has_value()) {
      raft_->on_answer(to_raft_answer(response->value), reactor_.now());
      advance();
    }
  }
  --end_epochs_in_flight_;
  role_changed_.notify();
}

io::Task<raft::VoteAnswer> RaftDriver::vote(raft::VoteAsk ask) {
  const raft::VoteAnswer answer = raft_->on_vote(ask, reactor_.now());
  advance();
  const bool is_persisted = co_await may_respond();
  // A vote that is not on disk must not count: after a restart this node could vote again in the same epoch.
  if (!is_persisted) co_return raft::VoteAnswer{{.error = ErrorCode::broker_not_available}, false};
  co_return answer;
}

io::Task<raft::Answer> RaftDriver::begin_epoch(raft::BeginAsk ask, std::optional<io::Address> leader) {
  const raft::Answer answer = raft_->on_begin(ask, reactor_.now());
  if (answer.error == ErrorCode::none) {
    if (!leader.has_value()) leader = address_of(ask.leader);
    link_.set_leader(ask.leader, std::move(leader));
    role_changed_.notify();
  }
  advance();
  const bool is_persisted = co_await may_respond();
  if (!is_persisted) co_return raft::Answer{.error = ErrorCode::broker_not_available};
  co_return answer;
}

io::Task<raft::Answer> RaftDriver::end_epoch(raft::EndAsk ask) {
  const raft::Answer answer = raft_->on_end(ask, reactor_.now());
  advance();
  const bool is_persisted = co_await may_respond();
  if (!is_persisted) co_return raft::Answer{.error = ErrorCode::broker_not_available};
  co_return answer;
}

}  // namespace highwater::engine
