// The life cycle of a ShareDriver, and its exchanges with the share coordinator.
#include "broker/engine/share/share_driver.h"

#include <algorithm>
#include <utility>

#include "broker/engine/coordination/share_persister.h"
#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/engine/share/dead_letter_writer.h"

namespace highwater::engine {
namespace {

// What a consumer is told of the share coordinator's error. Kafka: SharePartition.fetchPersisterError.
ErrorCode consumer_error(ErrorCode error) {
  if (error == ErrorCode::fenced_leader_epoch || error == ErrorCode::fenced_state_epoch)
    return ErrorCode::not_leader_or_follower;
  if (error == ErrorCode::not_coordinator || error == ErrorCode::coordinator_load_in_progress)
    return ErrorCode::coordinator_not_available;
  const bool is_passed_on = error == ErrorCode::none || error == ErrorCode::coordinator_not_available ||
                            error == ErrorCode::group_id_not_found || error == ErrorCode::unknown_topic_or_partition;
  return is_passed_on ? error : ErrorCode::unknown_server_error;
}

// Whether the write archives records of a group whose dead-letter topic has no effect yet.
bool lacks_dead_letter_feature(const share_state::Write& write, const metadata::MetadataImage& image,
                               const std::string& group) {
  return std::ranges::count(write.batches, share_state::archived, &share_state::Batch::state) > 0 &&
         !share::has_dead_letter_topic(image, group) &&
         !share::text_of(image.configs(metadata::ResourceType::group, group), "errors.deadletterqueue.topic.name")
              .empty();
}

}  // namespace

ShareDriver::ShareDriver(const Deps& deps, share_state::Key key, Epoch leader_epoch)
    : deps_(deps), key_(std::move(key)), loaded_epoch_(leader_epoch), seen_epoch_(leader_epoch) {}

void ShareDriver::configure(const share::GroupSettings& settings) {
  settings_ = settings;
  if (state_) state_->configure(settings);
  update_dead_letter_setting();
}

void ShareDriver::join(const ShareCaller& caller) {
  configure(caller.settings);
  const auto [user, is_new] = users_.try_emplace(caller.member->id);
  if (is_new) user->second.holder = ++last_holder_;
  user->second.session = std::max(user->second.session, caller.member->session);
  if (!state_ && !is_loading_ && !load_error_) deps_.tasks.spawn(load(shared_from_this()));
  if (is_new && users_.size() == 1 && is_loaded() && state_->records_archiving() > 0)
    deps_.tasks.spawn(confirm_for_member(shared_from_this()));
}

void ShareDriver::leave(const share::Member& member) {
  const auto user = users_.find(member.id);
  if (user == users_.end() || user->second.session > member.session) return;
  update_dead_letter_setting();
  if (state_) state_->release_all(user->second.holder);
  users_.erase(user);
  after_change();
}

share::Holder ShareDriver::holder_of(const share::Member& member) const {
  const auto user = users_.find(member.id);
  return user == users_.end() ? 0 : user->second.holder;
}

io::Task<void> ShareDriver::load([[maybe_unused]] std::shared_ptr<ShareDriver> self) {
  is_loading_ = true;
  const Instant begun = deps_.reactor.now();
  // Never within the request that started it, even if the coordinator is on this core.
  co_await deps_.reactor.sleep_until(begun);
  const share_state::Read operation{loaded_epoch_};
  const share_state::Outcome stored = co_await deps_.persister.call(key_, operation);
  Result<Offset, ErrorCode> start = stored.start_offset;
  if (stored.error != ErrorCode::none) {
    deps_.logger.warn("Could not load the share partition {}: {} {}", share_state::coordinator_key(key_),
                      api::error_name(stored.error), stored.message);
    start = std::unexpected(consumer_error(stored.error));
  } else if (stored.start_offset < 0 && !is_retired_) {
    start = co_await reset_offset(stored.state_epoch);
  }
  is_loading_ = false;
  if (is_retired_) co_return;
  if (!start) co_return fail_load(start.error());
  state_epoch_ = stored.state_epoch;
  state_.emplace(*start, stored.batches, settings_);
  update_dead_letter_setting();
  deps_.counters.load_time.record(deps_.reactor.now() - begun);
  // A fetch with a minimum of zero bytes has waited for this alone.
  for (ShareWaiter* waiter : waiters_) waiter->wake();
  after_change();
}

io::Task<Result<Offset, ErrorCode>> ShareDriver::reset_offset(std::int32_t state_epoch) {
  const share::OffsetReset reset = settings_.reset;
  std::vector<OffsetQuery> queries{{.partition = key_.partition}};
  if (reset == share::OffsetReset::earliest) queries.front().timestamp = earliest_timestamp;
  if (reset == share::OffsetReset::by_duration) {
    const std::int64_t now = deps_.reactor.wall_now().ms;
    queries.push_back({.partition = key_.partition, .timestamp = now - std::min(settings_.reset_age_ms, now)});
  }
  const auto found = co_await deps_.partitions.find_offsets(std::move(queries), Isolation::read_uncommitted);
  // Without a record that young, the group starts at the end.
  const OffsetResult& result =
      found.back().error == ErrorCode::none && found.back().offset < 0 ? found.front() : found.back();
  // A share consumer retries the second, and throws on the first.
  if (result.error == ErrorCode::request_timed_out) co_return std::unexpected(ErrorCode::kafka_storage_error);
  if (result.error != ErrorCode::none) co_return std::unexpected(result.error);
  if (reset == share::OffsetReset::earliest) co_return result.offset;
  // Stored at once: the next leader would choose a later offset and skip the records in between.
  const share_state::Write operation{state_epoch, loaded_epoch_, result.offset, 0, {}};
  const share_state::Outcome written = co_await deps_.persister.call(key_, operation);
  if (written.error != ErrorCode::none) co_return std::unexpected(consumer_error(written.error));
  co_return result.offset;
}

// Java's consumer throws on COORDINATOR_NOT_AVAILABLE in a fetch, so that fetch just goes on waiting.
void ShareDriver::fail_load(ErrorCode error) {
  load_error_ = error == ErrorCode::coordinator_not_available ? ErrorCode::none : error;
  after_change();
}

io::Future<ShareError> ShareDriver::acknowledge(const ShareCaller& caller,
                                                const std::vector<share::AckBatch>& batches) {
  if (!state_)
    return io::Future<ShareError>::ready(
        {ErrorCode::invalid_record_state, "No record of this partition is currently acquired."});
  configure(caller.settings);
  const share::AckResult result = state_->acknowledge(holder_of(*caller.member), batches, deps_.reactor.now());
  auto [promise, future] = deps_.reactor.make_future<ShareError>();
  if (result.needs_write) {
    unwritten_.push_back(std::move(promise));
  } else {
    promise.complete({result.error, std::string(result.message)});
  }
  after_change();
  return std::move(future);
}

void ShareDriver::after_change() {
  if (state_ && state_->has_changes() && !is_writing_) deps_.tasks.spawn(write(shared_from_this()));
  if (is_retired_) return;
  const bool is_busy = is_loading_ || is_writing_ || (state_ && state_->records_archiving() > 0);
  if (users_.empty() && !is_busy) return retire();
  if (state_ && state_->has_due_dead_letters() && !is_archiving_)
    deps_.tasks.spawn(write_dead_letters(shared_from_this()));
  if (state_ && state_->next_expiry() < timer_) {
    timer_ = state_->next_expiry();
    deps_.deadlines.set(timer_, *this);
  }
  wake_waiters();
}

// Acknowledgements that arrive during a write share the next one.
io::Task<void> ShareDriver::write([[maybe_unused]] std::shared_ptr<ShareDriver> self) {
  is_writing_ = true;
  while (state_->has_changes()) {
    std::vector<io::Promise<ShareError>> waiting = std::exchange(unwritten_, {});
    share_state::Write operation = state_->begin_write();
    operation.state_epoch = state_epoch_;
    operation.leader_epoch = loaded_epoch_;
    if (lacks_dead_letter_feature(operation, *deps_.image, key_.group))
      deps_.dead_letters.warn(DeadLetterWriter::Warning::feature_missing, key_,
                              "Records that are rejected or exceed the delivery limit get no dead letters until the "
                              "feature share.version is raised to 2.");
    share_state::Outcome outcome = co_await deps_.persister.call(key_, std::move(operation));
    ShareError error{consumer_error(outcome.error), std::move(outcome.message)};
    // A successor may have read the state before this write, and would deliver the records again.
    if (is_retired_ && deps_.owner.has_driver(key_)) error = {ErrorCode::not_leader_or_follower};
    for (io::Promise<ShareError>& promise : waiting) promise.complete(error);
    if (error.code == ErrorCode::none) {
      state_->write_succeeded();
    } else {
      deps_.logger.warn("Could not store the state of the share partition {}: {} {}",
                        share_state::coordinator_key(key_), api::error_name(error.code), error.message);
      state_->write_failed(deps_.reactor.now());
      // The state was reset or deleted, or has another leader.
      if (error.code != ErrorCode::coordinator_not_available) retire();
    }
    if (state_->has_changes()) after_change();
  }
  is_writing_ = false;
  after_change();
}

void ShareDriver::on_deadline() {
  const auto self = shared_from_this();
  timer_ = Instant::never();
  if (!check_leadership()) return;
  update_dead_letter_setting();
  expired_locks_ += static_cast<std::uint64_t>(state_->expire(deps_.reactor.now()));
  after_change();
}

void ShareDriver::retire() {
  if (std::exchange(is_retired_, true)) return;
  withdraw();
  if (state_ && state_->has_due_dead_letters() && deps_.image->find_topic(key_.partition.topic_id) == nullptr)
    deps_.logger.warn("The topic of the share partition {} was deleted, so {} pending dead letters are discarded.",
                      share_state::coordinator_key(key_), state_->records_archiving());
  for (ShareWaiter* waiter : waiters_) waiter->wake();
  deps_.owner.remove(*this);
}

SharePartitionSample ShareDriver::sample() const {
  if (!state_) return {};
  return {state_->records_in_flight(), state_->range_count(), expired_locks_, state_->records_archiving(), obstacle_};
}

}  // namespace highwater::engine
