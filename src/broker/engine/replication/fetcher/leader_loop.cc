#include "broker/engine/replication/fetcher/leader_loop.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/machines/replica/follower_update.h"
#include "common/foundation/base/planted.h"
#include "common/link/call.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/fetch_request.h"

namespace highwater::engine {

namespace {

using messages::FetchRequest;
using messages::FetchResponse;

constexpr std::int16_t lowest_fetch_version = 13;  // topic ids; every broker without ZooKeeper has it
constexpr Duration first_pause = Duration::from_ms(5);
constexpr std::uint32_t doublings_max = 16;
// Per partition, unless replica.fetch.max.bytes is set. Without fetching ahead, one response is all that a sync covers.
constexpr std::int32_t default_partition_bytes = 1 << 20;
constexpr std::int32_t partition_bytes_per_sync = 8 << 20;
constexpr Duration throttled_pause_max = Duration::from_ms(1000);  // then the rate may be another
// How long an idle poll may still end by itself when a partition comes.
constexpr Duration patience = Duration::from_ms(5);
// A consumer is not waiting at every moment.
constexpr Duration consumer_memory = Duration::from_seconds(10);
// DeleteRecords waits for the next fetch after the checkpoint of a new log start.
constexpr Duration checkpoint_wait_min = Duration::from_ms(5);

std::size_t record_bytes_of(const FetchResponse& response) {
  std::size_t bytes = 0;
  for (const auto& topic : response.responses)
    for (const auto& data : topic.partitions) bytes += data.records.has_value() ? data.records->size() : 0;
  return bytes;
}

}  // namespace

LeaderLoop::LeaderLoop(FetcherShared& shared, NodeId leader)
    : shared_(shared),
      reactor_(shared.reactor()),
      leader_(leader),
      logger_(shared.logger.named("kafka.server.ReplicaFetcherThread",
                                  fmt::format("[ReplicaFetcher replicaId={}, leaderId={}, fetcherId={}] ",
                                              shared.options.node_id, leader, shared.self))),
      tasks_(reactor_.ready()) {}

LeaderLoop::~LeaderLoop() {
  if (channel_ != nullptr) channel_->close();
}

void LeaderLoop::begin() {
  if (std::exchange(running_, true)) return;
  tasks_.spawn(run());
}

void LeaderLoop::follow(const Partition& partition) {
  const TopicPartition& id = partition.identity().id;
  const auto [place, is_new] = followed_.try_emplace(id);
  Followed& followed = place->second;
  make_due(id, followed);
  if (!is_new && followed.epoch == partition.leader_epoch()) return;
  followed.epoch = partition.leader_epoch();
  followed.failures = 0;
  followed.catch_up.stop_survey();
  has_newcomers_ = true;
  end_rest(id, followed);
  wake();
  if (has_leader_a_new_life()) {
    // A machine that lost its power never says that the connection is gone: an answer would be waited for half a
    // minute.
    is_interrupted_ = is_asking_;
    shared_.peers.hang_up(leader_, shared_.options.listener);
  } else if (is_asking_ && is_idle_ && !is_interrupted_) {
    tasks_.spawn(interrupt(session_.last_request()));
  }
}

void LeaderLoop::leave(const TopicPartition& id) {
  const auto followed = followed_.find(id);
  if (followed == followed_.end()) return;
  end_rest(id, followed->second);
  pacer_.forget(followed->second.unsynced);
  followed_.erase(followed);
  session_.remove(id);
  if (followed_.empty()) due_.clear();
  wake();  // the loop may be waiting for that partition's sync
}

void LeaderLoop::make_due(const TopicPartition& id) {
  const auto followed = followed_.find(id);
  if (followed != followed_.end()) make_due(id, followed->second);
}

void LeaderLoop::make_due(const TopicPartition& id, Followed& followed) {
  if (!std::exchange(followed.is_due, true)) due_.push_back(id);
}

Partition* LeaderLoop::find(const TopicPartition& id) {
  const auto followed = followed_.find(id);
  if (followed == followed_.end()) return nullptr;
  Partition* const partition = shared_.host.find(id);
  return partition != nullptr && partition->follows(leader_, followed->second.epoch) ? partition : nullptr;
}

io::Task<void> LeaderLoop::run() {
  for (;;) {
    end_rests();
    if (due_.empty() && session_.empty()) {
      co_await sleep_until(first_rest_end());
      continue;
    }
    const bool connected = co_await connect();
    if (!connected) {
      leave_others();
      co_await fail("cannot be reached");
      continue;
    }
    if (may_pipeline()) {
      co_await fetch_pipelined();
      continue;
    }
    if (pacer_.has_unsynced()) co_await pace();
    co_await settle();
    if (!session_.empty()) co_await fetch();
  }
}

io::Task<bool> LeaderLoop::connect() {
  if (channel_ != nullptr && channel_->usable()) co_return true;
  session_.restart();
  const metadata::BrokerImage* const broker = shared_.image->find_broker(leader_);
  const metadata::ListenerImage* const place =
      broker == nullptr ? nullptr : broker->find_listener(shared_.options.listener);
  if (place == nullptr) co_return false;  // the metadata will tell
  shared_.peers.place(leader_, shared_.options.listener, {place->host, place->port});
  leaders_life_ = broker->epoch;
  const Instant began = reactor_.now();
  auto dialled = co_await shared_.peers.channel(leader_, shared_.options.listener);
  if (!dialled.has_value()) co_return false;
  channel_ = std::move(*dialled);
  pipeline_.on_response(reactor_.now(), {reactor_.now() - began});
  co_return true;
}

bool LeaderLoop::has_leader_a_new_life() {
  const metadata::BrokerImage* const broker = shared_.image->find_broker(leader_);
  if (broker == nullptr || !leaders_life_.has_value()) return false;
  return std::exchange(leaders_life_, broker->epoch) != broker->epoch;
}

io::Task<void> LeaderLoop::pace() {
  for (;;) {
    take_commits();
    const bool is_paced = pacer_.is_full() || (leader_reads_ahead_ && !has_newcomers_);
    const Instant next = is_paced ? pacer_.next_fetch(reactor_.now()) : reactor_.now();
    if (next <= reactor_.now()) co_return;
    co_await sleep_until(next);
  }
}

void LeaderLoop::take_commits() {
  for (const TopicPartition& id : commits_->changed) {
    const auto followed = followed_.find(id);
    if (followed == followed_.end() || followed->second.unsynced.empty()) continue;
    track_unsynced(followed->second, find(id));
    // One that rests or is being rebuilt becomes due when that ends.
    if (!followed->second.is_due && session_.find(id) != nullptr) make_due(id, followed->second);
  }
  commits_->changed.clear();
}

void LeaderLoop::take_moved_starts() {
  std::erase_if(moving_starts_, [this](const TopicPartition& id) {
    const Partition* const partition = find(id);
    const FetchWish* const wish = session_.find(id);
    if (partition == nullptr || wish == nullptr) return true;
    if (partition->store().start() == wish->log_start) return !partition->is_start_moving();
    make_due(id);
    return true;
  });
}

// Afterwards the pacer has writes of the partition exactly if a commit is expected, which `commits_` will tell.
void LeaderLoop::track_unsynced(Followed& followed, Partition* partition) {
  if (partition == nullptr || partition->store().disk().is_stalled) return pacer_.forget(followed.unsynced);
  const Offset committed = partition->store().committed_end();
  const Offset end = partition->store().end();
  pacer_.on_committed(followed.unsynced, committed, reactor_.now());
  // What is left was truncated or rolled back.
  if (committed >= end) return pacer_.forget(followed.unsynced);
  if (followed.unsynced.empty()) pacer_.on_found_unsynced(followed.unsynced, end, reactor_.now());
  partition->watch_commit(commits_);
}

// Until everything that the next request acknowledges may be acknowledged.
io::Task<void> LeaderLoop::settle() {
  take_moved_starts();
  while (!due_.empty()) {
    const TopicPartition id = due_.front();
    const auto followed = followed_.find(id);
    if (followed == followed_.end() || !followed->second.is_due) {
      due_.pop_front();
      continue;
    }
    Partition* const partition = find(id);
    if (partition == nullptr) {
      leave(id);
    } else if (partition->take_copy_refusal() || partition->store().disk().is_stalled) {
      rest_for(id, std::max(shared_.options.backoff_max, first_pause));
    } else if (HW_PLANTED("cut_to_watermark") && !partition->has_caught_up() &&
               partition->high_watermark() < partition->store().end()) {
      co_await truncate(id, partition->high_watermark());
    } else if (leader_reads_ahead_ || partition->may_fetch()) {
      followed->second.is_due = false;
      due_.pop_front();
      ask_for(id, *partition);
    } else {
      co_await partition->committed(partition->store().end());
    }
  }
}

// A replica that is in sync is never throttled: it would leave the in-sync set.
bool LeaderLoop::is_throttled(const Partition& partition) const {
  const TopicPartition& id = partition.identity().id;
  if (!shared_.host.follower_throttle().covers(id) || partition.has_caught_up()) return false;
  // In a new leader epoch, as after a move, no replica has caught up before its first response.
  const metadata::PartitionImage* const state = shared_.image->find_partition(id);
  return state == nullptr || std::ranges::count(state->isr, shared_.options.node_id) == 0;
}

void LeaderLoop::ask_for(const TopicPartition& id, Partition& partition) {
  Followed& followed = followed_.at(id);
  track_unsynced(followed, &partition);
  const std::optional<Offset> survey = followed.catch_up.survey_offset(partition.store().end());
  const FetchPosition place = partition.fetch_position();
  FetchWish wish{.leader_epoch = partition.leader_epoch(),
                 .offset = survey.value_or(place.offset),
                 .last_epoch = survey.has_value() ? no_epoch : place.last_epoch,
                 .log_start = place.log_start,
                 .max_bytes = bytes_to_ask(id)};
  if (is_throttled(partition)) {
    // Records that were asked for may be on their way, and a rest would drop them.
    const FetchWish* const asked = session_.find(id);
    const bool is_asked_for = session_.is_pipelined() && asked != nullptr && asked->offset == wish.offset;
    const Duration pause = shared_.host.follower_throttle().pause(reactor_.now());
    if (pause > Duration{} && !is_asked_for) return rest_for(id, std::min(pause, throttled_pause_max));
  } else {
    wish.may_stream = !survey.has_value() && !followed.needed_evidence;
  }
  if (partition.is_start_moving() && moving_starts_.insert(id).second) start_moved_at_ = reactor_.now();
  const Offset committed = partition.store().committed_end();
  if (leader_reads_ahead_ && committed < std::min(wish.offset, place.offset)) {
    wish.committed_end = committed;
    wish.committed_epoch = partition.fetch_position(committed).last_epoch;
    if (!pacer_.may_read(followed.unsynced)) wish.max_bytes = 0;
  }
  session_.put(id, wish);
}

std::int32_t LeaderLoop::bytes_to_ask(const TopicPartition& id) const {
  if (shared_.options.partition_bytes_max.has_value()) return *shared_.options.partition_bytes_max;
  if (shared_.host.follower_throttle().covers(id)) return default_partition_bytes;
  if (session_.is_pipelined()) return pipeline_.partition_bytes();
  return leader_reads_ahead_ ? default_partition_bytes : partition_bytes_per_sync;
}

void LeaderLoop::ask_all_again() {
  std::vector<TopicPartition> asked;
  for (const auto& [id, followed] : followed_)  // any order: sorted below
    if (session_.find(id) != nullptr) asked.push_back(id);
  std::ranges::sort(asked);
  for (const TopicPartition& id : asked) make_due(id);
  session_.restart();
}

io::Task<void> LeaderLoop::fetch() {
  Exchange exchange;
  is_asking_ = true;
  co_await call(exchange);
  is_asking_ = false;
  if (!std::exchange(is_interrupted_, false)) co_await receive(exchange);
}

// How long the leader may hold the next fetch.
Duration LeaderLoop::next_wait() {
  const Instant now = reactor_.now();
  // About who is new the leader answers at once: an error or a log that differs should not wait for news.
  Duration wait = std::exchange(has_newcomers_, false) ? Duration{} : shared_.options.wait_max;
  if (!moving_starts_.empty())
    wait = std::min(wait, std::max(checkpoint_wait_min, Duration{(now - start_moved_at_).nanoseconds / 4}));
  if (session_.is_pipelined()) return wait;
  if (!resting_.empty()) wait = std::clamp(first_rest_end() - now, Duration{}, wait);
  return leader_reads_ahead_ ? pacer_.wait_max(now, wait) : wait;
}

io::Task<void> LeaderLoop::call(Exchange& exchange) {
  const FetcherOptions& options = shared_.options;
  const auto version = channel_->version_of(api::ApiKey::fetch, lowest_fetch_version, FetchRequest::highest_version);
  if (!version.has_value()) {
    exchange.answer.emplace(std::unexpected(link::LinkError::unsupported));
    co_return;
  }
  FetchRequest request;
  if (api::fetch_has_replica_state(*version)) {
    request.replica_state = {.replica_id = options.node_id, .replica_epoch = shared_.broker_epoch};
  } else {
    request.replica_id = options.node_id;
  }
  const Duration wait = next_wait();
  request.can_fetch_ahead = true;
  request.max_wait_ms = static_cast<std::int32_t>(wait.ms());
  request.min_bytes = options.min_bytes;
  request.max_bytes = options.response_bytes_max;
  exchange.number = session_.fill(request);
  if (session_.is_pipelined()) limit_window(request);
  // Without consumers here, a new high watermark may wait for the next records (docs/dev/decisions/0008).
  const bool has_consumers = consumer_seen_.has_value() && reactor_.now() - *consumer_seen_ < consumer_memory;
  if (!has_consumers && !request.topics.empty())
    request.topics.front().partitions.front().high_watermark = replica::deferrable_watermark;

  ++shared_.counters.fetches;
  if (leader_reads_ahead_ && pacer_.has_unsynced()) ++shared_.counters.fetches_ahead;
  pacer_.on_request();
  exchange.asked_at = reactor_.wall_now();
  exchange.asked_metadata = shared_.image->offset();
  const Instant sent_at = reactor_.now();
  const std::uint64_t arrived_before = arrived_bytes_;
  const link::CallOptions patient{.extra_time = wait};
  auto answer = co_await link::call<FetchResponse>(channel_, std::move(request), patient);
  exchange.took = reactor_.now() - sent_at;
  if (answer.has_value()) exchange.bytes = record_bytes_of(answer->value);
  arrived_bytes_ += exchange.bytes;
  exchange.delivered = arrived_bytes_ - arrived_before;
  exchange.answer.emplace(std::move(answer));
}

io::Task<void> LeaderLoop::receive(const Exchange& exchange) {
  pacer_.on_response(reactor_.now());
  const auto& answer = *exchange.answer;
  if (!answer.has_value()) {
    session_.restart();
    const bool is_too_old = answer.error() == link::LinkError::unsupported;
    co_return co_await fail(is_too_old ? "does not support Fetch with topic ids" : "does not respond");
  }
  const FetchResponse& response = answer->value;
  const ErrorCode error = api::error_from_wire(response.error_code);
  if (error != ErrorCode::none) {
    session_.restart();
    // The session was evicted, or the leader started anew.
    if (error == ErrorCode::fetch_session_id_not_found || error == ErrorCode::invalid_fetch_session_epoch) co_return;
    co_return co_await fail(api::error_name(error));
  }
  if (failures_ > 1) logger_.info("Node {} is responding again", leader_);
  failures_ = 0;
  const std::size_t bytes = exchange.bytes;
  session_.on_answer(response.session_id, bytes);
  leader_pipelines_ = response.reads_ahead && response.held_micros >= 0;
  if (leader_pipelines_)
    pipeline_.on_response(reactor_.now(),
                          {exchange.took, Duration::from_us(response.held_micros), bytes, exchange.delivered});
  if (leader_pipelines_ && bytes != 0) pipeline_.on_records(reactor_.now(), bytes);
  // Another program answers at that address now. Its records may begin at the committed ends.
  if (std::exchange(leader_reads_ahead_, response.reads_ahead) && !response.reads_ahead) co_return ask_all_again();
  asked_at_ = exchange.asked_at;
  asked_metadata_ = exchange.asked_metadata;
  co_await take(response, exchange.number);
}

// One line for as long as it lasts: a connection may end once without any harm.
io::Task<void> LeaderLoop::fail(std::string_view what) {
  if (failures_ == 1) logger_.warn("Node {} {}; retrying", leader_, what);
  co_await reactor_.sleep_until(reactor_.now() + pause_after(failures_++));
}

// A leader answers one request of a connection after the other: what came meanwhile would wait for the end of the poll.
io::Task<void> LeaderLoop::interrupt(std::uint64_t request) {
  co_await reactor_.sleep_until(reactor_.now() + patience);
  if (!is_asking_ || request != session_.last_request() || is_interrupted_) co_return;
  is_interrupted_ = true;
  ++shared_.counters.interruptions;
  channel_->close();
}

void LeaderLoop::rest(const TopicPartition& id) {
  const auto followed = followed_.find(id);
  if (followed != followed_.end()) rest_for(id, pause_after(followed->second.failures++));
}

void LeaderLoop::rest_for(const TopicPartition& id, Duration pause) {
  Followed& followed = followed_.at(id);
  session_.remove(id);
  followed.is_due = false;
  end_rest(id, followed);
  followed.rests_until = reactor_.now() + pause;
  resting_.emplace(*followed.rests_until, id);
}

void LeaderLoop::end_rest(const TopicPartition& id, Followed& followed) {
  if (const auto until = std::exchange(followed.rests_until, std::nullopt)) resting_.erase({*until, id});
}

// Those that follow somebody else by now, or lead: a node that is gone cannot say so.
void LeaderLoop::leave_others() {
  std::vector<TopicPartition> others;
  for (const auto& [id, followed] : followed_)  // any order: sorted below
    if (find(id) == nullptr) others.push_back(id);
  std::ranges::sort(others);
  for (const TopicPartition& id : others) leave(id);
}

void LeaderLoop::end_rests() {
  while (!resting_.empty() && resting_.begin()->first <= reactor_.now()) {
    const TopicPartition id = resting_.begin()->second;
    Followed& followed = followed_.at(id);
    end_rest(id, followed);
    make_due(id, followed);
  }
}

Duration LeaderLoop::pause_after(std::uint32_t failures) const {
  const Duration pause = first_pause * (std::int64_t{1} << std::min(failures, doublings_max));
  return std::min(pause, shared_.options.backoff_max);
}

// Or until wake(), or a commit.
io::Task<void> LeaderLoop::sleep_until(Instant time) {
  auto [promise, future] = reactor_.make_future<io::Done>();
  commits_->waker = std::move(promise);
  io::TaskGroup alarm(reactor_.ready());  // cancels the timer
  if (time != Instant::never()) alarm.spawn(ring(time));
  co_await std::move(future);
}

io::Task<void> LeaderLoop::ring(Instant time) {
  co_await reactor_.sleep_until(time);
  wake();
}

void LeaderLoop::wake() {
  if (commits_->waker.pending()) commits_->waker.complete({});
}

}  // namespace highwater::engine
