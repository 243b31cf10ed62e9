// The fetch loops of RemoteMetadataTopic.
#include <fmt/format.h>

#include <algorithm>

#include "broker/engine/remote/tiering/metadata_topic.h"
#include "common/foundation/base/backoff.h"

namespace highwater::engine {

namespace {

constexpr Duration shortest_rest = Duration::from_ms(20);
constexpr Duration longest_rest = Duration::from_seconds(1);
constexpr std::int32_t failures_per_warning = 60;

}  // namespace

bool RemoteMetadataTopic::wants(std::int32_t index, Cursor cursor) {
  Reader& reader = readers_[index];
  if (cursor == Cursor::tail) return reader.state.tracks_any() || watched_.contains(index);
  if (reader.state.continue_replay()) return true;
  for (Waiter& waiter : std::exchange(reader.replay_waiters, {})) waiter.complete({});
  return false;
}

void RemoteMetadataTopic::start_reading(std::int32_t index) {
  const NodeId leader = leader_of(index).node;
  if (leader == no_node) return;
  for (const Cursor cursor : {Cursor::tail, Cursor::replay})
    if (!loops_.contains({leader, cursor}) && (cursor == Cursor::replay || wants(index, cursor))) {
      loops_.emplace(leader, cursor);
      tasks_.spawn(read_from(leader, cursor));
    }
}

// Ends when that broker leads nothing that the cursor wants.
io::Task<void> RemoteMetadataTopic::read_from(NodeId leader, Cursor cursor) {
  using Client = RemoteMetadataClient;
  // Partitions that are tracked in the same turn share a replay.
  co_await deps_.reactor.sleep_until(deps_.reactor.now());
  for (;;) {
    std::size_t wanted = 0;
    std::vector<Client::Position> positions;
    std::vector<std::uint64_t> restarts;
    for (auto& [index, reader] : readers_) {
      const Leader current = leader_of(index);
      if (current.node != leader || !wants(index, cursor)) continue;
      ++wanted;
      if (reader.rests_until > deps_.reactor.now()) continue;
      const Epoch before = cursor == Cursor::tail ? reader.state.tail_epoch() : no_epoch;
      positions.push_back({index, current.epoch, reader.state.position(cursor), before});
      restarts.push_back(reader.state.restarts());
    }
    if (wanted == 0) break;
    if (positions.empty()) {
      co_await deps_.reactor.sleep_until(deps_.reactor.now() + shortest_rest);
      continue;
    }
    const Uuid topic = topic_id_;
    Client::Poll poll = positions.size() == wanted ? Client::Poll::long_poll : Client::Poll::short_poll;
    if (cursor == Cursor::replay) poll = Client::Poll::immediate;
    std::vector<Client::Fetched> fetched = co_await client_.fetch(leader, topic, positions, poll);
    for (std::size_t i = 0; i < positions.size(); ++i) {
      const Leader asked{topic, leader, positions[i].leader_epoch};
      if (state_at(positions[i].partition).restarts() != restarts[i]) continue;
      co_await take(asked, positions[i], cursor, std::move(fetched[i]));
    }
  }
  loops_.erase({leader, cursor});
}

io::Task<void> RemoteMetadataTopic::take(Leader asked, RemoteMetadataClient::Position position, Cursor cursor,
                                         RemoteMetadataClient::Fetched fetched) {
  const std::int32_t index = position.partition;
  tiering::MetadataPartition& state = state_at(index);
  OffsetResult start;
  const bool is_out_of_range = fetched.error == api::ErrorCode::offset_out_of_range;
  if (is_out_of_range) {
    start = co_await client_.offsets().earliest(asked.node, std::string(tiering::metadata_topic), index);
    fetched.error = start.error;
  }
  if (!is_leader(index, asked) || state.position(cursor) != position.offset) co_return;
  if (cursor == Cursor::tail && fetched.log_start <= state.superseded_end())
    readers_[index].log_start = std::max(readers_[index].log_start, fetched.log_start);
  if (fetched.error != api::ErrorCode::none) {
    fail_read(index, fmt::format("broker {} returned {}", asked.node, api::error_name(fetched.error)));
  } else if (is_out_of_range && start.offset > position.offset) {
    // The next load tells whether the records were superseded.
    if (cursor == Cursor::replay) {
      state.replay_from(start.offset);
    } else {
      if (position.offset > 0) read_again(index, start.offset);
      readers_[index].log_start = start.offset;
      state.skip_to(cursor, start.offset);
    }
    apply(index, cursor, {});
  } else if (is_out_of_range || fetched.has_diverged) {
    restart(index, fmt::format("broker {} does not have the partition up to offset {}", asked.node, position.offset));
    readers_[index].rests_until = deps_.reactor.now() + shortest_rest;
  } else if (cursor == Cursor::tail && fetched.log_start > readers_[index].log_start) {
    // Not counted as a loss: retention may have removed only the records of deleted segments.
    deps_.logger.warn(
        "The log start offset of {}-{} has advanced to {}. The partition is read again, and the metadata of any remote "
        "segments that it no longer lists is written again",
        tiering::metadata_topic, index, fetched.log_start);
    read_again(index, fetched.log_start);
    readers_[index].reported_start = fetched.log_start;
  } else if (!fetched.batches.empty()) {
    apply(index, cursor, fetched.batches.view());
    co_await deps_.reactor.sleep_until(deps_.reactor.now());
  } else if (cursor == Cursor::replay) {
    fail_read(index, fmt::format("broker {} has no records at offset {} yet", asked.node, position.offset));
  } else {
    readers_[index].failures = 0;
  }
}

void RemoteMetadataTopic::apply(std::int32_t index, Cursor cursor, ByteView batches) {
  Reader& reader = readers_[index];
  const tiering::MetadataPartition::Applied applied = reader.state.apply(cursor, batches);
  for (const TopicPartition& partition : applied.shrunk) deps_.on_shrunk(partition);
  auto& waiters = reader.tail_waiters;
  while (!waiters.empty() && waiters.begin()->first <= reader.state.position(Cursor::tail))
    waiters.extract(waiters.begin()).mapped().complete({});
  if (applied.is_damaged) return fail_read(index, applied.problem);
  reader.failures = 0;
  if (applied.unreadable_records == 0) return;
  deps_.counters.metadata_errors += applied.unreadable_records;
  deps_.logger.error("Skipped {} unreadable records of {}-{}; the first at {}", applied.unreadable_records,
                     tiering::metadata_topic, index, applied.problem);
}

void RemoteMetadataTopic::restart(std::int32_t index, std::string_view why) {
  deps_.logger.error(
      "Records of {}-{} are lost: {}. The partition is read again, and the metadata of the remote segments that this "
      "broker knows is written again",
      tiering::metadata_topic, index, why);
  ++deps_.counters.metadata_losses;
  read_again(index, 0);
}

void RemoteMetadataTopic::read_again(std::int32_t index, Offset log_start) {
  Reader& reader = readers_[index];
  reader.log_start = log_start;
  reader.reported_start = 0;
  reader.state.restart();
  fail_waiters(reader, fmt::format("records of {}-{} were lost", tiering::metadata_topic, index));
  deps_.on_restart();
}

void RemoteMetadataTopic::fail_read(std::int32_t index, const std::string& why) {
  Reader& reader = readers_[index];
  const std::string text = fmt::format("{}-{} cannot be read: {}", tiering::metadata_topic, index, why);
  if (++reader.failures % failures_per_warning == 0) {
    ++deps_.counters.metadata_errors;
    deps_.logger.warn("{}", text);
  }
  reader.rests_until = deps_.reactor.now() + exponential_backoff(shortest_rest, longest_rest, reader.failures);
  fail_waiters(reader, text);
}

void RemoteMetadataTopic::fail_waiters(Reader& reader, const std::string& why) {
  for (auto& [offset, waiter] : std::exchange(reader.tail_waiters, {})) waiter.complete(failure(why));
  for (Waiter& waiter : std::exchange(reader.replay_waiters, {})) waiter.complete(failure(why));
}

}  // namespace highwater::engine
