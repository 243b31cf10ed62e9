#include "broker/engine/coordination/coordinator.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/engine/coordination/state_loader.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

using api::ErrorCode;

ErrorCode told_to_clients(ErrorCode of_log) {
  constexpr std::array later = {ErrorCode::not_enough_replicas, ErrorCode::not_enough_replicas_after_append,
                                ErrorCode::request_timed_out, ErrorCode::unknown_topic_or_partition};
  constexpr std::array elsewhere = {ErrorCode::not_leader_or_follower, ErrorCode::kafka_storage_error};
  constexpr std::array never = {ErrorCode::message_too_large, ErrorCode::record_list_too_large,
                                ErrorCode::invalid_fetch_size};
  const auto is_in = [of_log](const auto& errors) { return std::ranges::find(errors, of_log) != errors.end(); };
  if (is_in(later)) return ErrorCode::coordinator_not_available;
  if (is_in(elsewhere)) return ErrorCode::not_coordinator;
  return is_in(never) ? ErrorCode::unknown_server_error : of_log;
}

Coordinator::Coordinator(Deps deps, Partition& partition, std::string what)
    : deps_(std::move(deps)),
      reactor_(deps_.cores.reactor(deps_.self)),
      partition_(partition),
      what_(std::move(what)),
      tasks_(reactor_.ready()) {}

coordination::Now Coordinator::now() const {
  const WallTime wall = reactor_.wall_now();
  return {reactor_.now(), wall, wall.ms - reactor_.expiry_now().ms};
}

ErrorCode Coordinator::why_not() const {
  switch (state_) {
    case State::loading:
      return ErrorCode::coordinator_load_in_progress;
    case State::active:
      return ErrorCode::none;
    case State::failed:
      return ErrorCode::not_coordinator;
  }
  return ErrorCode::not_coordinator;
}

void Coordinator::on_image() {
  if (state_ != State::active) return;
  machine_->on_image(deps_.image, now());
  after_step();
}

// -- one step of the machine ------------------------------------------------------------------------------------------

// The machine's records go to the log. Its answers wait there until the records are committed.
void Coordinator::after_step() {
  std::vector<coordination::StateRecord> records = machine_->take_records();
  std::vector<Release> releases;
  take_answers(releases);
  if (!records.empty() || !releases.empty()) log_->add(std::move(records), std::move(releases));
  do_errands();
  set_timer();
}

void Coordinator::answer_when_committed(Release release) {
  std::vector<Release> releases;
  releases.push_back(std::move(release));
  log_->add({}, std::move(releases));
}

void Coordinator::set_timer() {
  const Instant next = machine_->next_deadline();
  if (next == Instant::never() || (!wakes_.empty() && *wakes_.begin() <= next)) return;
  wakes_.insert(next);
  tasks_.spawn(wake(next));
}

io::Task<void> Coordinator::wake(Instant at) {
  co_await reactor_.sleep_until(at);
  wakes_.erase(at);
  if (state_ != State::active) co_return;
  if (machine_->next_deadline() > reactor_.now()) {
    set_timer();
  } else {
    machine_->tick(now());
    after_step();
  }
}

// -- loading ----------------------------------------------------------------------------------------------------------

void Coordinator::begin_load() {
  state_ = State::loading;
  tasks_.spawn(load(++life_));
}

io::Task<void> Coordinator::load(std::uint64_t life) {
  constexpr Duration pause = Duration::from_ms(100);
  // on_leading() is called while the partition is changing: loading begins after that call has returned.
  co_await reactor_.sleep_until(reactor_.now());
  const Instant begun = reactor_.now();
  const std::string name = partition_directory_name(partition_.identity().topic, partition_.identity().id.index);
  deps_.logger.info("Started loading metadata from {} with epoch {}", name, partition_.leader_epoch());
  for (bool has_lacked_memory = false;;) {
    LoadRange range{partition_.identity().id, partition_.store().start(), partition_.store().end(),
                    load_buffer_bytes()};
    machine_ = make_machine();
    const auto loaded = co_await load_state(deps_.cores, deps_.self, deps_.host, range, *machine_);
    if (life != life_) co_return;
    if (loaded.has_value()) {
      deps_.logger.info(
          "Finished loading of metadata from {} with epoch {} in {}ms where {} records of {} bytes were read", name,
          partition_.leader_epoch(), (reactor_.now() - begun).ms(), loaded->records, loaded->bytes);
      break;
    }
    if (loaded.error() == ErrorCode::corrupt_message) {
      deps_.logger.error("Failed to load metadata from {}: a batch cannot be read; its {} are not served", name, what_);
      state_ = State::failed;
      // A good copy may still appear, for example when another replica returns.
      if (partition_.integrity.damaged.empty()) co_return;
      while (!partition_.integrity.damaged.empty()) co_await reactor_.sleep_until(reactor_.now() + pause);
      if (life != life_) co_return;
      state_ = State::loading;
    }
    if (loaded.error() == ErrorCode::coordinator_load_in_progress) {
      machine_.reset();  // its memory lets the other partitions finish
      if (!std::exchange(has_lacked_memory, true))
        deps_.logger.warn("The {} of {} are not served until this node has memory for them; raise its limit", what_,
                          name);
      const Duration delay = Duration::from_ms(1000 + static_cast<std::int64_t>(reactor_.random().below(9000)));
      co_await reactor_.sleep_until(reactor_.now() + delay);
      if (life != life_) co_return;
    }
    // Other failures may pass: the start of the log may have moved, or there is no room for a moment.
    co_await reactor_.sleep_until(reactor_.now() + pause);
  }
  open_log();
  state_ = State::active;
  machine_->on_loaded(deps_.image, now());
  after_step();
}

void Coordinator::open_log() {
  log_.emplace(StateLog::Deps{reactor_, deps_.host, deps_.deadlines, *this}, partition_, log_options());
  on_log_open(*log_);
}

// The machine's state is ahead of the log and has no undo: it is thrown away and loaded anew.
void Coordinator::on_append_failed(ErrorCode error) {
  deps_.logger.warn("Writing the state of {} to {}-{} failed ({}): it is loaded again from the log", what_,
                    partition_.identity().topic, partition_.identity().id.index, api::error_name(error));
  refuse_all(ErrorCode::not_coordinator);
  log_.reset();
  if (HW_PLANTED("state_kept_after_failed_append")) return open_log();
  machine_.reset();
  begin_load();
}

}  // namespace highwater::engine
