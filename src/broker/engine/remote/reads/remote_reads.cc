#include "broker/engine/remote/reads/remote_reads.h"

#include <algorithm>
#include <utility>

namespace highwater::engine {

// Limits the searches that use the store at once. A search may be destroyed while it waits or runs.
class RemoteReads::SearchSlot {
 public:
  explicit SearchSlot(RemoteReads& owner) : owner_(owner) {}
  SearchSlot(const SearchSlot&) = delete;
  SearchSlot& operator=(const SearchSlot&) = delete;
  ~SearchSlot() {
    if (is_held_) --owner_.searches_;
    auto& waiting = owner_.waiting_searches_;
    while (!waiting.empty() && !waiting.front().wanted()) waiting.pop_front();
    if (waiting.empty() || owner_.searches_ >= owner_.searches_max_) return;
    waiting.front().complete({});
    waiting.pop_front();
  }

  io::Task<void> acquire() {
    while (owner_.searches_ >= owner_.searches_max_) {
      auto [promise, future] = owner_.deps_.reactor.make_future<io::Done>();
      owner_.waiting_searches_.push_back(std::move(promise));
      co_await std::move(future);
    }
    ++owner_.searches_;
    is_held_ = true;
  }

 private:
  RemoteReads& owner_;
  bool is_held_ = false;
};

RemoteReads::RemoteReads(Deps deps, const configs::TieringSettings& settings)
    : deps_(std::move(deps)),
      faults_(deps_.reactor, deps_.logger, deps_.partitions),
      log_(deps_.reactor, deps_.logger, deps_.partitions, deps_.indexes, deps_.catch_up, deps_.storage),
      failed_(deps_.reactor, deps_.partitions, log_),
      ranges_({deps_.reactor, deps_.partitions, log_, faults_, failed_, deps_.quota, counters_}),
      tasks_(deps_.reactor.ready()) {
  deps_.quota.set_window({settings.fetch_quota.windows, settings.fetch_quota.window});
  configure(settings);
  deps_.partitions.set_remote_reader(this);
}

RemoteReads::~RemoteReads() { deps_.partitions.set_remote_reader(nullptr); }

void RemoteReads::configure(const configs::TieringSettings& settings) {
  constexpr std::size_t core_memory_bytes_min = std::size_t{16} << 20;
  // Ranges mostly share their bytes with that cache, whose size follows the memory limit.
  const std::size_t node_memory_bytes = 2 * static_cast<std::size_t>(settings.format.chunk_cache_bytes);
  fetch_max_wait_ = settings.fetch_max_wait;
  lookup_timeout_ = settings.list_offsets_timeout;
  // With one, a single request that hangs would stop the core's other reads.
  searches_max_ =
      std::max<std::size_t>((static_cast<std::size_t>(settings.reader_threads) + deps_.cores - 1) / deps_.cores, 2);
  ranges_.configure({.memory_bytes = std::max(node_memory_bytes / deps_.cores, core_memory_bytes_min),
                     .loads = searches_max_,
                     .waiting_loads = static_cast<std::size_t>(settings.reader_max_pending),
                     .bytes_per_second = settings.fetch_quota.bytes_per_second});
}

Result<RemoteRead, ErrorCode> RemoteReads::try_read(const Partition& partition, const ReadLimits& limits,
                                                    Isolation isolation) {
  if (deps_.indexes.find_index(partition.identity().id) == nullptr)
    return std::unexpected(ErrorCode::replica_not_available);
  return ranges_.try_read(partition, limits, isolation);
}

std::optional<std::uint64_t> RemoteReads::remote_bytes(const TopicPartition& partition) const {
  const tiering::SegmentIndex* const index = deps_.indexes.find_index(partition);
  return index != nullptr ? std::optional(index->finished_bytes()) : std::nullopt;
}

io::Future<OffsetResult> RemoteReads::find_by_time(OffsetQuery query, Isolation isolation) {
  auto [promise, future] = deps_.reactor.make_future<OffsetResult>();
  tasks_.spawn(answer_lookup(query, isolation, std::move(promise)));
  return std::move(future);
}

io::Task<void> RemoteReads::answer_lookup(OffsetQuery query, Isolation isolation, io::Promise<OffsetResult> promise) {
  const Instant deadline =
      deps_.reactor.now() + (query.remote_timeout > Duration{} ? query.remote_timeout : lookup_timeout_);
  auto lookup = query.timestamp == max_timestamp ? look_up_largest(query, isolation, deadline)
                                                 : look_up(query, isolation, deadline);
  const OffsetResult result = co_await std::move(lookup);
  promise.complete(result);
}

// The metadata has each segment's largest timestamp, so one lookup by time is enough, unless that record was deleted or
// cut off. Then the largest one that is left is found by bisection.
io::Task<OffsetResult> RemoteReads::look_up_largest(OffsetQuery query, Isolation isolation, Instant deadline) {
  const auto serving = deps_.partitions.serving(query.partition);
  if (!serving.has_value()) co_return OffsetResult{.error = serving.error()};
  HostedPartition& hosted = **serving;
  hosted.users.begin();
  OffsetResult best = co_await hosted.partition->find_offset(query, isolation);
  if (best.error == ErrorCode::kafka_storage_error && hosted.is_online())
    deps_.partitions.report_suspect(query.partition, no_offset);
  const LogStore& store = hosted.partition->store();
  const bool is_final = best.error != ErrorCode::none || store.start() == store.local_start();
  const tiering::SegmentIndex* const index = deps_.indexes.find_index(query.partition);
  std::int64_t low = std::max<std::int64_t>(best.timestamp, 0);
  query.timestamp = low;
  if (!is_final && index != nullptr)
    query.timestamp = std::max(
        low, index->largest_timestamp(store.start(), store.local_start(), {store.admission().epochs(), store.end()}));
  hosted.users.end();
  if (is_final) co_return best;
  if (index == nullptr) co_return OffsetResult{.error = ErrorCode::replica_not_available};
  // Without a local result, the largest local timestamp is not visible yet, and bounds nothing.
  std::int64_t high = best.offset == no_offset ? INT64_MAX : query.timestamp;
  for (bool is_first = true; low <= high; is_first = false) {
    const OffsetResult found = co_await look_up(query, isolation, deadline);
    if (found.error != ErrorCode::none) co_return found;
    if (found.offset == no_offset) {
      high = query.timestamp - 1;
    } else {
      best = found;
      if (found.timestamp >= high) break;
      low = std::max(found.timestamp, query.timestamp) + 1;
    }
    query.timestamp = is_first && found.offset != no_offset ? low : low + (high - low) / 2;
  }
  co_return best;
}

// Local retention may remove segments at any suspension. Whatever it has removed is searched in the store.
io::Task<OffsetResult> RemoteReads::look_up(OffsetQuery query, Isolation isolation, Instant deadline) {
  for (RemoteLog::TimeSearch done;;) {
    const auto serving = deps_.partitions.serving(query.partition);
    if (!serving.has_value()) co_return OffsetResult{.error = serving.error()};
    HostedPartition& hosted = **serving;
    Partition& partition = *hosted.partition;
    if (const ErrorCode error = partition.check_lookup(query); error != ErrorCode::none)
      co_return OffsetResult{.error = error};
    const LogStore& store = partition.store();
    if (const auto& found = done.found; found.has_value() && found->offset >= store.start()) {
      const Offset limit = partition.lookup_limit(query, isolation);
      // What was uploaded was stable, so this leader is only not sure yet.
      if (found->offset >= limit) co_return OffsetResult{.error = ErrorCode::offset_not_available};
      co_return OffsetResult{ErrorCode::none, found->timestamp, found->offset, found->leader_epoch};
    }
    if (std::max(done.end, store.start()) < store.local_start()) {
      const Searched searched = co_await search_until(query, done.end, deadline);
      if (!searched.has_value()) co_return OffsetResult{.error = searched.error()};
      done = *searched;
      continue;
    }
    hosted.users.begin();
    const OffsetResult local = co_await partition.find_offset(query, isolation);
    const bool is_complete = std::max(done.end, store.start()) >= store.local_start();
    if (is_complete && local.error == ErrorCode::kafka_storage_error && hosted.is_online())
      deps_.partitions.report_suspect(query.partition, no_offset);
    hosted.users.end();
    if (is_complete) co_return local;
  }
}

io::Task<RemoteReads::Searched> RemoteReads::search_until(OffsetQuery query, Offset from, Instant deadline) {
  auto [promise, future] = deps_.reactor.make_future<Searched>();
  io::TaskGroup race(deps_.reactor.ready());
  race.spawn(expire(deadline, promise));
  race.spawn(search(query, from, promise));
  Searched searched = co_await std::move(future);
  co_return searched;
}

io::Task<void> RemoteReads::expire(Instant deadline, io::Promise<Searched>& promise) {
  co_await deps_.reactor.sleep_until(deadline);
  if (!promise.pending()) co_return;
  ++counters_.expired_lookups;
  promise.complete(std::unexpected(ErrorCode::request_timed_out));
}

io::Task<void> RemoteReads::search(OffsetQuery query, Offset from, io::Promise<Searched>& promise) {
  SearchSlot slot(*this);
  co_await slot.acquire();
  const auto searched = co_await log_.find_by_time(query.partition, query.timestamp, from);
  if (!searched.has_value()) faults_.add(query.partition, searched.error());
  if (!promise.pending()) co_return;
  if (searched.has_value()) co_return promise.complete(*searched);
  // Clients retry these two.
  const bool has_failed = !searched.error().text.empty();
  promise.complete(std::unexpected(has_failed ? ErrorCode::kafka_storage_error : ErrorCode::replica_not_available));
}

}  // namespace highwater::engine
