#include "console/record_search.h"

#include <algorithm>
#include <deque>
#include <set>

namespace highwater::console {
namespace {

constexpr std::int64_t window_max = 50'000;
constexpr std::int64_t probe_growth = 16;
constexpr std::int64_t all_windows_max = 500'000;

struct Match {
  std::int64_t rank;  // the lowest comes first
  std::int64_t offset;
  Json preview;
  SearchTally before;  // the partition's records before it, in the order of the page
};

constexpr SearchTally one_match{.records = 1};

struct PartitionScan {
  OffsetRange unread;
  SearchTally searched;               // all but the unread range
  std::deque<Match> matches;          // in the order of the page
  std::int64_t frontier = INT64_MIN;  // the rank of the record next to the unread range
  // Compaction and a restore leave wide gaps. Backwards, longer windows follow an empty one. They only probe: once one
  // has shown a record, the edge of the gap is found by bisection.
  std::int64_t probe_length = 0;
  std::int64_t found_offset = -1;  // of the highest record that a probe has shown
};

class Search {
 public:
  Search(Browse& browse, const OffsetRanges& ranges, std::size_t limit) : browse_(browse), limit_(limit) {
    for (const auto& [index, range] : ranges)
      if (!range.empty()) scans_[index].unread = range;
  }

  OffsetRanges next_windows(std::int64_t size) const {
    const std::int64_t cutoff = last_rank_on_page();
    OffsetRanges windows;
    for (const auto& [index, scan] : scans_) {
      if (scan.unread.empty() || scan.matches.size() >= limit_ || scan.frontier >= cutoff) continue;
      const auto [first, end] = scan.unread;
      const std::int64_t length = std::min(std::max(size, scan.probe_length), end - first);
      windows[index] = browse_.newest_first ? OffsetRange{end - length, end} : OffsetRange{first, first + length};
    }
    return windows;
  }

  kafka::Result<void> read(const OffsetRanges& windows, std::int64_t size, const std::function<bool()>& should_stop) {
    std::map<std::int32_t, PartitionScan> found;
    OffsetRanges rest = windows;
    const auto is_probe = [&](std::int32_t index) { return windows.at(index).end - windows.at(index).first > size; };
    const auto take = [&](const kafka::Received& record) {
      PartitionScan& part = found[record.partition];
      if (!is_probe(record.partition)) return examine(record, part);
      scans_[record.partition].found_offset = record.offset;
      return false;
    };
    auto status = browse_.reader.read(rest, take, should_stop);
    for (const auto& [index, window] : windows) {
      PartitionScan& scan = scans_[index];
      const bool has_record = found.contains(index);
      const bool is_empty = !has_record && rest[index].empty();
      const std::int64_t end = is_empty ? window.first : window.end;
      if (!browse_.newest_first || (has_record && !is_probe(index))) {
        scan.probe_length = 0;
        scan.found_offset = -1;
      } else if (scan.found_offset >= 0) {
        scan.probe_length = (end - scan.found_offset) / 2;
      } else {
        scan.probe_length = std::min(window.end - window.first, INT64_MAX / probe_growth) * probe_growth;
      }
      // Backwards, an unfinished window would leave a gap.
      if (browse_.newest_first && (!rest[index].empty() || (has_record && is_probe(index)))) continue;
      PartitionScan& part = found[index];
      if (browse_.newest_first) {
        scan.unread.end = part.matches.size() == limit_ ? part.matches.back().offset : window.first;
      } else {
        scan.unread.first = rest[index].first;
      }
      append(part, scan);
    }
    return status;
  }

  std::size_t examined() const { return examined_; }

