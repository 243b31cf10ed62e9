#include "client/producer/producer.h"

#include <algorithm>
#include <utility>

#include "link/call.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"

namespace highwater::client {

Producer::Producer(Cluster& cluster, ProducerOptions options)
    : cluster_(&cluster), options_(std::move(options)), tasks_(cluster.reactor().ready()) {
  HW_CHECK(options_.idempotence == Idempotence::off || options_.acks == -1);
  HW_CHECK(options_.idempotence == Idempotence::off || options_.limits.in_flight_max <= 5);
  if (!options_.transactions.id.empty()) {
    HW_CHECK(options_.idempotence == Idempotence::on);
    transactions_ = std::make_unique<Transactions>(cluster, options_.transactions);
  }
  tasks_.spawn(run());
  tasks_.spawn(watch_time());
}

Producer::~Producer() = default;

io::Future<DeliveryReport> Producer::send(Message message) {
  if (queued_ >= options_.queued_max) {
    return io::Future<DeliveryReport>::ready({.certainty = Certainty::not_written});
  }
  PartitionQueue& queue = queue_of(message.topic, message.partition);
  auto [promise, future] = cluster_->reactor().make_future<DeliveryReport>();
  queue.add(message, std::move(promise), options_.limits, cluster_->reactor().now());
  ++queued_;
  wake();
  return std::move(future);
}

void Producer::send(const std::string& topic, std::int32_t partition, std::shared_ptr<OutgoingBatch> batch) {
  queued_ += static_cast<std::size_t>(batch->count());
  queue_of(topic, partition).add(std::move(batch));
  wake();
}

bool Producer::is_behind(const std::string& topic, std::int32_t partition) const {
  const auto found = queues_.find({topic, partition});
  return found != queues_.end() && found->second->is_behind();
}

PartitionQueue& Producer::queue_of(const std::string& topic, std::int32_t partition) {
  std::unique_ptr<PartitionQueue>& queue = queues_[{topic, partition}];
  if (queue == nullptr) {
    queue = std::make_unique<PartitionQueue>(topic, partition);
    if (transactions_ != nullptr) queue->keep_epoch();
    if (identity_.id != no_producer_id) queue->identify(identity_);
  }
  return *queue;
}

io::Future<io::Done> Producer::drained() {
  if (queued_ == 0) return io::Future<io::Done>::ready({});
  auto [promise, future] = cluster_->reactor().make_future<io::Done>();
  drained_ = std::move(promise);
  wake();
  return std::move(future);
}

void Producer::wake() {
  awake_ = true;
  if (sleeper_.pending()) sleeper_.complete({});
}

namespace {

// Wakes at a moment; a timer that fires in vain costs nothing but a look.
io::Task<void> ring(io::Reactor& reactor, Instant at, io::Promise<io::Done>& sleeper, bool& awake) {
  co_await reactor.sleep_until(at);
  awake = true;
  if (sleeper.pending()) sleeper.complete({});
}

}  // namespace

io::Task<void> Producer::run() {
  io::Reactor& reactor = cluster_->reactor();
  Instant armed = Instant::never();
  for (;;) {
    awake_ = false;
    next_wake_ = Instant::never();
    co_await serve_once();
    count_reports();
    if (awake_) continue;
    if (armed <= reactor.now()) armed = Instant::never();
    if (next_wake_ < armed) {
      armed = next_wake_;
      tasks_.spawn(ring(reactor, armed, sleeper_, awake_));
    }
    auto [promise, future] = reactor.make_future<io::Done>();
    sleeper_ = std::move(promise);
    co_await std::move(future);
  }
}

void Producer::count_reports() {
  std::size_t left = 0;
  for (const auto& [key, queue] : queues_) left += queue->record_count();
  queued_ = left;
  if (queued_ == 0 && drained_.pending()) drained_.complete({});
}

io::Task<void> Producer::serve_once() {
  if (transactions_ != nullptr) {
    const bool may_send = co_await join_transaction();
    if (!may_send) co_return;
  } else if (options_.idempotence == Idempotence::on) {
    co_await get_identity();
  }
  std::vector<std::string> unknown;
  std::set<NodeId> leaders;
  for (const auto& [key, queue] : queues_) {
    if (queue->empty()) continue;
    const auto leader = cluster_->leader(key.first, key.second);
    if (leader.has_value()) leaders.insert(leader->node);
    if ((!leader.has_value() || metadata_wanted_) && (unknown.empty() || unknown.back() != key.first)) {
      unknown.push_back(key.first);
    }
  }
  if (options_.idempotence == Idempotence::on && identity_.id == no_producer_id) co_return;
  if (!unknown.empty()) co_await refresh(std::move(unknown));
  for (const NodeId node : leaders) serve_leader(node);
}

io::Task<void> Producer::refresh(std::vector<std::string> topics) {
  const Instant now = cluster_->reactor().now();
  if (metadata_not_before_ > now) {
    next_wake_ = std::min(next_wake_, metadata_not_before_);
    co_return;
  }
  metadata_wanted_ = false;
  const ClientResult<void> refreshed = co_await cluster_->refresh(std::move(topics));
  failures_ = refreshed.has_value() ? 0 : failures_ + 1;
  metadata_not_before_ = cluster_->reactor().now() + backoff(failures_);
  wake();
}

io::Task<void> Producer::get_identity() {
  if (identity_.id != no_producer_id || metadata_not_before_ > cluster_->reactor().now()) {
    if (identity_.id == no_producer_id) next_wake_ = std::min(next_wake_, metadata_not_before_);
    co_return;
  }
  auto channel = co_await cluster_->any_channel();
  if (channel.has_value()) {
    messages::InitProducerIdRequest request;
    request.transactional_id = std::nullopt;
    request.transaction_timeout_ms = INT32_MAX;
    const link::CallOptions call_options;
    auto answer = co_await link::call<messages::InitProducerIdResponse>(*channel, std::move(request), call_options);
    if (answer.has_value() && answer->value.error_code == 0) {
      identity_ = {answer->value.producer_id, answer->value.producer_epoch};
      identify_queues();
      failures_ = 0;
      co_return;
    }
  }
  ++failures_;
  metadata_not_before_ = cluster_->reactor().now() + backoff(failures_);
  next_wake_ = std::min(next_wake_, metadata_not_before_);
}

void Producer::identify_queues() {
  for (const auto& [key, queue] : queues_) queue->identify(identity_);
}

// -- Transactions -----------------------------------------------------------------------------------------------------

io::Task<ClientResult<void>> Producer::take_over() {
  HW_CHECK(transactions_ != nullptr);
  ClientResult<void> taken = co_await transactions_->take_over();
  identity_ = transactions_->identity();
  identify_queues();
  co_return taken;
}

ClientResult<void> Producer::begin_transaction() {
  HW_CHECK(transactions_ != nullptr);
  return transactions_->begin();
}

io::Task<ClientResult<void>> Producer::send_offsets(std::string group, MemberIdentity who,
                                                    std::map<GroupPartition, OffsetToCommit> offsets) {
  HW_CHECK(transactions_ != nullptr);
  ClientResult<void> sent = co_await transactions_->add_offsets(std::move(group), std::move(who), std::move(offsets));
  co_return sent;
}

void Producer::give_up_transaction() {
  HW_CHECK(transactions_ != nullptr);
  transactions_->fail(api::ErrorCode::operation_not_attempted);
  wake();
}

// Also answers that nobody waits for any more: until then nobody knows which sequence is next.
io::Task<void> Producer::settled() {
  constexpr Duration pause = Duration::from_ms(5);
  co_await drained();
  while (std::ranges::any_of(queues_, [](const auto& each) { return !each.second->empty(); }))
    co_await cluster_->reactor().sleep_until(cluster_->reactor().now() + pause);
}

io::Task<ClientResult<void>> Producer::end_transaction(Transactions::End end) {
  HW_CHECK(transactions_ != nullptr);
  if (end == Transactions::End::abort) give_up_transaction();
  co_await settled();
  ClientResult<void> ended = co_await transactions_->end(end);
  const ProducerIdentity& now = transactions_->identity();
  const bool is_new = now.id != identity_.id || now.epoch != identity_.epoch;
  identity_ = now;
  if (is_new) identify_queues();
  co_return ended;
}

io::Task<bool> Producer::join_transaction() {
  if (transactions_->takes_records() && !transactions_->is_joined_by_writing()) {
    GroupPartitions added;
    for (const auto& [key, queue] : queues_)
      if (!queue->empty() && !transactions_->has({key.first, key.second})) added.insert({key.first, key.second});
    if (!added.empty()) {
      const ClientResult<void> joined = co_await transactions_->add(std::move(added));
      if (!joined.has_value()) wake();
    }
  }
  if (transactions_->takes_records()) co_return true;
  for (const auto& [key, queue] : queues_) queue->drop_waiting(transactions_->refusal());
  co_return false;
}

// -- Time -------------------------------------------------------------------------------------------------------------

Duration Producer::backoff(std::int32_t attempts) {
  // Doubles with each attempt, ±20 % so that clients do not come back in step (KIP-580).
  Duration wait = options_.backoff_min;
  for (std::int32_t i = 1; i < attempts && wait < options_.backoff_max; ++i) wait = wait * 2;
  wait = std::min(wait, options_.backoff_max);
  return {wait.nanoseconds * cluster_->reactor().random().between(80, 120) / 100};
}

// Beside run(), which may wait for a broker that does not answer.
io::Task<void> Producer::watch_time() {
  constexpr Duration shortest_pause = Duration::from_ms(1);
  io::Reactor& reactor = cluster_->reactor();
  for (;;) {
    const Instant now = reactor.now();
    Instant next = now + std::max(options_.delivery_timeout, shortest_pause);  // whatever comes now has that long
    const std::size_t before = queued_;
    for (const auto& [key, queue] : queues_) {
      const std::size_t unreported = queue->record_count();
      next = std::min(next, queue->expire(now, options_.delivery_timeout));
      const bool is_lost = queue->record_count() < unreported;
      if (is_lost && transactions_ != nullptr) transactions_->fail(api::ErrorCode::request_timed_out);
    }
    count_reports();
    if (queued_ < before) wake();
    next = std::max(next, now + shortest_pause);
    co_await reactor.sleep_until(next);
  }
}

}  // namespace highwater::client
