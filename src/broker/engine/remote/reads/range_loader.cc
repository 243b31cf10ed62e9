#include "broker/engine/remote/reads/range_loader.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

namespace highwater::engine {
namespace {

constexpr std::size_t range_bytes_min = std::size_t{256} << 10;
constexpr std::size_t range_bytes_max = std::size_t{4} << 20;
constexpr std::size_t range_entries_max = 4096;
constexpr std::size_t logged_faults_max = 100;
constexpr Duration sweep_interval = Duration::from_ms(100);
constexpr Duration unused_range_life = Duration::from_seconds(10);
// A reader that was told to come back has this long before its range may be evicted.
constexpr Duration unserved_range_life = Duration::from_seconds(1);
// An error completes a fetch at once. So it is given out only briefly, and then readers wait for the next attempt.
constexpr Duration error_life = Duration::from_ms(50);
constexpr Duration retry_pause = Duration::from_seconds(1);

std::size_t memory_needed(const RangeRequest& request) { return request.bytes + RemoteLog::hidden_bytes_max; }

}  // namespace

void FaultLog::add(const TopicPartition& partition, const RemoteFault& fault) {
  if (reactor_.now() >= forget_at_) {
    logged_.clear();
    forget_at_ = reactor_.now() + Duration::from_seconds(60);
  }
  const auto serving = partitions_.serving(partition);
  if (fault.text.empty() || !serving.has_value() || logged_.size() >= logged_faults_max) return;
  if (!logged_.insert(fault.text).second) return;
  logger_.error("Cannot read {}-{} from remote storage: {}", (*serving)->assignment.topic, partition.index, fault.text);
}

Result<RemoteRead, ErrorCode> RangeLoader::try_read(const Partition& partition, const ReadLimits& limits,
                                                    Isolation isolation) {
  RemoteRead read;
  read.found.next_offset = limits.from;
  if (limits.max_bytes == 0 && limits.first == ReadLimits::FirstBatch::within_limit) return read;
  const LogVersion version = LogVersion::of(partition);
  const Offset local_start = partition.store().local_start();
  const Entry* last = nullptr;
  ReadLimits rest = limits;
  std::vector<Offset> later_markers;
  while (rest.from < limits.upper) {
    if (rest.from >= local_start) {
      if (read.found.bytes == 0) read.state = RemoteRead::State::local;
      return read;
    }
    const Key key{partition.identity().id, isolation, rest.from};
    const auto at = find_ready(key, version);
    if (at == entries_.end() && read.found.bytes == 0) return demand(key, version, limits.max_bytes);
    if (at == entries_.end()) break;
    if (rest.from == limits.from) drop_consumed_before(at);
    last = &at->second;
    if (!serve(at->second, rest, read, later_markers)) break;
  }
  if (last != nullptr && last->range.end < std::min(local_start, limits.upper)) read_ahead(*last, limits.max_bytes);
  return read;
}

RangeLoader::Entries::iterator RangeLoader::find_ready(const Key& key, const LogVersion& version) {
  auto at = entries_.upper_bound(key);
  if (at == entries_.begin()) return entries_.end();
  --at;
  const Entry& entry = at->second;
  const bool fits = at->first.partition == key.partition && at->first.isolation == key.isolation &&
                    entry.state == State::ready && entry.request.version == version && key.from < entry.range.end;
  return fits ? at : entries_.end();
}

// Adds what fits, and advances `rest`. True if the read may go on in the next range. `later_markers` are those of the
// transactions in `read` that go on there: librdkafka would apply a second entry to the producer's next transaction.
bool RangeLoader::serve(Entry& entry, ReadLimits& rest, RemoteRead& read, std::vector<Offset>& later_markers) {
  const RemoteRange& range = entry.range;
  LogRead part = range.run.cut(rest);
  const bool is_consumed = range.run.batches.empty() || part.next_offset > range.run.batches.back().last_offset;
  if (part.bytes != 0 || is_consumed) {
    entry.used = deps_.reactor.now();
    entry.use = is_consumed ? Entry::Use::to_its_end : Entry::Use::partly;
  }
  if (part.bytes != 0) {
    const auto earlier = std::ssize(later_markers);
    for (const AbortedTxn& txn : range.aborted) {
      if (txn.last_offset < rest.from || txn.first_offset >= part.next_offset) continue;
      if (std::count(later_markers.begin(), later_markers.begin() + earlier, txn.last_offset) > 0) continue;
      read.aborted.push_back({txn.producer_id, txn.first_offset});
      if (txn.last_offset >= part.next_offset) later_markers.push_back(txn.last_offset);
    }
    std::ranges::move(part.slices, std::back_inserter(read.found.slices));
    read.found.bytes += part.bytes;
    read.found.next_offset = part.next_offset;
    rest.max_bytes -= std::min(rest.max_bytes, part.bytes);
    rest.first = ReadLimits::FirstBatch::within_limit;
  }
  rest.from = range.end;
  return is_consumed;
}

// The reader has come back for more, so it has got them.
void RangeLoader::drop_consumed_before(Entries::iterator served) {
  for (Offset from = served->first.from; served != entries_.begin();) {
    const auto before = std::prev(served);
    const bool is_same_log =
        before->first.partition == served->first.partition && before->first.isolation == served->first.isolation;
    if (!is_same_log || before->second.state != State::ready || before->second.use != Entry::Use::to_its_end) return;
    if (before->second.range.end != std::exchange(from, before->first.from)) return;
    erase(before);
  }
}

RangeLoader::Entries::iterator RangeLoader::find_or_add(const Key& key, const LogVersion& version,
                                                        std::size_t wanted_bytes) {
  auto at = entries_.find(key);
  if (at != entries_.end()) {
    const Entry& entry = at->second;
    if (entry.request.version == version || entry.state == State::queued || entry.state == State::loading) return at;
    erase(at);
  }
  const std::size_t bytes = std::clamp(wanted_bytes, range_bytes_min, range_bytes_max);
  at = entries_
           .try_emplace(key, Entry{.request = {key.partition, version, key.from, key.isolation, bytes},
                                   .used = deps_.reactor.now()})
           .first;
  if (!std::exchange(is_sweeping_, true)) tasks_.spawn(sweep());
  return at;
}

Result<RemoteRead, ErrorCode> RangeLoader::demand(const Key& key, const LogVersion& version, std::size_t wanted_bytes) {
  const RemoteRead loading{.state = RemoteRead::State::loading};
  const bool may_queue = queue_.size() < limits_.waiting_loads;
  if (!entries_.contains(key) && (!may_queue || (entries_.size() >= range_entries_max && !evict_one()))) return loading;
  const auto at = find_or_add(key, version, wanted_bytes);
  Entry& entry = at->second;
  // A failure while reading ahead may be seconds old.
  if (!std::exchange(entry.is_awaited, true) && entry.state == State::failed) entry.state = State::next;
  if (entry.state == State::next && may_queue) {
    entry.state = State::queued;
    queue_.push_back(at);
    start_queued();
  }
  if (entry.state != State::failed) return loading;
  if (!std::exchange(entry.was_reported, true)) entry.used = deps_.reactor.now();
  if (deps_.reactor.now() < entry.used + error_life) return std::unexpected(entry.error);
  entry.state = State::retrying;
  return loading;
}

// Even if the load cannot start, the entry remembers the position in the segment.
void RangeLoader::read_ahead(const Entry& served, std::size_t wanted_bytes) {
  if (entries_.size() >= range_entries_max) return;
  const RangeRequest& request = served.request;
  const auto at = find_or_add({request.partition, request.isolation, served.range.end}, request.version, wanted_bytes);
  Entry& entry = at->second;
  if (entry.state != State::next) return;
  entry.request.position = served.range.end_position;
  const bool has_room = deps_.counters.memory_bytes + memory_needed(entry.request) <= limits_.memory_bytes / 2;
  if (has_room && queue_.empty() && loading_ < limits_.loads &&
      !deps_.quota.exceeds(limits_.bytes_per_second, deps_.reactor.now()))
    start(at);
}

void RangeLoader::start_queued() {
  while (!queue_.empty() && loading_ < limits_.loads &&
         !deps_.quota.exceeds(limits_.bytes_per_second, deps_.reactor.now()) &&
         make_room(memory_needed(queue_.front()->second.request))) {
    const auto at = queue_.front();
    queue_.pop_front();
    start(at);
  }
  deps_.counters.waiting_loads = queue_.size();
}

bool RangeLoader::make_room(std::size_t bytes) {
  const std::uint64_t& used = deps_.counters.memory_bytes;
  while (used != 0 && used + bytes > limits_.memory_bytes)
    if (!evict_one()) return false;
  return true;
}

bool RangeLoader::evict_one() {
  const auto rank = [](const Entry& entry) { return std::tuple(entry.use, entry.used); };
  auto best = entries_.end();
  for (auto at = entries_.begin(); at != entries_.end(); ++at) {
    const Entry& entry = at->second;
    if (entry.state != State::ready) continue;
    if (entry.use == Entry::Use::not_yet && deps_.reactor.now() < entry.used + unserved_range_life) continue;
    if (best == entries_.end() || rank(entry) < rank(best->second)) best = at;
  }
  if (best == entries_.end()) return false;
  erase(best);
  return true;
}

void RangeLoader::start(Entries::iterator at) {
  at->second.state = State::loading;
  set_memory(at->second, memory_needed(at->second.request));
  ++loading_;
  tasks_.spawn(load(at));
}

io::Task<void> RangeLoader::load(Entries::iterator at) {
  // Never within the read that started it.
  co_await deps_.reactor.sleep_until(deps_.reactor.now());
  Entry& entry = at->second;
  const TopicPartition partition = at->first.partition;
  auto range = co_await deps_.log.read(entry.request);
  --loading_;
  const bool is_awaited = entry.is_awaited;
  entry.used = deps_.reactor.now();
  if (range.has_value()) {
    deps_.quota.record(range->run.bytes(), deps_.reactor.now());
    count(partition.topic_id, {.requests = 1, .bytes = range->run.bytes()});
    set_memory(entry, range->memory);
    entry.range = std::move(*range);
    entry.state = State::ready;
    deps_.failed.remove(entry.request);
  } else if (range.error().kind == RemoteFault::Kind::outdated) {
    erase(at);
  } else {
    const RemoteFault& fault = range.error();
    if (fault.kind != RemoteFault::Kind::not_ready) {
      count(partition.topic_id, {.requests = 1, .errors = 1});
      deps_.failed.add(entry.request);
    }
    if (fault.kind == RemoteFault::Kind::damaged) ++deps_.counters.damaged;
    deps_.faults.add(partition, fault);
    set_memory(entry, 0);
    entry.request.position.reset();
    entry.error = fault.code();
    entry.was_reported = false;
    entry.state = State::failed;
  }
  if (const auto serving = deps_.partitions.serving(partition); is_awaited && serving.has_value())
    (*serving)->partition->on_remote_load();
  start_queued();
}

void RangeLoader::count(const Uuid& topic, const RemoteFetches& fetch) {
  RemoteReadCounters& counters = deps_.counters;
  counters.all_topics += fetch;
  if (!counters.topics.contains(topic)) {
    const HostedPartitions::Map& hosted = deps_.partitions.all();
    std::erase_if(counters.topics, [&hosted](const auto& known) {
      const auto first = hosted.lower_bound({known.first, 0});
      return first == hosted.end() || first->first.topic_id != known.first;
    });
  }
  counters.topics[topic] += fetch;
}

void RangeLoader::set_memory(Entry& entry, std::size_t bytes) {
  deps_.counters.memory_bytes += bytes - std::exchange(entry.memory, bytes);
}

RangeLoader::Entries::iterator RangeLoader::erase(Entries::iterator at) {
  set_memory(at->second, 0);
  return entries_.erase(at);
}

io::Task<void> RangeLoader::sweep() {
  while (!entries_.empty()) {
    co_await deps_.reactor.sleep_until(deps_.reactor.now() + sweep_interval);
    const Instant now = deps_.reactor.now();
    for (auto at = entries_.begin(); at != entries_.end();) {
      Entry& entry = at->second;
      if (entry.state == State::retrying && now >= entry.used + retry_pause) {
        entry.state = State::queued;
        queue_.push_back(at);
      }
      const bool is_idle = entry.state == State::next || entry.state == State::ready || entry.state == State::failed;
      const Duration life = entry.state == State::failed && entry.was_reported ? retry_pause : unused_range_life;
      at = is_idle && now >= entry.used + life ? erase(at) : std::next(at);
    }
    if (!queue_.empty() && deps_.quota.exceeds(limits_.bytes_per_second, now))
      deps_.counters.throttle_ms += static_cast<std::uint64_t>(sweep_interval.ms());
    start_queued();
  }
  is_sweeping_ = false;
}

}  // namespace highwater::engine
