#include "mirror/copier/progress.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

namespace highwater::mirror {
namespace {

constexpr std::array<std::string_view, 7> fault_names{"truncated", "overtaken", "tombstones",    "corrupt",
                                                      "recreated", "deleted",   "target_changed"};
constexpr std::int64_t source_end_age_max_ms = 5000;

}  // namespace

std::string_view Fault::name() const { return fault_names.at(static_cast<std::size_t>(kind)); }

Json Checkpoint::to_json() const {
  Json json = Json::object();
  if (point) json = Json::object({{"end", point->end}, {"position", point->position}, {"epoch", point->epoch}});
  json.add("source_end", source_end);
  json.add("source_end_ms", source_end_ms);
  json.add("complete_ms", complete_ms);
  json.add("safe_ms", safe_ms);
  if (needs_audit) json.add("needs_audit", true);
  if (audit_from > 0) json.add("audit_from", audit_from);
  if (fault && fault->is_stored()) {
    json.add("fault", fault->name());
    json.add("fault_offset", fault->offset);
  }
  Json ranges = Json::array();
  for (const auto& [from, to] : lost) ranges.push(Json::array({from, to}));
  if (!lost.empty()) json.add("lost", ranges.dump());
  return json;
}

Checkpoint Checkpoint::from_json(const Json& json) {
  const auto number = [](const Json& value, std::int64_t lowest) {
    return std::clamp(value.as_int().value_or(lowest), lowest, offset_max);
  };
  Checkpoint read{.source_end = number(json["source_end"], no_offset),
                  .source_end_ms = number(json["source_end_ms"], 0),
                  .complete_ms = number(json["complete_ms"], 0),
                  .safe_ms = number(json["safe_ms"], 0),
                  .needs_audit = json["needs_audit"].as_bool().value_or(false),
                  .audit_from = number(json["audit_from"], 0)};
  if (const Offset end = number(json["end"], no_offset); end != no_offset)
    read.point = CopyPoint{end, number(json["position"], end), static_cast<Epoch>(number(json["epoch"], no_epoch))};
  const auto* const name = std::ranges::find(fault_names, std::string_view(json["fault"].text()));
  if (name != fault_names.end() && read.point)
    read.fault = Fault{static_cast<Fault::Kind>(name - fault_names.begin()), number(json["fault_offset"], 0)};
  const Json ranges = Json::parse(json["lost"].text()).value_or(Json());
  for (const Json& range : ranges.items()) read.lost.emplace_back(number(range.at(0), 0), number(range.at(1), 0));
  return read;
}

void Checkpoint::accept_fault() {
  if (!fault || !fault->is_acceptable() || !point) return;
  if (fault->kind == Fault::Kind::tombstones) {
    audit_from = point->end;
    needs_audit = false;
  } else if (fault->offset > point->position) {
    lost.emplace_back(point->position, fault->offset);
    if (lost.size() > lost_ranges_max) {
      lost[1].first = lost[0].first;
      lost.erase(lost.begin());
    }
    point = CopyPoint{point->end, fault->offset, no_epoch};
  }
  fault.reset();
}

std::optional<std::int64_t> Progress::lag(std::int64_t now_ms) const {
  if (!point || source_end == no_offset) return std::nullopt;
  if (state != State::ended && now_ms - source_end_ms > source_end_age_max_ms) return std::nullopt;
  // The source's offsets no longer count the same records.
  if (fault && (fault->kind == Fault::Kind::truncated || fault->kind == Fault::Kind::recreated)) return std::nullopt;
  return std::max<std::int64_t>(0, source_end - point->position);
}

std::optional<std::int64_t> Progress::lag_ms(std::int64_t now_ms) const {
  const auto behind = lag(now_ms);
  if (!behind || *behind == 0) return behind;
  const std::int64_t since_ms = complete_ms > 0 ? complete_ms : last_timestamp;
  if (since_ms <= 0) return std::nullopt;
  return std::max<std::int64_t>(0, (state == State::ended ? source_end_ms : now_ms) - since_ms);
}

std::string acceptance_of(std::string_view topic, std::int32_t partition, const Fault& fault) {
  return fmt::format("{}-{}@{}", topic, partition, fault.offset);
}

std::string describe_fault(std::string_view topic, std::int32_t partition, const Checkpoint& checkpoint) {
  if (!checkpoint.fault) return "";
  const Fault& fault = *checkpoint.fault;
  const CopyPoint point = checkpoint.point.value_or(CopyPoint());
  const std::string name = fmt::format("{}-{}", topic, partition);
  const std::string accept = fmt::format("add {} to mirror.accept.loss", acceptance_of(topic, partition, fault));
  constexpr std::string_view copy_or_keep =
      "Delete the target topic to copy it again, or fail the topic over to keep the copy";
  switch (fault.kind) {
    case Fault::Kind::truncated:
      return fmt::format(
          "The source's log of {} was truncated or replaced: it differs from the copy at offset {}, and the copy ends "
          "at offset {}. {}",
          name, fault.offset, point.end, copy_or_keep);
    case Fault::Kind::overtaken:
      return fmt::format("The source deleted offsets {} to {} of {} before they were copied. To go on without them, {}",
                         point.position, fault.offset - 1, name, accept);
    case Fault::Kind::tombstones:
      return fmt::format(
          "The source removed tombstones of {} before they were copied, so the copy keeps deleted keys, the first at "
          "offset {}. Delete the target topic to copy it again, or, to keep those keys, {}",
          name, fault.offset, accept);
    case Fault::Kind::corrupt:
      return fmt::format("The source's batch at offset {} of {} is corrupt. Repair the source, then restart the task",
                         fault.offset, name);
    case Fault::Kind::recreated:
      return fmt::format("The source topic of {} was deleted and created again; the copy ends at offset {}. {}", name,
                         point.end, copy_or_keep);
    case Fault::Kind::deleted:
      return fmt::format(
          "The source no longer has {}; the copy ends at offset {}. Delete the target topic, or fail it over to keep "
          "it",
          name, point.end);
    case Fault::Kind::target_changed:
      break;
  }
  return fmt::format(
      "The target topic of {} was deleted, or its setting highwater.mirror was changed, at offset {}. {}", name,
      point.end, copy_or_keep);
}

}  // namespace highwater::mirror
