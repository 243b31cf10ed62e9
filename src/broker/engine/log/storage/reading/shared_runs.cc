#include "broker/engine/log/storage/reading/shared_runs.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "broker/engine/log/storage/log_state.h"

namespace highwater::engine {

namespace {

// A page that is evicted and read again within this time is sent unchecked.
constexpr Duration run_lifetime = Duration::from_ms(100);
constexpr std::size_t runs_per_segment_max = 32;

}  // namespace

struct SharedRuns::Entry {
  bool is_done() const { return expires != Instant::never(); }

  ReadLimits limits;
  std::uint64_t version = 0;
  CheckedRun run;  // belongs to the thread until it is done
  Instant expires = Instant::never();
  std::vector<io::Promise<io::Done>> waiters;
};

std::shared_ptr<SharedRuns::Entry> SharedRuns::find(const ReadLimits& limits) const {
  const auto found = std::ranges::find_if(entries_, [&](const auto& entry) {
    // A run that smaller limits have ended would count as a full read.
    const ReadLimits& own = entry->limits;
    if (own.from != limits.from || own.max_bytes < limits.max_bytes) return false;
    if (!entry->is_done()) return own.max_bytes == limits.max_bytes && own.upper <= limits.upper;
    const SoundPrefix& batches = entry->run.batches;
    return batches.bytes != 0 && batches.bytes <= limits.max_bytes && batches.next_offset <= limits.upper &&
           (batches.next_offset < own.upper || own.upper >= limits.upper);
  });
  return found != entries_.end() ? *found : nullptr;
}

std::shared_ptr<SharedRuns::Entry> SharedRuns::start(const LogState& state, const Segment& segment,
                                                     RunRequest request) {
  if (request.position >= request.end || !state.ready()) return nullptr;
  auto entry = std::make_shared<Entry>();
  entry->limits = request.limits;
  entry->version = state.version();
  const std::uint64_t position = request.position;
  const std::size_t length = std::min<std::uint64_t>(request.limits.max_bytes, request.end - position);
  const bool is_indexed = position != 0 && position == segment.offsets.lookup(request.limits.from).position;
  auto check = [&run = entry->run, request = std::move(request), is_indexed](const io::ReadableFileHandle& file) {
    run = check_run(file, request);
    // The index has no checksum. A right entry never leads behind the offset; the caller's read rebuilds a wrong one.
    if (is_indexed && run.position == request.position && run.first_offset > request.limits.from) run = {};
  };
  auto done = [entry, &reactor = state.reactor] {
    entry->expires = reactor.now() + run_lifetime;
    for (io::Promise<io::Done>& waiter : std::exchange(entry->waiters, {})) waiter.complete({});
  };
  if (!segment.log.if_open()->read_on_thread(position, length, std::move(check), std::move(done))) return nullptr;
  ++state.counters.checked_runs;
  if (entries_.size() == runs_per_segment_max) entries_.erase(entries_.begin());
  return entries_.emplace_back(std::move(entry));
}

io::Task<CheckedRun> SharedRuns::take(const LogState& state, const Segment& segment, ReadLimits limits,
                                      BatchRules rules) {
  const Instant now = state.reactor.now();
  std::erase_if(entries_, [&](const auto& one) { return one->expires <= now || one->version != state.version(); });
  RunRequest request{segment.offsets.lookup(limits.from).position, segment.written, limits, std::move(rules)};
  std::shared_ptr<Entry> entry = find(limits);
  const bool is_quick_reader = entry != nullptr || std::ranges::any_of(entries_, [&](const auto& one) {
                                 return one->is_done() && one->run.batches.next_offset == limits.from;
                               });
  if (entry == nullptr) entry = start(state, segment, request);
  if (entry == nullptr) co_return CheckedRun{};
  if (!entry->is_done()) {
    auto [promise, checked] = state.reactor.make_future<io::Done>();
    entry->waiters.push_back(std::move(promise));
    co_await std::move(checked);
  }
  const CheckedRun run = entry->run;
  const bool fits = run.batches.bytes <= limits.max_bytes || limits.first == ReadLimits::FirstBatch::whole;
  if (entry->version != state.version() || run.batches.bytes == 0 || !fits) co_return CheckedRun{};
  request.position = run.position + run.batches.bytes;
  request.limits.from = run.batches.next_offset;
  request.limits.first = ReadLimits::FirstBatch::within_limit;
  if (is_quick_reader && request.limits.from < limits.upper && find(request.limits) == nullptr)
    start(state, segment, std::move(request));
  co_return run;
}

}  // namespace highwater::engine
