#include "broker/recovery/repair/scrubber.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/recovery/integrity/segment_checks.h"

namespace highwater::engine {

namespace {

// What opening a file counts against the rate.
constexpr std::uint64_t open_cost_bytes = std::uint64_t{16} << 10;
// Small segments share a pause, since waking up costs more than reading one.
constexpr Duration pause_min = Duration::from_ms(20);
constexpr std::size_t logs_per_slice = 200;  // between yields (rule L1)

// A pass over many idle logs must not leave their files open. See OpenFiles::begin_sweep() for unsynced writes.
void close_again(HostedPartition* hosted, Offset base) {
  const Segment* const segment = hosted == nullptr ? nullptr : hosted->partition->store().segments().find(base);
  if (segment != nullptr && !segment->log.in_use() && segment->synced == segment->written) segment->log.close();
}

}  // namespace

Scrubber::Scrubber(io::Reactor& reactor, Logger logger, SegmentTargets& targets, RepairCounters& counters,
                   ScrubOptions options)
    : reactor_(reactor),
      logger_(std::move(logger)),
      targets_(targets),
      counters_(counters),
      options_(options),
      tasks_(reactor.ready()) {
  if (options_.bytes_per_second > 0) tasks_.spawn(run());
}

io::Task<void> Scrubber::run() {
  Instant next = reactor_.now() + std::min(options_.initial_delay, options_.interval);
  for (;;) {
    co_await reactor_.sleep_until(next);
    next = reactor_.now() + options_.interval;
    co_await scrub_all();
    ++counters_.scrub_passes;
  }
}

// Begins at a random log, so that a broker that restarts often does not always check the same ones.
io::Task<void> Scrubber::scrub_all() {
  std::vector<TopicPartition> ids;
  for (const auto& [id, hosted] : targets_.partitions().all()) ids.push_back(id);
  if (ids.empty()) co_return;
  const std::size_t first = reactor_.random().below(ids.size());
  for (std::size_t i = 0; i < ids.size(); ++i) {
    co_await scrub_log(ids[(first + i) % ids.size()]);
    if (i % logs_per_slice == 0) co_await reactor_.sleep_until(reactor_.now());
  }
}

// Segments that are created meanwhile wait for the next pass; otherwise a busy log would never end.
io::Task<void> Scrubber::scrub_log(TopicPartition id) {
  HostedPartition* hosted = targets_.find_online(id);
  if (hosted == nullptr) co_return;
  LogStore& store = hosted->partition->store();
  const Offset end = store.written_end();
  const SegmentTarget first = targets_.of_open_log(*hosted, *store.segments().after(no_offset));
  const bool is_checked = store.txn_index_check().checked_until(first.rules.base) == INT64_MAX;
  outcomes_end_ = is_checked ? 0 : store.txn_index_check().distrusted_end();
  bool is_sound = true;
  for (Offset base = no_offset; hosted != nullptr; hosted = targets_.find_online(id)) {
    const Segment* segment = hosted->partition->store().segments().after(base);
    if (segment == nullptr || segment->base >= end) break;
    base = segment->base;
    const bool was_closed = segment->log.if_open() == nullptr;
    co_await check_origin(*hosted, base);
    hosted = targets_.find_online(id);
    segment = hosted != nullptr ? hosted->partition->store().segments().find(base) : nullptr;
    bool passed = false;
    if (segment != nullptr) passed = co_await scrub_segment(targets_.of_open_log(*hosted, *segment));
    if (was_closed) close_again(targets_.find_online(id), base);
    is_sound = is_sound && passed;
  }
  TxnOutcomes outcomes = std::exchange(outcomes_, TxnOutcomes(0));
  outcomes.cover(outcomes_end_);
  hosted = targets_.find_unchanged(first);
  if (hosted != nullptr && is_sound && !is_checked) hosted->partition->store().editor().check_txn_index_with(outcomes);
}

void Scrubber::on_sound_batch(const log::BatchFacts& batch, std::uint64_t /*position*/) {
  if (batch.base_offset < outcomes_end_) outcomes_.add(batch);
}

io::Task<bool> Scrubber::scrub_segment(SegmentTarget target) {
  current_ = &target;
  const auto damage = co_await targets_.find_damage(target, *this);
  current_ = nullptr;
  const bool is_unchanged = targets_.find_unchanged(target) != nullptr;
  if (is_unchanged && !damage.has_value())
    logger_.warn("Scrubbing {} failed: {}", target.path(), io::io_error_text(damage.error()));
  if (is_unchanged && damage.has_value() && !damage->empty())
    targets_.partitions().report_suspect(target.id, target.rules.base);
  co_await pay_for(open_cost_bytes);
  co_return is_unchanged&& damage.has_value() && damage->empty();
}

io::Task<bool> Scrubber::after_window(std::uint64_t bytes) {
  counters_.scrubbed_bytes += bytes;
  co_await pay_for(bytes);
  if (HostedPartition* const hosted = targets_.find_online(current_->id)) {
    auto admitted = admit_background(hosted->partition->store().disk(), bytes);
    co_await std::move(admitted);
  }
  co_return targets_.find_unchanged(*current_) != nullptr;
}

io::Task<void> Scrubber::pay_for(std::uint64_t bytes) {
  const double seconds = std::min(static_cast<double>(bytes) / options_.bytes_per_second, 1e6);
  owed_.nanoseconds += static_cast<std::int64_t>(seconds * 1e9);
  const Duration pause = owed_ < pause_min ? Duration{} : std::exchange(owed_, Duration{});
  co_await reactor_.sleep_until(reactor_.now() + pause);
}

}  // namespace highwater::engine
