#include "broker/engine/quorum/controller/event_queue.h"

#include <algorithm>
#include <utility>

#include "common/io/on_worker.h"
#include "common/machines/configs/values.h"

namespace highwater::engine {

namespace {

// The queue needs its own limit: a request stays here even if its connection closes.
constexpr std::size_t queued_bytes_max = std::size_t{256} << 20;

const controller::Refusal not_controller{api::ErrorCode::not_controller, std::nullopt};
const controller::Refusal timed_out{api::ErrorCode::request_timed_out, std::nullopt};
const controller::Refusal too_large{api::ErrorCode::record_list_too_large, std::nullopt};

std::vector<NodeId> retired_controllers(const metadata::MetadataImage& image, const QuorumLeader& leader) {
  std::vector<NodeId> retired;
  for (const auto& [id, controller] : image.controllers()) {
    const auto votes = [&](const raft::Voter& voter) { return voter.key.id == id; };
    if (std::ranges::none_of(leader.raft.voters(), votes) && leader.replicas.is_silent(id, leader.now))
      retired.push_back(id);
  }
  return retired;
}

void reject_now(ControllerEvent& event, const controller::Refusal& why) {
  event.reject(why);
  event.respond();
}

}  // namespace

// A long event with everything that it needs on the worker.
struct ControllerEventQueue::BackgroundOperation {
  PendingState state;
  std::unique_ptr<ControllerEvent> event;
  EventContext context;
  BatchPlace place;
  const controller::Refusal* refusal = nullptr;  // if set, only the error response is built
  std::optional<PreparedWrite> prepared;         // empty if the event was rejected

