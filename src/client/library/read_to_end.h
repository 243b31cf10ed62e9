// Reads partitions up to given offsets with a kafka::Consumer that is in no group. It uses only the public API, so the
// streams library can have it too.
#pragma once

#include <fmt/core.h>
#include <highwater/client.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/protocol/api/error_code.h"

namespace highwater::kafka {

struct ReadRange {
  // The offset after those that were visited. Without one at first, the consumer's position or auto.offset.reset
  // decides where the read begins.
  std::optional<std::int64_t> next = {};
  std::int64_t end = 0;       // exclusive
  std::string topic_id = {};  // if it is empty, that of the first fetch
  bool is_skipped = false;    // by the visitor

  bool is_done() const { return is_skipped || next.value_or(0) >= end; }
};

enum class AfterRecord : std::uint8_t { go_on, skip_partition, stop };

// One read, which a later call with the same consumer continues if it was stopped.
struct TopicRead {
  std::map<Partition, ReadRange> ranges = {};
  // The read fails if no range advances for so long. The default outlasts the transaction of a crashed producer.
  std::optional<Milliseconds> stall_limit = Milliseconds(60'000);
  std::optional<Milliseconds> time_limit = {};  // of one call
  // Asked after each poll, and each second within the records of one.
  std::function<bool()> should_stop = {};
  // Markers of transactions end no poll, so this is also how late an end behind them is noticed.
  Milliseconds poll_time{20};
  bool is_assigned = false;  // otherwise the call assigns the partitions, and seeks each `next`
  std::optional<Instant> advanced_at = {};
  std::function<Instant()> now = io::read_monotonic;

  static TopicRead up_to(const Offsets& ends) {
    TopicRead read;
    for (const auto& [partition, end] : ends) read.ranges[partition].end = end;
    return read;
  }
  Partitions unread() const {
    Partitions partitions;
    for (const auto& [partition, range] : ranges)
      if (!range.is_done()) partitions.insert(partitions.end(), partition);
    return partitions;
  }
  bool is_done() const {
    return std::ranges::all_of(ranges, [](const auto& entry) { return entry.second.is_done(); });
  }
};

using RecordVisitor = std::function<AfterRecord(const Received&)>;

// The steps of read_to_end().
template <class Source>
class RangeReader {
 public:
  RangeReader(Source& consumer, TopicRead& read) : consumer_(consumer), read_(read), open_(read.unread()) {}

  Result<void> run(const RecordVisitor& visit) {
    if (open_.empty()) return {};
    HW_TRY(start());
    const Instant began_at = read_.now();
    if (!read_.advanced_at) read_.advanced_at = began_at;
    HW_TRY(follow_positions());
    while (!open_.empty()) {
      HW_ASSIGN(const auto records, consumer_.poll(read_.poll_time));
      HW_ASSIGN(const bool goes_on, deliver(records, visit));
      HW_TRY(follow_positions());
      if (!goes_on || open_.empty()) break;
      if (has_passed(*read_.advanced_at, read_.stall_limit))
        return timed_out("has not advanced for", *read_.stall_limit, "a transaction may be open");
      if (has_passed(began_at, read_.time_limit)) return timed_out("was not read to its end in", *read_.time_limit, {});
      if (read_.should_stop && read_.should_stop()) break;
    }
    return {};
  }

 private:
  Result<void> start() {
    if (!std::exchange(read_.is_assigned, true)) {
      HW_TRY(consumer_.assign(open_));
      for (const Partition& partition : open_) {
        const ReadRange& range = read_.ranges.at(partition);
        if (range.next) HW_TRY(consumer_.seek_to(partition, {range.topic_id, *range.next}));
      }
    }
    return consumer_.resume(open_);
  }

