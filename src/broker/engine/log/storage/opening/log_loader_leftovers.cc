// Finishes the deletions, compactions and splits that a crash has interrupted in the folder of a log.
#include <algorithm>
#include <set>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/opening/log_loader.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/engine/log/storage/segments/segment_writer.h"
#include "common/foundation/base/planted.h"
#include "common/foundation/base/try.h"

namespace highwater::engine {

namespace {

bool is_index(std::string_view kind) {
  return kind == suffix::index || kind == suffix::time_index || kind == suffix::txn_index;
}
bool is_of_segment(std::string_view kind) { return kind == suffix::log || is_index(kind); }

// "00000000000000000005.log.swap" takes the place of a segment's file. Whatever else ends so is nobody's: it stays, and
// names nothing that would have to go.
bool is_swap(std::string_view kind) {
  return kind.ends_with(suffix::swap) && is_of_segment(kind.substr(0, kind.size() - suffix::swap.size()));
}

}  // namespace

// .deleted: on their way out. .cleaned: a compaction that was not finished. .swap: one that was, not yet in place;
// those at or above the first .cleaned belong to an unfinished split (KAFKA-6264).
io::Task<Loaded<void>> LogLoader::clean_up(const std::vector<io::DirectoryEntry>& entries) {
  Offset first_cleaned = INT64_MAX;
  std::vector<std::string> swaps;
  std::vector<std::string> others;
  std::vector<std::string> doomed;
  std::set<Offset> logs;
  for (const io::DirectoryEntry& entry : entries) {
    if (entry.is_directory || entry.name == extents_name || entry.name == local_start_name) continue;
    const auto name = parse_offset_file_name(entry.name);
    if (entry.name.ends_with(suffix::deleted)) {
      if (name.has_value() && name->suffix == std::string(suffix::log).append(suffix::deleted))
        deleted_logs_.insert(name->offset);
      if (!entry.name.ends_with(".checkpoint.deleted")) doomed.push_back(entry.name);
    } else if (entry.name.ends_with(suffix::cleaned)) {
      if (name.has_value()) first_cleaned = std::min(first_cleaned, name->offset);
      doomed.push_back(entry.name);
    } else if (name.has_value() && is_swap(name->suffix)) {
      swaps.push_back(entry.name);
    } else if (name.has_value() && is_of_segment(name->suffix)) {
      others.push_back(entry.name);
      if (name->suffix == suffix::log) logs.insert(name->offset);
    }
  }
  std::vector<std::string> unfinished;
  std::erase_if(swaps, [&](const std::string& swap) {
    if (parse_offset_file_name(swap)->offset < first_cleaned) return false;
    unfinished.push_back(swap);
    return true;
  });
  for (const std::string& name : unfinished) {
    HW_CO_TRY(co_await remove(join_path(state_.directory, name)));
  }
  if (!unfinished.empty()) {
    // A .swap without a .cleaned beside it counts as finished. So these must be gone from the disk before a .cleaned
    // goes.
    HW_CO_TRY(co_await sync_folder());
  }
  if (swaps.empty()) {
    const std::set<std::string> leaving(doomed.begin(), doomed.end());
    first_orphans_.clear();
    for (const std::string& other : others) {
      const auto name = parse_offset_file_name(other);
      if (!is_index(name->suffix) || logs.contains(name->offset)) continue;
      const bool is_deleted = leaving.contains(offset_file_name(name->offset, suffix::log).append(suffix::deleted));
      const bool is_first = !logs.empty() && name->offset < *logs.begin();
      (is_first && !is_deleted ? first_orphans_ : doomed).push_back(other);
    }
    // The indexes go before the `.deleted` files that explain them.
    std::ranges::reverse(doomed);
  }
  for (const std::string& name : doomed) {
    HW_CO_TRY(co_await remove(join_path(state_.directory, name)));
  }
  if (swaps.empty()) co_return Loaded<void>{};
  is_folder_changed_ = true;
  co_return co_await finish_swaps(std::move(swaps), std::move(others));
}

// Removes the segments that the .swap files replace, then renames the .swap files. When several of them replace one
// segment, an interrupted start may have renamed some already, and those must stay. So a segment is removed only if its
// base offset lies within one of the .swap files that are left.
io::Task<Loaded<void>> LogLoader::finish_swaps(std::vector<std::string> swaps, std::vector<std::string> others) {
  OpenFiles& files = state_.shared.files;
  std::vector<std::pair<Offset, Offset>> replaced;
  for (const std::string& swap : swaps) {
    const auto name = parse_offset_file_name(swap);
    if (!name->suffix.starts_with(suffix::log)) continue;
    const std::string path = join_path(state_.directory, swap);
    PooledFile file(state_.shared.files, path);
    const auto size = co_await size_of(file);
    if (!size.has_value()) co_return std::unexpected(broken(path, size.error()));
    Offset& past = replaced.emplace_back(name->offset, name->offset + 1).second;  // it may be empty
    SegmentScanner scanner(state_.reactor, file, 0, *size);
    // A damaged batch, which a split takes along, may name any offset: what lies there is not replaced.
    const auto visit = [&](const records::RawBatch& batch) {
      if (is_intact(batch)) past = std::max(past, log::facts_of(batch).last_offset + 1);
      return true;
    };
    const auto read = co_await scanner.for_each(visit);
    if (!read.has_value()) co_return std::unexpected(broken(path, read.error()));
  }
  for (const std::string& other : others) {
    const auto name = parse_offset_file_name(other);
    const bool is_replaced = std::ranges::any_of(
        replaced, [&name](const auto& one) { return name->offset >= one.first && name->offset < one.second; });
    if (!is_replaced || HW_PLANTED("exchange_half_finished")) continue;
    HW_CO_TRY(co_await remove(join_path(state_.directory, other)));
  }
  for (std::string& swap : swaps) swap = join_path(state_.directory, swap.substr(0, swap.size() - suffix::swap.size()));
  const auto done = co_await complete_swap(files, std::move(swaps));
  if (!done.has_value()) co_return std::unexpected(broken(state_.directory, done.error()));
  co_return Loaded<void>{};
}

}  // namespace highwater::engine