  void run() {
    if (refusal != nullptr) return event->reject(*refusal);
    prepared = prepare_write(state, place, event->decide(*state.controller, context));
    if (!prepared.has_value()) event->reject(too_large);
  }
};

ControllerEventQueue::ControllerEventQueue(Deps deps, controller::ControllerSettings settings)
    : reactor_(deps.reactor),
      driver_(deps.driver),
      leader_(deps.leader),
      replayer_(deps.replayer),
      log_(std::move(deps.log)),
      precise_clock_(deps.precise_clock),
      settings_(std::move(settings)),
      task_(reactor_.ready()) {
  reset();
}

void ControllerEventQueue::submit(std::unique_ptr<ControllerEvent> event) {
  if (!busy_ && !event->is_long(*machine_)) {
    queue_time_.record({});
    return run_inline(std::move(event));
  }
  if (!queue_.empty() && queued_bytes_ + event->bytes() > queued_bytes_max) return reject_now(*event, timed_out);
  queued_bytes_ += event->bytes();
  queue_.push_back({std::move(event), precise_now()});
  if (!busy_) task_.spawn(run_queued());
}

std::size_t ControllerEventQueue::batch_bytes_max() const {
  const configs::ConfigReader config(configs::Scope::broker, settings_.broker_configs);
  const std::int64_t bytes = std::max<std::int64_t>(config.integer("internal.metadata.max.batch.size.in.bytes"), 0);
  return std::min(static_cast<std::size_t>(bytes), metadata_batch_bytes_max);
}

void ControllerEventQueue::propose(const Proposal& proposal) {
  HW_CHECK(!busy_);
  if (!leader_.can_append()) return;
  auto prepared = prepare_write(pending_state(), leader_.next_place(), proposal);
  if (prepared.has_value()) write(std::move(*prepared), nullptr);
}

io::Future<io::Done> ControllerEventQueue::wait_idle() {
  if (!busy_) return io::Future<io::Done>::ready({});
  auto [promise, future] = reactor_.make_future<io::Done>();
  idle_waiters_.push_back(std::move(promise));
  return std::move(future);
}

void ControllerEventQueue::reset() {
  machine_ = std::make_shared<controller::Controller>(settings_);
  rolled_back_ = false;
}

void ControllerEventQueue::roll_back() {
  if (busy_) {
    rolled_back_ = true;
  } else {
    rebuild_state();
  }
}

void ControllerEventQueue::rebuild_state() {
  metadata::ImageHandle image = leader_.latest_image();
  replayer_.reset(image);
  machine_->activate(std::move(image), reactor_.now());
}

EventContext ControllerEventQueue::make_context(const ControllerEvent& event) {
  const QuorumLeader leader = leader_.describe();
  std::vector<NodeId> voters;
  for (const raft::Voter& voter : leader.raft.voters()) voters.push_back(voter.key.id);
  return {{leader.now, leader.log_end},
          Random(reactor_.random().next()),
          leader,
          leader.raft.can_raise_kraft_version(raft::kraft_version_highest),
          reactor_.wall_now(),
          reactor_.expiry_now(),
          event.needs_retired_controllers() ? retired_controllers(machine_->image(), leader) : std::vector<NodeId>{},
          std::move(voters)};
}

const controller::Refusal* ControllerEventQueue::check_runnable(const ControllerEvent& event) const {
  if (!leader_.can_append()) return &not_controller;
  return reactor_.now() >= event.deadline() ? &timed_out : nullptr;
}

void ControllerEventQueue::run_inline(std::unique_ptr<ControllerEvent> event) {
  if (const controller::Refusal* refusal = check_runnable(*event)) return reject_now(*event, *refusal);
  const Instant started = precise_now();
  EventContext context = make_context(*event);
  const Proposal proposal = event->decide(*machine_, context);
  auto prepared = prepare_write(pending_state(), leader_.next_place(), proposal);
  processing_time_.record(precise_now() - started);
  if (!prepared.has_value()) return reject_now(*event, too_large);
  write(std::move(*prepared), std::move(event));
}

io::Task<void> ControllerEventQueue::run_queued() {
  busy_ = true;
  while (!queue_.empty()) {
    std::unique_ptr<ControllerEvent> event = std::move(queue_.front().event);
    const Instant started = precise_now();
    queue_time_.record(started - queue_.front().since);
    queue_.pop_front();
    queued_bytes_ -= event->bytes();
    if (!leader_.is_active() || !event->is_long(*machine_)) {
      run_inline(std::move(event));
      continue;
    }
    const controller::Refusal* refusal = check_runnable(*event);
    EventContext context = make_context(*event);
    auto operation = std::make_shared<BackgroundOperation>(BackgroundOperation{
        pending_state(), std::move(event), std::move(context), leader_.next_place(), refusal, std::nullopt});
    co_await io::on_worker(reactor_, operation, &BackgroundOperation::run);
    processing_time_.record(precise_now() - started);
    finish(*operation);
  }
  busy_ = false;
  for (auto& waiter : std::exchange(idle_waiters_, {})) waiter.complete({});
}

void ControllerEventQueue::finish(BackgroundOperation& operation) {
  // While the worker ran, this node may have lost the leadership, or the records that the decision is based on.
  const bool was_reset = operation.state.controller != machine_;
  const bool is_stale = was_reset || std::exchange(rolled_back_, false) || !leader_.can_append();
  if (is_stale && leader_.is_active() && !was_reset) rebuild_state();
  if (!operation.prepared.has_value()) {
    operation.event->respond();
  } else if (is_stale) {
    reject_now(*operation.event, not_controller);
  } else {
    write(std::move(*operation.prepared), std::move(operation.event));
  }
}

// `event` may be null. It waits for the last batch.
void ControllerEventQueue::write(PreparedWrite prepared, std::unique_ptr<ControllerEvent> event) {
  std::vector<PreparedBatch>& batches = prepared.batches;
  if (!prepared.quorum_change.empty()) {
    for (PreparedBatch& batch : batches) append(std::move(batch), nullptr);
    write_quorum_change(std::move(prepared.quorum_change), std::move(event));
  } else if (!batches.empty()) {
    for (std::size_t i = 0; i + 1 < batches.size(); ++i) append(std::move(batches[i]), nullptr);
    append(std::move(batches.back()), std::move(event));
  } else {
    // Even a read-only response reflects the pending state, so it waits until that is committed.
    if (event != nullptr) leader_.when_committed(std::move(event));
    return;
  }
  leader_.start_flush();
}

// Not part of prepare_write(), because a worker must not touch the Raft state machine.
void ControllerEventQueue::write_quorum_change(QuorumChange change, std::unique_ptr<ControllerEvent> event) {
  const BatchPlace place = leader_.next_place();
  if (change.kraft_version.has_value()) {
    const std::int16_t level = *change.kraft_version;
    BatchBytes bytes = encode_version_raise(place, driver_.raft().raise_kraft_version(level));
    replayer_.loader().on_kraft_version(level);
    append(prepare_control_batch(pending_state(), std::move(bytes)), std::move(event));
    log_.info("kraft.version is upgraded to {}: the voter set is stored in the log from offset {} on", level,
              leader_.next_place().base_offset - 1);
  } else if (change.voters.has_value()) {
    log_.info("The voters are {} from offset {} on", raft::keys_text(*change.voters), place.base_offset);
    BatchBytes bytes = encode_voters(place, *change.voters);
    driver_.raft().change_voters(std::move(*change.voters), reactor_.now());
    append(prepare_control_batch(pending_state(), std::move(bytes)), std::move(event));
    driver_.advance();
  }
}

void ControllerEventQueue::append(PreparedBatch batch, std::unique_ptr<ControllerEvent> event) {
  leader_.append(batch.bytes, std::move(batch.publication), std::move(event));
}

}  // namespace highwater::engine
