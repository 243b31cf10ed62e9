#include "cli/commands/start_offsets.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "cli/record_io/tool_consumer.h"
#include "client/consumer/list_offsets.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/io/linux/clock.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/times.h"

namespace highwater::tools {
namespace {

constexpr std::int64_t last_records_max = 10'000'000;  // their offsets are kept in memory
// 1973. A smaller number is more likely seconds, or an age without its unit.
constexpr std::int64_t plausible_time_min = 100'000'000'000;

std::optional<std::int64_t> parse_age(std::string_view text) {
  constexpr std::array<std::pair<char, std::int64_t>, 4> units{
      {{'s', 1000}, {'m', 60'000}, {'h', 3'600'000}, {'d', 86'400'000}}};
  for (const auto& [unit, ms] : units) {
    if (!text.ends_with(unit)) continue;
    const auto count = whole_number<std::int32_t>(text.substr(0, text.size() - 1));
    if (count && *count >= 0) return *count * ms;
  }
  return std::nullopt;
}

// parse_datetime() needs all fields, and three digits of milliseconds.
std::optional<std::int64_t> parse_partial_datetime(std::string_view text) {
  const std::size_t separator = text.find_first_of("T ");
  const std::string_view rest = separator == std::string_view::npos ? "00:00" : text.substr(separator + 1);
  const std::size_t zone = std::min(rest.find_first_of("Z+-"), rest.size());
  std::string time(rest.substr(0, zone));
  if (std::ranges::count(time, ':') == 1) time += ":00";
  if (!time.contains('.')) time += '.';
  time.resize(time.find('.') + 4, '0');
  const auto ms = parse_datetime(fmt::format("{}T{}{}", text.substr(0, separator), time, rest.substr(zone)));
  return ms ? std::optional(*ms) : std::nullopt;
}

struct LogRange {
  Offset first = 0;
  Offset end = 0;  // of what the isolation level lets a consumer read
};
using LogRanges = std::map<PartitionName, LogRange>;

Outcome<LogRanges> ask_log_ranges(Session& session, const PartitionNames& partitions, client::Isolation isolation) {
  HW_ASSIGN(const Offsets firsts, ask_all_offsets(session, partitions, OffsetTime::earliest));
  const client::ListedOffsets ends =
      session.wait(client::list_offsets(session.cluster(), partitions, client::latest_timestamp, isolation));
  LogRanges ranges;
  for (const auto& [partition, end] : ends) {
    if (!end)
      return std::unexpected(consumer_refusal(
          client::ConsumerError::of(end.error(), "Looking up the end offset of " + to_text(partition))));
    ranges[partition] = {firsts.at(partition), *end};
  }
  return ranges;
}

// Compaction and transaction markers leave gaps in the offsets, so the last records have to be counted. Reads ever
// larger ranges of each partition, backwards from its end.
class TailSearch final : private client::RecordSink {
 public:
  TailSearch(Session& session, const client::ConsumerOptions& options) : consumer_(session, options) {}

  io::Task<Outcome<Offsets>> run(LogRanges ranges, std::int64_t count) {
    for (const auto& [partition, range] : ranges) {
      tails_[partition] = {.first = range.first, .from = range.end, .to = range.end, .step = count, .missing = count};
      consumer_->assign({partition});
    }
    Offsets starts;
    for (advance(starts); !tails_.empty(); advance(starts)) {
      const auto polled = co_await consumer_.poll(*this);
      if (!polled) co_return std::unexpected(polled.error());
    }
    co_return starts;
  }

 private:
  struct Tail {
    Offset first = 0;
    Offset from = 0;  // [from, to) is being read
    Offset to = 0;
    std::int64_t step = 0;
    std::int64_t missing = 0;       // after the records at `to` and beyond
    std::deque<Offset> found = {};  // the last ones in [from, to), at most `missing`
  };

  void advance(Offsets& starts) {
    for (auto each = tails_.begin(); each != tails_.end();) {
      auto& [partition, tail] = *each;
      if (tail.from < tail.to && consumer_->buffer().position(partition).value_or(no_offset) < tail.to) {
        ++each;
        continue;
      }
      tail.missing -= std::ssize(tail.found);
      if (tail.missing == 0 || tail.from <= tail.first) {
        starts[partition] = tail.found.empty() ? tail.from : tail.found.front();
        (void)consumer_->pause({partition});
        each = tails_.erase(each);
        continue;
      }
      tail.found.clear();
      tail.to = std::exchange(tail.from, std::max(tail.first, tail.from - tail.step));
      tail.step = std::min(tail.step, INT64_MAX / 4) * 4;
      (void)consumer_->seek(partition, tail.from);
      ++each;
    }
  }

  void begin(const client::FetchedBatches& source) override {
    const auto found = tails_.find({source.topic, source.partition});
    current_ = found == tails_.end() ? nullptr : &found->second;
  }

  bool accept(const client::FetchedBatches& /*source*/, const client::FetchedRecord& fetched) override {
    if (current_ == nullptr || fetched.record.offset >= current_->to) return true;
    current_->found.push_back(fetched.record.offset);
    if (std::ssize(current_->found) > current_->missing) current_->found.pop_front();
    return true;
  }

  std::map<PartitionName, Tail> tails_;
  Tail* current_ = nullptr;  // during a poll
  ToolConsumer consumer_;
};

Outcome<Offsets> start_at_offset(const LogRanges& ranges, Offset offset) {
  if (offset < 0) return terse("--offset must not be negative. For the last records, use --last.");
  Offsets starts;
  for (const auto& [partition, range] : ranges) {
    if (offset > range.end)
      return terse(fmt::format("{} has no offset {}: it ends at {}.", to_text(partition), offset, range.end));
    if (offset < range.first)
      complain("The records of {} before offset {} have been deleted.\n", to_text(partition), range.first);
    starts[partition] = std::max(offset, range.first);
  }
  return starts;
}

}  // namespace

Outcome<std::int64_t> parse_start_time(std::string_view text, std::int64_t now_ms) {
  if (const auto ms = whole_number<std::int64_t>(text); ms && *ms >= plausible_time_min) return *ms;
  // Negative times have special meanings for brokers.
  if (const auto age = parse_age(text)) return std::max<std::int64_t>(now_ms - *age, 0);
  if (const auto ms = parse_partial_datetime(text)) return std::max<std::int64_t>(*ms, 0);
  return terse(
      fmt::format("--since takes a time such as 2026-01-31T09:00:00+01:00, an age such as 30s, 15m, 2h or 7d, or "
                  "milliseconds since 1970, not '{}'.",
                  shown(text)));
}

bool has_start_option(const Arguments& arguments) {
  return arguments.has("--offset") || arguments.has("--since") || arguments.has("--last");
}

Outcome<Offsets> find_start_offsets(Session& session, const Arguments& arguments, const PartitionNames& partitions,
                                    const client::ConsumerOptions& options) {
  if (!has_start_option(arguments)) return Offsets();
  // An offset behind an open transaction exists, although it cannot be read yet.
  const auto isolation = arguments.has("--offset") ? client::Isolation::read_uncommitted : options.fetch.isolation;
  // Before the lookup by time, so that a record that arrives in between is not skipped.
  HW_ASSIGN(const LogRanges ranges, ask_log_ranges(session, partitions, isolation));
  if (const auto offset = arguments.long_integer("--offset")) return start_at_offset(ranges, *offset);
  if (const auto count = arguments.long_integer("--last")) {
    if (*count < 0 || *count > last_records_max)
      return terse(fmt::format("--last/-l takes a number from 0 to {}, not {}.", last_records_max, *count));
    TailSearch search(session, options);
    return session.wait(search.run(ranges, *count));
  }
  HW_ASSIGN(const std::int64_t time, parse_start_time(arguments.text("--since").value_or(""), io::read_wall().ms));
  HW_ASSIGN(Offsets starts, ask_all_offsets(session, partitions, time));
  for (const auto& [partition, range] : ranges) {
    Offset& start = starts.try_emplace(partition, no_offset).first->second;
    if (start == no_offset) start = range.end;
  }
  return starts;
}

}  // namespace highwater::tools
