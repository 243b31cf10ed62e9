#include "mirror/machine/checkpoint.h"

#include <algorithm>
#include <array>

namespace highwater::mirror {
namespace {

constexpr std::array<std::string_view, 7> fault_names{"truncated", "overtaken", "tombstones",    "corrupt",
                                                      "recreated", "deleted",   "target_changed"};

}  // namespace

std::string_view Fault::name() const { return fault_names.at(static_cast<std::size_t>(kind)); }

Json Checkpoint::to_json() const {
  Json json = Json::object();
  if (point) json = Json::object({{"end", point->end}, {"position", point->position}, {"epoch", point->epoch}});
  // The new topic's end says nothing about what the copy lacks.
  json.add("source_end", fault && fault->kind == Fault::Kind::recreated ? no_offset : source_end);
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
  if (purged_below > 0) json.add("purged_below", purged_below);
  if (set_aside) {
    json.add("set_aside_from", set_aside->first);
    json.add("set_aside_to", set_aside->second);
  }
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
                  .audit_from = number(json["audit_from"], 0),
                  .purged_below = number(json["purged_below"], 0)};
  if (json.contains("set_aside_to"))
    read.set_aside = {number(json["set_aside_from"], 0), number(json["set_aside_to"], 0)};
  if (const Offset end = number(json["end"], no_offset); end != no_offset)
    read.point = CopyPoint{end, number(json["position"], end), static_cast<Epoch>(number(json["epoch"], no_epoch))};
  const auto* const name = std::ranges::find(fault_names, std::string_view(json["fault"].text()));
  if (name != fault_names.end() && read.point)
    read.fault = Fault{static_cast<Fault::Kind>(name - fault_names.begin()), number(json["fault_offset"], 0)};
  const Json ranges = Json::parse(json["lost"].text()).value_or(Json());
  for (const Json& range : ranges.items()) read.lost.emplace_back(number(range.at(0), 0), number(range.at(1), 0));
  return read;
}

}  // namespace highwater::mirror
