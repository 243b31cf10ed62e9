#include "mirror/inventory/connector_plan.h"

#include <algorithm>

#include "common/foundation/crypto/crc32c.h"

namespace highwater::connect::mirroring {
namespace {

constexpr std::size_t saved_offset_bytes_max = 64 << 10;

std::vector<SourceOffset> offset_changes(const ConnectorOffsets& source, const ConnectorOffsets& target) {
  std::vector<SourceOffset> changes;
  for (const auto& [id, entry] : source)
    if (const auto own = target.find(id); own == target.end() || own->second != entry)
      changes.push_back({entry.partition, entry.offset});
  for (const auto& [id, own] : target)
    if (!source.contains(id)) changes.push_back({own.partition, Json()});
  return changes;
}

}  // namespace

std::string offsets_checksum(const ConnectorOffsets& offsets) {
  std::uint32_t checksum = 0;
  for (const auto& [partition, entry] : offsets)
    checksum = crypto::crc32c(as_bytes(partition + sorted_text(entry.offset)), checksum);
  return std::to_string(checksum);
}

bool may_write_to(const SourceConnector& connector, const TopicNames& topics) {
  return connector.topics.empty() ||
         std::ranges::any_of(connector.topics, [&](const std::string& topic) { return topics.contains(topic); });
}

std::string connector_remark(const SourceConnector& connector, const TopicScope& scope) {
  if (connector.topics.empty())
    return "Its offsets are copied, but its topics are unknown. Check that all topics of this connector are mirrored";
  for (const std::string& topic : connector.topics)
    if (!scope.has(topic))
      return "Its offsets are copied, but it has also written to " + topic + ", which is not mirrored";
  return "";
}

ConnectorPlan plan_connector(const ConnectorEvidence& connector, const TopicScope& scope) {
  const ConnectorOffsets &source = connector.source.offsets, &target = connector.target.offsets;
  ConnectorPlan plan;
  plan.item.topics = connector.source.topics;
  if (connector.earlier != nullptr) {
    plan.item.version = connector.earlier->version;
    plan.item.saved = connector.earlier->saved;
  }
  const auto refuse = [&](const char* reason) {
    // Without its topics, it may have nothing to do with this mirror.
    plan.item.state =
        connector.source.topics.empty() || connector.is_of_sink ? ItemState::left_out : ItemState::conflict;
    plan.item.reason = reason;
    return plan;
  };
  const bool is_as_given = plan.item.version == offsets_checksum(target);
  if (source != target) {
    if (connector.runs_on_target)
      return refuse("A connector of this name runs on the target. Stop it, or add it to connectors.exclude");
    // Connect forgets the topics of a deleted connector. A version may be older than the last write.
    const bool is_same_connector = connector.target.topics.empty()
                                       ? !plan.item.version.empty() || (!scope.continued.empty() &&
                                                                        may_write_to(connector.source, scope.continued))
                                       : may_write_to(connector.target, scope.mirrored);
    if (!is_as_given && !target.empty() && (source.empty() || !is_same_connector))
      return refuse(
          connector.is_of_sink
              ? "The sink has also run on the target, so the state that it stored there (which source changes it has "
                "missed, and the schemas of the record keys) is not overwritten with its state from the source"
              : "The target has offsets of its own for a connector of this name. Reset "
                "them, or add the connector to connectors.exclude");
  }
  plan.changes = offset_changes(source, target);
  // A gap that the sink has found on the target must stay listed.
  if (connector.is_of_sink && !is_as_given)
    std::erase_if(plan.changes, [](const SourceOffset& change) { return change.offset.is_null(); });
  plan.item.version = offsets_checksum(source);
  Json saved = Json::array();
  for (const auto& [id, entry] : source) saved.push(Json::array({entry.partition, entry.offset}));
  plan.item.saved = saved.dump();
  if (plan.item.saved.size() > saved_offset_bytes_max) plan.item.saved.clear();
  return plan;
}

std::vector<SourceOffset> plan_restoration(const Item& item, const ConnectorOffsets& target) {
  if (item.version == offsets_checksum(target)) return {};
  ConnectorOffsets saved;
  const Json list = Json::parse(item.saved).value_or(Json());
  for (const Json& entry : list.items()) saved[sorted_text(entry.at(0))] = {entry.at(0), entry.at(1)};
  return offset_changes(saved, target);
}

}  // namespace highwater::connect::mirroring
