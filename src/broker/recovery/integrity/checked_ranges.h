// The ranges of open segment files that a second reader has checked, so that further ones get them unseen. A range
// counts only while its io::PageWatch shows that the page cache holds the very bytes that were checked. Eviction,
// truncation and another program's writes end that, and a repaired or compacted segment is another file.
//
// A range has its own list of batch positions, because the offset index has no checksum. One per core. The ranges that
// were not used for the longest time go when PageCacheShare's limits are reached, and after five minutes.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "broker/engine/log/storage/commit/tail.h"
#include "broker/engine/log/storage/files/open_files.h"
#include "broker/engine/log/storage/segments/batch_rules.h"
#include "broker/engine/log/storage/segments/segment_index.h"
#include "broker/engine/log/storage/transactions/txn_index_check.h"
#include "broker/recovery/integrity/page_cache_share.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class CheckedRanges final : private io::TurnEndHook {
 public:
  CheckedRanges(io::Reactor& reactor, PageCacheShare& share)
      : reactor_(reactor), share_(share), tasks_(reactor.ready()) {}

  // `read` is one slice of sound batches, with its watch. They are what a read from `first` begins with.
  void add(const PooledFile& file, const LogRead& read, Offset first, const BatchRules& rules);
  // A part of the file, if enough is checked there. With `transactions`, it has no transactional batch whose outcome is
  // not confirmed. It may end up to 32 KiB earlier than the limits allow.
  std::optional<LogRead> find(const PooledFile& file, const ReadLimits& limits, const BatchRules& rules,
                              const TxnIndexCheck* transactions);

  bool has_ranges_in(const PooledFile& file) const { return by_file_.contains(&file); }

  // The ranges that watch any of these bytes.
  void forget(const PooledFile& file, std::uint64_t begin, std::uint64_t end);
  void forget(const PooledFile& file);

 private:
  // The rules that can become stricter, with another replica or another cleanup policy.
  struct Strictness {
    explicit Strictness(const BatchRules& rules)
        : checks_epochs(!rules.epochs.entries().empty()), is_compacted(rules.is_compacted), gaps(rules.gaps) {}
    bool operator==(const Strictness&) const = default;

    bool checks_epochs;
    bool is_compacted;
    Gaps gaps;
  };
  struct Range {
    const PooledFile* file = nullptr;
    std::shared_ptr<const io::PageWatch> pages;
    // At least two; the first and the last are the range's ends. The batches before a mark's position have lower
    // offsets, and the next one reaches its offset. Between two marks lie one batch or less than 32 KiB.
    std::vector<OffsetPosition> marks;
    Strictness strictness;
    bool has_transactions = false;
    Instant used_at;
  };
  using Place = std::list<Range>::iterator;
  using Places = std::vector<Place>;  // of one file, by position; they do not overlap

  void make_room(Places& places, OffsetPosition begin, OffsetPosition end);
  std::shared_ptr<const io::PageWatch> take(Place place);
  void remove_oldest();
  io::Task<void> expire();
  void at_turn_end() override;

  io::Reactor& reactor_;
  PageCacheShare& share_;
  std::list<Range> by_use_;  // the least recently used one first
  std::map<const PooledFile*, Places> by_file_;
  std::uint64_t watched_bytes_ = 0;
  std::vector<std::shared_ptr<const io::PageWatch>> released_;  // too many to unmap on the loop
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
