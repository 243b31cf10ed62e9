#include "connect/runtime/tasks/sink_gaps.h"

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/api/gap_causes.h"
#include "connect/api/table_sink.h"

namespace highwater::connect {
namespace {

Json key_of_gap(const SinkGaps::Gap& gap) { return Json::object({{"cause", gap.cause}, {"table", gap.table}}); }

Json key_of_repair() { return Json::object({{"repair", true}}); }

}  // namespace

Result<SinkGaps::Stored> SinkGaps::read_all() {
  HW_ASSIGN(const SourceOffsets stored, store_.read(name_));
  std::vector<Gap> gaps;
  for (const auto& [id, entry] : stored)
    if (!entry.offset["reason"].text().empty())
      gaps.push_back({{.table = entry.partition["table"].text(),
                       .reason = entry.offset["reason"].text(),
                       .cause = entry.partition["cause"].text(),
                       .since_ms = entry.offset["time_ms"].as_int().value_or(0)},
                      static_cast<int>(std::clamp<std::int64_t>(entry.offset["task"].as_int().value_or(0), 0,
                                                                max_tasks_per_connector))});
  const auto repair = stored.find(partition_id(key_of_repair()));
  return Stored{std::move(gaps), repair == stored.end() ? 0 : repair->second.offset["until_ms"].as_int().value_or(0)};
}

Result<std::vector<SinkGaps::Gap>> SinkGaps::read() {
  HW_ASSIGN(Stored stored, read_all());
  return std::move(stored.gaps);
}

Result<void> SinkGaps::set_repair(std::int64_t until_ms) {
  const SourceOffset entry{key_of_repair(), until_ms == 0 ? Json() : Json::object({{"until_ms", until_ms}})};
  return store_.write(name_, {&entry, 1});
}

Result<void> SinkGaps::set(const Gap& gap) {
  const auto is_same = [&](const Gap& other) { return other.table == gap.table && other.cause == gap.cause; };
  if (gap.reason.empty()) return remove_if(is_same);
  if (gap.cause == adopted_gap) {
    HW_ASSIGN(const SourceOffsets stored, store_.read(name_));
    if (stored.contains(partition_id(key_of_gap(gap)))) return {};
  }
  HW_ASSIGN(const std::vector<Gap> gaps, read());
  if (std::ranges::any_of(gaps, is_same) ? recurs_in_backlog(gap.cause) : gaps.size() >= max_gaps) return {};
  const SourceOffset entry{key_of_gap(gap),
                           Json::object({{"reason", gap.reason}, {"task", gap.task}, {"time_ms", gap.since_ms}})};
  return store_.write(name_, {&entry, 1});
}

Result<void> SinkGaps::remove_if(const std::function<bool(const Gap&)>& matches) {
  HW_ASSIGN(const std::vector<Gap> gaps, read());
  std::vector<SourceOffset> removed;
  for (const Gap& gap : gaps)
    if (matches(gap))
      removed.push_back({key_of_gap(gap), gap.cause == adopted_gap ? Json::object({{"reason", ""}}) : Json()});
  return removed.empty() ? Result<void>() : store_.write(name_, removed);
}

}  // namespace highwater::connect
