#include "client/producer/sender.h"

#include <algorithm>

#include "common/foundation/base/backoff.h"
#include "common/link/call.h"
#include "common/protocol/messages/init_producer_id_request.h"
#include "common/protocol/messages/init_producer_id_response.h"

namespace highwater::client {
namespace {

using api::ApiKey;
using api::ErrorCode;

constexpr std::size_t partitions_per_request = 100;
// In later versions the broker adds the partition to the transaction (transaction.version 2).
constexpr std::int16_t produce_without_joining = 11;

io::Task<ClientResult<ProducerIdentity>> request_producer_id(Cluster& cluster) {
  const auto channel = co_await cluster.any_channel();
  if (!channel.has_value()) co_return std::unexpected(channel.error());
  messages::InitProducerIdRequest request;
  request.transactional_id = std::nullopt;
  request.transaction_timeout_ms = INT32_MAX;
  const link::CallOptions options;
  const auto response = co_await link::call<messages::InitProducerIdResponse>(*channel, std::move(request), options);
  if (!response.has_value()) co_return std::unexpected(ClientError::of(response.error()));
  const ErrorCode code = api::error_from_wire(response->value.error_code);
  if (code != ErrorCode::none) co_return std::unexpected(ClientError::of(code));
  co_return ProducerIdentity{response->value.producer_id, response->value.producer_epoch};
}

}  // namespace

Sender::Sender(Cluster& cluster, const ProducerOptions& options, RecordAccumulator& accumulator,
               Transactions* transactions)
    : cluster_(&cluster),
      options_(&options),
      accumulator_(&accumulator),
      transactions_(transactions),
      tasks_(cluster.reactor().ready()) {
  tasks_.spawn(run());
}

Sender::~Sender() {
  accumulator_->close();
  accumulator_->begin_flush();
  drain_accumulator();
  for (auto& [key, queue] : queues_) queue.abandon();
}

// -- The loop

void Sender::wake() {
  woken_ = true;
  if (sleeper_.pending()) sleeper_.complete({});
}

io::Task<void> Sender::wake_at(Instant moment) {
  timers_.insert(moment);
  co_await cluster_->reactor().sleep_until(moment);
  timers_.erase(moment);
  wake();
}

io::Task<void> Sender::run() {
  for (;;) {
    woken_ = false;
    next_wake_ = Instant::never();
    const bool refuses = transactions_ != nullptr && !transactions_->takes_records();
    if (refuses || !drain_waiters_.empty() || !idle_waiters_.empty()) accumulator_->begin_flush();
    drain_accumulator();
    serve_queues();
    // Sending may have unblocked open batches.
    if (drain_accumulator()) serve_queues();
    for (auto& [node, broker] : brokers_) broker.dialled.reset();
    notify_waiters();
    auto [promise, future] = cluster_->reactor().make_future<io::Done>();
    sleeper_ = std::move(promise);
    // Through a timer, so that the sockets are served in between.
    if (woken_) next_wake_ = now();
    if (next_wake_ < (timers_.empty() ? Instant::never() : *timers_.begin())) tasks_.spawn(wake_at(next_wake_));
    co_await std::move(future);
  }
}

io::Future<io::Done> Sender::add_waiter(Waiters& waiters) {
  auto [promise, future] = cluster_->reactor().make_future<io::Done>();
  waiters.push_back(std::move(promise));
  wake();
  return std::move(future);
}

io::Future<io::Done> Sender::drained() { return add_waiter(drain_waiters_); }
io::Future<io::Done> Sender::idle() { return add_waiter(idle_waiters_); }

void Sender::notify_waiters() {
  if ((drain_waiters_.empty() && idle_waiters_.empty()) || accumulator_->incomplete_records() > 0) return;
  for (auto& waiter : std::exchange(drain_waiters_, {})) waiter.complete({});
  if (adding_partitions_ || std::ranges::any_of(brokers_, [](const auto& each) { return each.second.in_flight > 0; }))
    return;
  for (auto& waiter : std::exchange(idle_waiters_, {})) waiter.complete({});
}

bool Sender::drain_accumulator() {
  auto [batches, next] = accumulator_->drain(now(), [this](const ProducerBatch& batch) {
    const auto found = queues_.find({batch.topic, batch.partition});
    return found != queues_.end() && found->second.has_unsent();
  });
  next_wake_ = std::min(next_wake_, next);
  for (BatchPtr& batch : batches) {
    const auto [entry, is_new] = queues_.try_emplace({batch->topic, batch->partition}, *accumulator_,
                                                     std::string(batch->topic), batch->partition);
    if (is_new) entry->second.identify(identity_);
    entry->second.add(std::move(batch));
  }
  return !batches.empty();
}

void Sender::serve_queues() {
  for (auto& [key, queue] : queues_)
    if (queue.expire(now(), options_->delivery_timeout, next_wake_) && transactions_ != nullptr)
      transactions_->fail(ErrorCode::request_timed_out);
  Work work;
  for (auto& [key, queue] : queues_)
    if (queue.has_unsent()) plan(queue, work);
  for (auto& [node, queues] : work.by_leader) serve_broker(node, queues);

  if (work.needs_producer_id && try_start(identifying_)) tasks_.spawn(init_producer_id());
  if (!work.not_in_transaction.empty() && !adding_partitions_)
    tasks_.spawn(add_to_transaction(std::move(work.not_in_transaction)));
  if (metadata_due_ > now()) {
    next_wake_ = std::min(next_wake_, metadata_due_);
    if (!work.stale_topics.empty() && try_start(refreshing_))
      tasks_.spawn(refresh_metadata({work.stale_topics.begin(), work.stale_topics.end()}));
  } else if (try_start(refreshing_)) {
    metadata_due_ = now() + cluster_->options().metadata_age_max;
    for (const std::string& topic : accumulator_->expire_topics(options_->topic_idle_max))
      cluster_->forget_topic(topic);
    tasks_.spawn(refresh_metadata(accumulator_->topics()));
  }
}

void Sender::plan(PartitionQueue& queue, Work& work) {
  if (transactions_ == nullptr) {
    queue.bump_epoch_if_due();
    if (queue.empty()) return;
  } else if (!transactions_->takes_records()) {
    return queue.fail_unsent(transactions_->refusal());
  }
  const auto leader = cluster_->leader(queue.topic(), queue.index());
  if (!leader.has_value() || metadata_wanted_) work.stale_topics.insert(queue.topic());
  if (transactions_ != nullptr && !transactions_->has({queue.topic(), queue.index()})) {
    work.not_in_transaction.insert({queue.topic(), queue.index()});
  } else if (options_->idempotence == Idempotence::on && queue.identity().id == no_producer_id) {
    work.needs_producer_id = true;
  } else if (leader.has_value()) {
    work.by_leader[leader->node].push_back(&queue);
  }
}

// -- Produce requests

bool Sender::is_lent_out(const Broker& broker) {
  const std::shared_ptr<link::Channel> channel = broker.last_used.lock();
  return channel != nullptr && channel->usable();
}

void Sender::serve_broker(NodeId node, std::vector<PartitionQueue*>& queues) {
  Broker& broker = brokers_[node];
  const std::shared_ptr<link::Channel> channel = cluster_->open_channel(node);
  if (channel == nullptr) {
    if (is_lent_out(broker) && broker.connecting.failures == 0) broker.connecting.not_before = now();
    if (try_start(broker.connecting)) tasks_.spawn(connect(node));
    return;
  }
  broker.last_used = channel;
  if (channel->throttled_until() > now()) {
    next_wake_ = std::min(next_wake_, channel->throttled_until());
    return;
  }
  while (broker.in_flight < options_->limits.in_flight_max && channel->usable()) {
    // The responses to other users of the connection do not wake this loop.
    if (channel->full()) {
      next_wake_ = std::min(next_wake_, after_backoff(0));
      return;
    }
    std::vector<ProduceEntry> entries = collect(queues);
    if (entries.empty()) return;
    tasks_.spawn(produce(broker, channel, std::move(entries)));
  }
}

// Oldest first, so that no partition starves when a request cannot hold them all.
std::vector<ProduceEntry> Sender::collect(std::vector<PartitionQueue*>& queues) {
  std::erase_if(queues, [](const PartitionQueue* queue) { return !queue->has_unsent(); });
  std::ranges::sort(queues, {}, [](const PartitionQueue* queue) { return queue->oldest().created; });
  std::vector<ProduceEntry> entries;
  std::size_t bytes = 0;
  for (PartitionQueue* const queue : queues) {
    BatchPtr batch = queue->sendable(options_->limits.in_flight_max, now(), next_wake_);
    if (batch == nullptr) continue;
    bytes += batch->records.size();
    if (entries.size() == partitions_per_request || (!entries.empty() && bytes > options_->request_bytes_max)) break;
    queue->mark_in_flight(*batch);
    entries.push_back({queue, std::move(batch), cluster_->topic(queue->topic())->id});
  }
  return entries;
}

io::Task<void> Sender::produce(Broker& broker, std::shared_ptr<link::Channel> channel,
                               std::vector<ProduceEntry> entries) {
  ProduceParameters parameters{.acks = options_->acks,
                               .timeout_ms = options_->request_timeout_ms,
                               .batch = {.codec = options_->codec, .levels = options_->levels, .shelf = &shelf_}};
  if (transactions_ != nullptr) {
    parameters.transactional_id = transactions_->id();
    if (!transactions_->is_joined_by_writing()) parameters.highest_version = produce_without_joining;
    transactions_->note_written();
  }
  ++broker.in_flight;
  co_await send_produce_request(std::move(channel), parameters, entries);
  --broker.in_flight;
  for (const ProduceEntry& entry : entries) {
    if (entry.result.has_value()) {
      entry.batch->last_code = ErrorCode::none;
      entry.queue->delivered(entry.batch, options_->acks == 0 ? Certainty::unknown : Certainty::written, *entry.result);
    } else {
      handle_error(*entry.queue, entry.batch, entry.result.error());
    }
  }
  wake();
}

void Sender::handle_error(PartitionQueue& queue, const BatchPtr& batch, const ClientError& error) {
  batch->last_code = error.code;
  if (certainty_of_write(error) == Certainty::unknown) batch->in_doubt = true;
  const ErrorAction action = classify(ApiKey::produce, error);
  if (action == ErrorAction::none) return queue.delivered(batch, Certainty::written, no_offset);
  if (action == ErrorAction::split_batch && batch->count() > 1) return queue.split(batch);
  if (action == ErrorAction::split_batch && options_->compresses_refused &&
      batch->recompress({.codec = records::Codec::zstd, .levels = options_->levels, .shelf = &shelf_}))
    return queue.retry(batch, now());
  // Not this batch's failure: an earlier one is undecided or has left a gap.
  if (action == ErrorAction::reset_sequence && (&queue.oldest() != batch.get() || queue.awaits_epoch_bump()))
    return queue.retry(batch, now());
  if (action == ErrorAction::refresh_metadata) metadata_wanted_ = true;
  const bool bumps_epoch = action == ErrorAction::reset_sequence && transactions_ == nullptr;
  if ((is_retriable(action) || bumps_epoch) && batch->failures < options_->retries) {
    if (bumps_epoch) queue.request_epoch_bump();
    return queue.retry(batch, after_backoff(++batch->failures));
  }
  // Now, so that the next batch does not go to the same wrong broker.
  if (action == ErrorAction::refresh_metadata) metadata_due_ = now();
  batch->last_code = code_of(error);
  if (transactions_ != nullptr) transactions_->note_error(ApiKey::produce, error);
  queue.failed(batch, error.detail);
}

void Sender::fail_unsent(PartitionQueue& queue, const ClientError& error) {
  if (!queue.has_unsent()) return;
  if (transactions_ != nullptr) transactions_->fail(code_of(error));
  queue.fail_unsent(code_of(error));
}

// -- Tasks beside the loop

Instant Sender::after_backoff(std::int32_t failures) {
  const Duration delay =
      exponential_backoff(options_->backoff_min, options_->backoff_max, failures, cluster_->reactor().random());
  return now() + std::max(delay, Duration::from_ms(1));
}

bool Sender::try_start(Retried& task) {
  if (task.running) return false;
  task.running = task.not_before <= now();
  if (!task.running) next_wake_ = std::min(next_wake_, task.not_before);
  return task.running;
}

void Sender::finish(Retried& task, std::int32_t failures) {
  task = {.running = false, .failures = failures, .not_before = after_backoff(failures)};
  wake();
}

io::Task<void> Sender::connect(NodeId node) {
  Retried& connecting = brokers_[node].connecting;
  // A closed connection may mean a new leader, and with acks=0 it is the only sign of one.
  if (connecting.not_before != Instant{} && !is_lent_out(brokers_[node])) metadata_wanted_ = woken_ = true;
  const auto channel = co_await cluster_->channel(node);
  finish(connecting, channel.has_value() ? 0 : connecting.failures + 1);
  if (channel.has_value()) {
    brokers_[node].dialled = *channel;
    co_return;
  }
  metadata_wanted_ = true;
  if (is_retriable(classify(ApiKey::produce, channel.error()))) co_return;
  for (auto& [key, queue] : queues_) {
    const auto leader = cluster_->leader(queue.topic(), queue.index());
    if (leader.has_value() && leader->node == node) fail_unsent(queue, channel.error());
  }
}

ErrorCode Sender::publish_partitions(const std::string& topic) {
  const TopicFacts* const facts = cluster_->topic(topic);
  if (facts != nullptr && facts->error != ErrorCode::none) return facts->error;
  if (facts == nullptr || facts->partitions.empty()) return ErrorCode::leader_not_available;
  std::vector<std::int32_t> available;
  for (std::size_t i = 0; i < facts->partitions.size(); ++i)
    if (facts->partitions[i].node != no_node) available.push_back(static_cast<std::int32_t>(i));
  // An avoided partition causes no error that would reveal its return.
  if (available.size() < facts->partitions.size())
    metadata_due_ = std::min(metadata_due_, now() + options_->backoff_max);
  metadata_due_ = std::min(metadata_due_, now() + cluster_->options().metadata_age_max);
  if (!options_->preferred_rack.empty()) {
    std::vector<std::int32_t> near = available;
    std::erase_if(near, [&](std::int32_t index) {
      const auto rack = cluster_->racks().find(facts->partitions[static_cast<std::size_t>(index)].node);
      return rack == cluster_->racks().end() || rack->second != options_->preferred_rack;
    });
    if (!near.empty()) available = std::move(near);
  }
  accumulator_->set_partitions(topic, static_cast<std::int32_t>(facts->partitions.size()), std::move(available));
  wake();
  return ErrorCode::none;
}

io::Task<void> Sender::refresh_metadata(std::vector<std::string> topics) {
  metadata_wanted_ = false;
  // Only a record that waits may bring a deleted topic back; the periodic refresh of an idle producer must not.
  std::set<std::string> awaited;
  for (const auto& [key, queue] : queues_)
    if (queue.has_unsent()) awaited.emplace(key.first);
  const auto is_idle = [&awaited](const std::string& topic) { return !awaited.contains(topic); };
  ClientResult<void> refreshed;
  if (std::ranges::none_of(topics, is_idle)) {
    refreshed = co_await cluster_->refresh(topics);
  } else {
    refreshed = co_await cluster_->refresh_existing(topics);
    std::vector<std::string> missing;
    for (const std::string& topic : awaited)
      if (const TopicFacts* facts = cluster_->topic(topic);
          facts != nullptr && facts->error == ErrorCode::unknown_topic_or_partition)
        missing.push_back(topic);
    if (refreshed && !missing.empty()) refreshed = co_await cluster_->refresh(missing);
  }
  finish(refreshing_, refreshed.has_value() ? 0 : refreshing_.failures + 1);
  if (!refreshed.has_value()) metadata_wanted_ = true;
  for (const std::string& topic : topics) {
    const ClientError error = refreshed.has_value() ? ClientError::of(publish_partitions(topic)) : refreshed.error();
    if (classify(ApiKey::metadata, error) != ErrorAction::fail) continue;
    for (auto each = queues_.lower_bound({topic, 0}); each != queues_.end() && each->first.first == topic; ++each)
      fail_unsent(each->second, error);
  }
}

io::Task<void> Sender::init_producer_id() {
  const ClientResult<ProducerIdentity> identity = co_await request_producer_id(*cluster_);
  const bool retries = !identity.has_value() && is_retriable(classify(ApiKey::init_producer_id, identity.error()));
  finish(identifying_, retries ? identifying_.failures + 1 : 0);
  if (retries) co_return;
  if (identity.has_value()) identity_ = *identity;
  for (auto& [key, queue] : queues_) {
    if (queue.identity().id != no_producer_id) continue;
    if (identity.has_value()) {
      queue.identify(identity_);
    } else {
      fail_unsent(queue, identity.error());
    }
  }
}

io::Task<void> Sender::add_to_transaction(GroupPartitions partitions) {
  adding_partitions_ = true;
  const ClientResult<void> added = co_await transactions_->add(std::move(partitions));
  adding_partitions_ = false;
  if (!added.has_value())
    for (auto& [key, queue] : queues_) fail_unsent(queue, added.error());
  wake();
}

void Sender::set_identity(ProducerIdentity identity) {
  if (std::exchange(identity_, identity) == identity) return;
  for (auto& [key, queue] : queues_) queue.identify(identity_);
}

}  // namespace highwater::client
