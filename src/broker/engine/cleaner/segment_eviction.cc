#include "broker/engine/cleaner/segment_eviction.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/replication/partition/log_use.h"

namespace highwater::engine {

namespace {

constexpr std::size_t evicted_segments_max = 64;
constexpr std::size_t candidates_per_slice = 500;  // between yields (rule L1)
// The cores begin at the same tick, and have this long to make their offers.
constexpr Duration offer_wait = Duration::from_ms(100);
constexpr Duration pass_over_time = Duration::from_seconds(5);

}  // namespace

std::vector<LogStore::Deletable> evictable_segments(Partition& partition, Offset end) {
  const LogStore& store = partition.store();
  std::vector<LogStore::Deletable> segments;
  if (!store.tiered().has_local_retention()) return segments;
  end = std::min({end, store.tiered().uploaded_end().value_or(0), partition.high_watermark()});
  for (auto span = store.segments().closed_at(store.local_start());
       span.has_value() && span->end <= end && segments.size() < evicted_segments_max;
       span = store.segments().closed_at(span->end))
    segments.push_back({span->base, span->end, log::Fate::needs_space, true});
  return segments;
}

void SegmentEviction::pass_over(const TopicPartition& id) { passed_over_until_[id] = reactor_.now() + pass_over_time; }

// The table may change across a suspension, so iteration resumes by key.
io::Task<std::map<TopicPartition, Offset>> SegmentEviction::choose() {
  std::erase_if(passed_over_until_, [this](const auto& entry) { return entry.second <= reactor_.now(); });
  std::map<DiskBudget*, std::vector<Candidate>> by_disk;
  HostedPartitions::Map& all = partitions_.all();
  std::size_t visited = 0;
  for (auto at = all.begin(); at != all.end() && !partitions_.is_stopping();) {
    const TopicPartition id = at->first;
    HostedPartition& hosted = at->second;
    DiskBudget* const budget = hosted.is_online() ? hosted.partition->store().disk().budget : nullptr;
    if (budget != nullptr && budget->shortage() > 0 && !passed_over_until_.contains(id)) {
      std::vector<Candidate>& candidates = by_disk[budget];
      const std::size_t before = candidates.size();
      co_await add_candidates(hosted, candidates);
      visited += candidates.size() - before;
    }
    if (++visited >= candidates_per_slice) {
      co_await reactor_.sleep_until(reactor_.now());
      visited = 0;
    }
    at = all.upper_bound(id);
  }
  std::map<TopicPartition, Offset> ends;
  for (auto& [budget, candidates] : by_disk) offer(*budget, candidates);
  if (std::ranges::all_of(by_disk, [](const auto& disk) { return disk.second.empty(); })) co_return ends;
  co_await reactor_.sleep_until(reactor_.now() + offer_wait);
  for (auto& [budget, candidates] : by_disk) {
    candidates.resize(budget->share_of_eviction(members_.at(budget), reactor_.now()));
    for (const Candidate& candidate : candidates) ends[candidate.id] = candidate.end;
  }
  co_return ends;
}

// A segment can go only after those before it, so it never counts as older than they are.
io::Task<void> SegmentEviction::add_candidates(HostedPartition& hosted, std::vector<Candidate>& candidates) {
  const LogUse use(hosted);
  LogStore& store = hosted.partition->store();
  TieredLog& tiered = store.tiered();
  std::int64_t newest_ms = INT64_MIN;
  std::int64_t wanted = store.disk().budget->shortage();
  const std::vector<LogStore::Deletable> segments = evictable_segments(*hosted.partition, INT64_MAX);
  for (const LogStore::Deletable& segment : segments) {
    if (wanted <= 0 || !store.ready()) break;
    const std::uint64_t bytes = store.segments().bytes_of(segment.base);
    const auto newest = co_await tiered.newest_timestamp(segment.base);
    newest_ms = std::max(newest_ms, newest.value_or(INT64_MIN));
    candidates.push_back({{newest_ms, bytes}, hosted.assignment.partition, segment.end});
    wanted -= static_cast<std::int64_t>(bytes);
  }
}

// Keeps only the oldest that would end the shortage by themselves.
void SegmentEviction::offer(DiskBudget& budget, std::vector<Candidate>& candidates) {
  std::ranges::sort(candidates, {}, [](const Candidate& one) { return std::pair(one.segment.newest_ms, one.end); });
  std::vector<replica::EvictionOrder::Segment> segments;
  for (std::int64_t wanted = budget.shortage(); wanted > 0 && segments.size() < candidates.size();) {
    segments.push_back(candidates[segments.size()].segment);
    wanted -= static_cast<std::int64_t>(segments.back().bytes);
  }
  if (!members_.contains(&budget)) members_[&budget] = budget.join_eviction();
  budget.offer_for_eviction(members_.at(&budget), std::move(segments), reactor_.now());
}

}  // namespace highwater::engine