  // Of the windows that have been read.
  SearchPage page() const {
    SearchPage page{.examined = examined_};
    std::map<std::int32_t, std::size_t> taken;
    std::set<std::pair<std::int64_t, std::int32_t>> heads;
    for (const auto& [index, scan] : scans_)
      if (!scan.matches.empty()) heads.emplace(scan.matches.front().rank, index);
    while (!heads.empty() && page.records.size() < limit_) {
      const std::int32_t index = heads.extract(heads.begin()).value().second;
      const auto& matches = scans_.at(index).matches;
      std::size_t& next = taken[index];
      page.records.push(matches[next].preview);
      if (++next < matches.size()) heads.emplace(matches[next].rank, index);
    }
    for (const auto& [index, scan] : scans_) {
      OffsetRange unread = scan.unread;
      const std::size_t next = taken[index];
      page.searched = page.searched + (next < scan.matches.size() ? scan.matches[next].before : scan.searched);
      if (next < scan.matches.size()) {
        const std::int64_t offset = scan.matches[next].offset;
        unread = browse_.newest_first ? OffsetRange{unread.first, offset + 1} : OffsetRange{offset, unread.end};
      }
      if (!unread.empty()) page.remaining[index] = unread;
    }
    return page;
  }

 private:
  // `part` is a window, whose records were counted in ascending order.
  void append(PartitionScan& part, PartitionScan& scan) const {
    for (Match& match : part.matches)
      match.before = scan.searched + (browse_.newest_first ? part.searched - match.before - one_match : match.before);
    const bool ends_at_match = browse_.newest_first && part.matches.size() == limit_;
    scan.searched = ends_at_match ? part.matches.back().before + one_match : scan.searched + part.searched;
    if (part.frontier != INT64_MIN) scan.frontier = part.frontier;
    std::ranges::move(part.matches, std::back_inserter(scan.matches));
  }

  std::int64_t last_rank_on_page() const {
    std::vector<std::int64_t> ranks;
    for (const auto& [index, scan] : scans_)
      for (const Match& match : scan.matches) ranks.push_back(match.rank);
    if (ranks.size() < limit_) return INT64_MAX;
    const auto last = ranks.begin() + static_cast<std::ptrdiff_t>(limit_) - 1;
    std::ranges::nth_element(ranks, last);
    return *last;
  }

  // Records arrive in ascending order in both directions.
  bool examine(const kafka::Received& record, PartitionScan& part) {
    ++examined_;
    const std::int64_t time = std::clamp<std::int64_t>(record.timestamp, 0, INT64_MAX - 1);
    const std::int64_t rank = browse_.newest_first ? -time : time;
    if (!browse_.newest_first || part.frontier == INT64_MIN) part.frontier = rank;
    const SearchTally before = part.searched;
    const std::size_t unevaluated = browse_.filter.unevaluated();
    const bool is_match = browse_.matches(record);
    part.searched = before + SearchTally{1, browse_.filter.unevaluated() - unevaluated};
    if (!is_match) return true;
    Match match{rank, record.offset, browse_.row(record).to_json(preview_bytes), before};
    if (!browse_.newest_first) {
      part.matches.push_back(std::move(match));
      return part.matches.size() < limit_;
    }
    part.matches.push_front(std::move(match));
    if (part.matches.size() > limit_) part.matches.pop_back();
    return true;
  }

  Browse& browse_;
  std::size_t limit_;
  std::map<std::int32_t, PartitionScan> scans_;
  std::size_t examined_ = 0;
};

}  // namespace

kafka::Result<SearchPage> search_records(Browse& browse, const OffsetRanges& ranges, std::size_t limit,
                                         const ShouldStopSearch& should_stop) {
  Search search(browse, ranges, limit);
  const std::function<SearchPage()> page = [&] { return search.page(); };
  const auto stops = [&] { return should_stop(search.examined(), page); };
  const auto partitions = std::max<std::int64_t>(std::ssize(ranges), 1);
  // With a filter, small windows would fetch the same batches many times.
  const std::int64_t first_size = browse.filter.empty() ? static_cast<std::int64_t>(limit) / partitions
                                                        : std::min<std::int64_t>(100'000 / partitions, 1000);
  // Backwards, a search that is stopped loses its unfinished windows.
  const std::int64_t size_max = std::clamp<std::int64_t>(all_windows_max / partitions, 1000, window_max);
  std::int64_t size = first_size + 1;
  for (OffsetRanges windows; !(windows = search.next_windows(size)).empty(); size = std::min(size * 4, size_max)) {
    HW_TRY(search.read(windows, size, stops));
    if (stops()) break;
  }
  return search.page();
}

}  // namespace highwater::console
