#include "broker/engine/replication/replica_manager/mirror_truncator.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/protocol/api/mirror_truncation.h"
#include "common/protocol/records/batch_view.h"

namespace highwater::engine {

namespace {

constexpr Duration truncation_poll_interval = Duration::from_ms(10);

bool is_cut_on_followers(const Partition& partition) {
  const replica::Leader& leader = *partition.leader();
  const Offset end = partition.store().end();
  return leader.enough_in_sync() && std::ranges::all_of(leader.followers(), [&](const replica::Follower& follower) {
           return !leader.in_sync().may_have(follower.id()) || (follower.last_fetch() && follower.end() == end);
         });
}

}  // namespace

bool MirrorTruncator::is_asked_by(const AppendOptions& options) {
  return options.mirror != nullptr && api::is_truncating_mirror(*options.mirror);
}

void MirrorTruncator::truncate(std::vector<AppendPart> parts, AppendOptions options,
                               Reply<std::vector<AppendOutcome>> reply) {
  tasks_.spawn(run(std::move(parts), std::move(options), std::move(reply)));
}

io::Task<void> MirrorTruncator::run(std::vector<AppendPart> parts, AppendOptions options,
                                    Reply<std::vector<AppendOutcome>> reply) {
  std::vector<AppendOutcome> outcomes(parts.size());
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const Slice& records = parts[i].records;
    if (records.size() == sizeof(Offset)) {
      outcomes[i] = co_await cut(parts[i].partition, records::load_be<Offset>(records.data()), options);
    } else if (!records.empty()) {
      outcomes[i] = {.error = ErrorCode::invalid_request,
                     .message = "A truncation request must contain an 8-byte offset."};
    }
  }
  for (std::size_t i = 0; i < parts.size(); ++i)
    if (outcomes[i].error == ErrorCode::none) outcomes[i] = co_await wait_for_followers(parts[i].partition, options);
  reply.complete(std::move(outcomes));
}

Partition* MirrorTruncator::find_leader(const TopicPartition& id, const AppendOptions& options,
                                        AppendOutcome& outcome) const {
  const auto serving = deps_.partitions.serving(id);
  outcome.error = serving.has_value() ? (*serving)->partition->check_leader(no_epoch) : serving.error();
  if (outcome.error != ErrorCode::none) return nullptr;
  Partition& partition = *(*serving)->partition;
  outcome.base_offset = partition.store().end();
  outcome.log_start_offset = partition.store().start();
  if (partition.store().settings().mirror == *options.mirror) return &partition;
  outcome.error = ErrorCode::policy_violation;
  return nullptr;
}

bool MirrorTruncator::may_cut(const Partition& partition, Offset end, AppendOutcome& outcome) const {
  const LogStore& store = partition.store();
  const auto refuse = [&](std::string_view reason) {
    outcome.error = ErrorCode::invalid_request;
    outcome.message = fmt::format("The log cannot be truncated to offset {}: {}.", end, reason);
    return false;
  };
  const auto wait = [&](std::string_view obstacle) {
    outcome.message = obstacle;
    return false;
  };
  if (!deps_.set_aside.is_enabled()) return refuse("highwater.set.aside.retention.ms is 0");
  if (end < store.start()) return refuse("the log start offset is higher than that offset");
  if (end < store.local_start() || (store.is_tiered() && store.tiered().uploaded_end() > end))
    return refuse("later records are in remote storage");
  // The tail may have replaced earlier records, so only the whole log can go.
  if (partition.compacted_to > end && end > store.start()) {
    outcome.error = ErrorCode::offset_out_of_range;
    return false;
  }
  if (store.admission().epochs().epoch_at(store.end() - 1) >= partition.leader_epoch())
    return wait(
        "The controller has not started a new leader epoch, which the truncation requires. The controller may be "
        "running an older version.");
  if (store.is_tiered() && !store.tiered().uploaded_end() && end < store.segment_base_of(store.end()))
    return wait("It is not known yet which records are in remote storage.");
  if (deps_.cleaner.is_compacting(partition.identity().id)) return wait("The log is being compacted.");
  if (!store.ready() || store.committed_end() < store.end()) return wait("The log is being written.");
  return true;
}

io::Task<AppendOutcome> MirrorTruncator::cut(TopicPartition id, Offset end, AppendOptions options) {
  for (bool is_secured = false;;) {
    AppendOutcome outcome;
    const Partition* const partition = find_leader(id, options, outcome);
    if (partition == nullptr || partition->store().end() <= end) co_return outcome;
    const bool is_ready = may_cut(*partition, end, outcome);
    if (outcome.error != ErrorCode::none) co_return outcome;
    if (is_ready && is_secured) break;
    is_secured = false;
    if (is_ready) {
      outcome.message =
          "The records to be truncated are not set aside (saved to a file) yet. If saving has failed, the leader's "
          "server log gives the reason.";
      is_secured = co_await deps_.set_aside.secure(id, partition->leader_epoch(), end, SetAside::Reason::mirrored);
    }
    if (is_secured) continue;
    outcome.error = ErrorCode::request_timed_out;
    if (reactor_.now() >= options.deadline) co_return outcome;
    co_await reactor_.sleep_until(reactor_.now() + truncation_poll_interval);
  }
  auto truncated = deps_.cores.call<ErrorCode>(deps_.self, deps_.self, [this, id, end](Reply<ErrorCode> reply) {
    deps_.truncator.truncate_leader(id, end, std::move(reply));
  });
  const ErrorCode error = co_await std::move(truncated);
  co_return AppendOutcome{.error = error};
}

// Otherwise an election could bring the tail back.
io::Task<AppendOutcome> MirrorTruncator::wait_for_followers(TopicPartition id, AppendOptions options) {
  for (;;) {
    AppendOutcome outcome;
    const Partition* const partition = find_leader(id, options, outcome);
    if (partition == nullptr || is_cut_on_followers(*partition)) co_return outcome;
    outcome.error = ErrorCode::request_timed_out;
    if (reactor_.now() >= options.deadline) co_return outcome;
    co_await reactor_.sleep_until(reactor_.now() + truncation_poll_interval);
  }
}

}  // namespace highwater::engine
