// Sorts a partition whose records do not tell who wrote them, by time and then offset. It divides the partition into
// blocks of offsets, and remembers only the earliest record of those that do not fit in memory. Pure.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <queue>
#include <span>
#include <vector>

#include "streams/runtime/ordered_buffer.h"
#include "streams/runtime/progress_tracker.h"
#include "streams/runtime/record_queue.h"

namespace highwater::streams {

class TimeSorter final : public OrderedBuffer {
 public:
  // Must give the same time whenever a record is read.
  using TimeOf = std::function<std::int64_t(const kafka::Received&)>;

  // In a table, a row that a later one of its key has overtaken is skipped, as compaction could do.
  enum class Content : std::uint8_t { stream, table };

  // Cursors override `content`.
  TimeSorter(TimeOf time_of, std::int64_t start, const Cursors& cursors, Content content = Content::stream);
  // For a topic that has other records from `end` on.
  static Cursors cursors_below(Cursors cursors, std::int64_t end);

  void note_frontier(const Frontier& frontier) override { may_forget_keys_ = !frontier.has_regressed; }
  void add(std::span<const kafka::Received> records, std::size_t limit) override;
  void advance(std::int64_t position) override;
  std::optional<std::int64_t> take_seek(Goal goal) override;
  bool must_read() override { return !peek() || (read_ < scanned_ && refill_bytes_ > 0); }
  void unload() override;

  std::optional<Head> peek() override;
  const kafka::Received& front() override;
  void pop() override;
  bool is_empty() const override { return blocks_.empty(); }
  bool has_gap() const override { return true; }
  bool has_read(std::int64_t offset) const override { return scanned_ >= offset; }

  std::int64_t position() const override { return blocks_.empty() ? scanned_ : blocks_.begin()->first; }
  Waiting waiting() const override;
  // Never empty.
  Cursors cursors() const override;
  std::size_t bytes() const override { return bytes_; }

 private:
  struct Key {
    std::int64_t time = 0;
    std::int64_t offset = 0;

    auto operator<=>(const Key&) const = default;
  };
  struct Block {
    std::int64_t end = 0;
    Key first;                             // none of its unprocessed records is lower; exact while it has records
    std::unique_ptr<RecordQueue> records;  // sorted and not empty, or null
  };
  using Blocks = std::map<std::int64_t, Block>;  // by first offset
  struct Later {
    bool operator()(Blocks::iterator a, Blocks::iterator b) const { return b->second.first < a->second.first; }
  };
  // The records before `end` are processed up to `last`.
  struct Step {
    std::int64_t end = 0;
    Key last;
  };
  static constexpr std::int32_t first_cursor = 1'000;
  static constexpr std::size_t max_steps = 32;

  // Each arrival of earlier records adds a step. While there are too many steps or keys, the first block goes next.
  bool is_draining() const { return steps_.size() >= max_steps || has_too_many_keys_; }
  // After a restart, until it has seen all records that were processed.
  bool is_rescanning() const { return !steps_.empty() && scanned_ < steps_.back().end; }
  std::size_t max_keys() const { return std::max<std::size_t>(limit_ / 16, 16); }
  void note_passed(const kafka::Received& record);
  bool is_overtaken(const kafka::Received& record) const;
  void limit_keys();
  bool is_processed(Key key) const;
  void take(std::span<const kafka::Received> records, std::int64_t end);
  void load(std::span<const kafka::Received> records, std::int64_t begin, std::int64_t end);
  void evict(std::size_t limit);
  void join_unloaded_blocks();
  std::optional<Blocks::iterator> lowest();

  TimeOf time_of_;
  Content content_;
  Blocks blocks_;  // disjoint; they hold all unprocessed records before scanned_
  std::priority_queue<Blocks::iterator, std::vector<Blocks::iterator>, Later> heap_;  // all but current_
  std::optional<Blocks::iterator> current_;  // the lowest, or if is_pinned_ the one with the front
  bool is_heap_valid_ = true;
  bool is_pinned_ = false;
  std::int64_t pinned_end_ = 0;  // the front is the lowest record before this offset
  std::vector<Step> steps_;      // `end` increases and `last` decreases
  absl::flat_hash_map<std::uint64_t, std::int64_t>
      passed_;                    // the highest processed offset, by the hash of a table's key
  bool may_forget_keys_ = false;  // no writer's timestamps go back, so none is overtaken
  bool has_too_many_keys_ = false;
  std::int64_t read_;
  std::int64_t scanned_;
  std::size_t bytes_ = 0;
  std::size_t limit_ = 0;
  std::size_t record_bytes_ = 1;   // on average, in the last block
  std::int64_t refill_bytes_ = 0;  // still to load after a seek, so that seeks are rare
};

}  // namespace highwater::streams