  // Returns false if the read was stopped. The consumer goes back to each partition's first record that was left out.
  template <class Polled>
  Result<bool> deliver(const Polled& records, const RecordVisitor& visit) {
    Offsets left_out;
    Partition partition{.index = -1};
    ReadRange* range = nullptr;
    bool goes_on = true;
    Instant asked_at = read_.now();
    for (const Received& record : records) {
      if (record.partition != partition.index || record.topic != partition.topic) {
        partition = {std::string(record.topic), record.partition};
        range = open_.contains(partition) ? &read_.ranges.at(partition) : nullptr;
        if (range != nullptr) HW_TRY(check_topic_id(partition, *range));
      }
      if (!goes_on || range == nullptr || range->is_skipped || record.offset >= range->end) {
        left_out.try_emplace(partition, record.offset);
        continue;
      }
      range->next = record.offset + 1;
      has_advanced_ = true;
      const AfterRecord after = visit(record);
      range->is_skipped = after == AfterRecord::skip_partition;
      goes_on = after != AfterRecord::stop;
      if (!goes_on || !read_.should_stop || !has_passed(asked_at, Milliseconds(1000))) continue;
      goes_on = !read_.should_stop();
      asked_at = read_.now();
    }
    for (const auto& [unvisited, offset] : left_out) {
      HW_TRY(consumer_.seek(unvisited, offset));
      if (!open_.contains(unvisited)) HW_TRY(consumer_.pause({unvisited}));
    }
    return goes_on;
  }

  // A range may end with markers, aborted records or compacted offsets, which only move the position.
  Result<void> follow_positions() {
    Partitions done;
    for (const Partition& partition : open_) {
      ReadRange& range = read_.ranges.at(partition);
      HW_TRY(check_topic_id(partition, range));
      // Without a lag, the position may be unknown, and position() would wait for a broker.
      if (!range.next && !consumer_.lag(partition)) continue;
      if (const Result<std::int64_t> position = consumer_.position(partition)) {
        const std::int64_t next = std::min(*position, range.end);
        if (std::exchange(range.next, next) != next) has_advanced_ = true;
      }
      if (range.is_done()) done.insert(partition);
    }
    if (std::exchange(has_advanced_, false)) read_.advanced_at = read_.now();
    for (const Partition& partition : done) open_.erase(partition);
    return done.empty() ? Result<void>() : consumer_.pause(done);
  }

  // By default, the consumer goes on in a new topic of the same name, where the end means nothing.
  Result<void> check_topic_id(const Partition& partition, ReadRange& range) const {
    const std::string id = consumer_.topic_id(partition);
    if (range.topic_id.empty()) range.topic_id = id;
    if (id.empty() || id == range.topic_id) return {};
    return std::unexpected(Error{.kind = Error::Kind::refused,
                                 .code = api::wire_code(api::ErrorCode::unknown_topic_id),
                                 .text = fmt::format("Topic '{}' was deleted and created again", partition.topic)});
  }

  bool has_passed(Instant since, std::optional<Milliseconds> limit) const {
    return limit && (read_.now() - since).ms() >= limit->count();
  }

  std::unexpected<Error> timed_out(std::string_view what, Milliseconds limit, std::string_view guess) const {
    const std::optional<Error> trouble = consumer_.trouble();
    if (trouble && !trouble->is_transient()) return std::unexpected(*trouble);
    const std::string_view cause = trouble ? std::string_view(trouble->text) : guess;
    return std::unexpected(
        Error{.kind = Error::Kind::timed_out,
              .code = trouble ? trouble->code : std::int16_t{0},
              .text = fmt::format("Partition {} of topic '{}' {} {} s{}{}", open_.begin()->index, open_.begin()->topic,
                                  what, limit.count() / 1000, cause.empty() ? "" : ": ", cause)});
  }

  Source& consumer_;
  TopicRead& read_;
  Partitions open_;  // those of read_.ranges that are not done; the others are paused
  bool has_advanced_ = false;
};

// Visits the records of the ranges, and none beyond their ends, until all are done or the read is stopped. Only
// TopicRead::is_done() tells those two apart. Afterwards the consumer's positions are behind the visited records.
//
// When a limit has passed, the error is the consumer's trouble() if that needs a person, and otherwise `timed_out` with
// its text. A topic that is deleted stalls the read, and one that is created again fails it with UNKNOWN_TOPIC_ID.
template <class Source>
Result<void> read_to_end(Source& consumer, TopicRead& read, const RecordVisitor& visit) {
  return RangeReader<Source>(consumer, read).run(visit);
}

}  // namespace highwater::kafka
