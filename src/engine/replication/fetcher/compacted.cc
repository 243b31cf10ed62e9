// Following a compacted log: a follower that may have missed tombstones copies the whole log again (catch_up.h).
#include <algorithm>
#include <memory>
#include <optional>

#include "engine/log/storage/batch_lookup.h"
#include "engine/replication/fetcher/leader_loop.h"
#include "engine/replication/partition/hosted_partitions.h"

namespace highwater::engine {

namespace {

io::Task<std::optional<log::BatchFacts>> find_last_batch(HostedPartition& hosted) {
  // A fetcher that stops destroys this frame while it waits.
  const auto release = [](io::WaitGroup* users) { users->end(); };
  hosted.users.begin();
  const std::unique_ptr<io::WaitGroup, decltype(release)> use(&hosted.users, release);
  LogStore& store = hosted.partition->store();
  const auto last = co_await find_batch(store, store.end() - 1);
  co_return last;
}

}  // namespace

io::Task<bool> LeaderLoop::may_append_compacted(TopicPartition id, ByteView records, LeaderResponse answer) {
  const Partition& partition = *find(id);
  const LogStore& store = partition.store();
  const Offset end = store.end();
  // Partition::copy() refuses an outdated response.
  if (answer.fetched_from != end || answer.leader_epoch != partition.leader_epoch()) co_return true;
  CatchUp& catch_up = followed_.at(id).catch_up;
  catch_up.on_response({.log_end = end,
                        .has_records = end > std::max(store.start(), answer.log_start),
                        .now = reactor_.wall_now(),
                        .delete_retention_ms = store.settings().delete_retention_ms});
  if (!has_compaction_gap(records, end)) co_return true;
  if (catch_up.take_overdue())
    logger_.warn(
        "Copying {}-{} takes longer than its delete.retention.ms, so this replica may keep deleted keys. Compare the "
        "replicas with `highwater verify` once it is in sync",
        partition.identity().topic, id.index);
  if (catch_up.may_skip_gap()) co_return true;
  // Batches that are invalid, or of a later epoch, are not appended and prove nothing.
  const log::FollowerPlan plan = store.admission().plan(records, answer.leader_epoch);
  if (!has_compaction_gap(records.first(plan.bytes), end)) co_return true;

  const auto last = co_await find_last_batch(shared_.host.hosted().at(id));
  const Partition* const current = find(id);
  if (current == nullptr || current->leader_epoch() != answer.leader_epoch || current->store().end() != end)
    co_return false;
  CatchUp& checked = followed_.at(id).catch_up;
  checked.on_last_timestamp({last.has_value() ? last->max_timestamp : records::no_timestamp});
  if (checked.may_skip_gap()) co_return true;
  co_await copy_again(id, answer.log_start);
  co_return false;
}

io::Task<void> LeaderLoop::copy_again(TopicPartition id, Offset start) {
  const ErrorCode error = co_await restart(id, start);
  const auto followed = followed_.find(id);
  if (followed == followed_.end()) co_return;
  if (error == ErrorCode::none) followed->second.catch_up.on_restarted(start);
  settle_cut(id, error);
}

void LeaderLoop::note_appended_compacted(const Partition& partition, Offset high_watermark) {
  using Reached = CatchUp::Reached;
  const FetchPosition position = partition.fetch_position();
  Reached reached = Reached::behind;
  if (position.offset >= high_watermark)
    reached =
        position.last_epoch == partition.leader_epoch() ? Reached::high_watermark_in_epoch : Reached::high_watermark;
  followed_.at(partition.identity().id).catch_up.on_appended(position.offset, reached);
}

}  // namespace highwater::engine
