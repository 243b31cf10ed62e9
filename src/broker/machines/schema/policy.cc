#include "broker/machines/schema/policy.h"

#include <fmt/core.h>

#include <string_view>

#include "common/machines/configs/values.h"

namespace highwater::schema {
namespace {

std::string_view value_of(const configs::ConfigMap& configs, std::string_view key) {
  const auto found = configs.find(key);
  return found == configs.end() ? std::string_view() : configs::trim(found->second);
}

std::optional<Strategy> strategy_of(const configs::ConfigMap& configs, std::string_view enabling_key,
                                    std::string_view strategy_key) {
  if (!configs::parse_boolean(value_of(configs, enabling_key)).value_or(false)) return std::nullopt;
  const std::string_view name = value_of(configs, strategy_key);
  if (name == "io.confluent.kafka.serializers.subject.RecordNameStrategy") return Strategy::record_name;
  if (name == "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy") return Strategy::topic_record_name;
  return Strategy::topic_name;
}

}  // namespace

std::optional<Policy> read_policy(const std::string& topic, const configs::ConfigMap& configs) {
  const auto key = strategy_of(configs, "confluent.key.schema.validation", "confluent.key.subject.name.strategy");
  const auto value = strategy_of(configs, "confluent.value.schema.validation", "confluent.value.subject.name.strategy");
  if (!key && !value) return std::nullopt;
  std::string context(value_of(configs, "confluent.schema.validation.context.name"));
  if (context == "default") context.clear();
  if (!context.empty() && !context.starts_with('.')) context.insert(0, ".");
  return Policy{topic, key, value, context};
}

std::string subject_of(const Policy& policy, records::RecordField field, const std::string& record_name) {
  if (policy.of(field) == Strategy::record_name) return record_name;
  if (policy.of(field) == Strategy::topic_record_name) return fmt::format("{}-{}", policy.topic, record_name);
  return fmt::format("{}-{}", policy.topic, records::name_of(field));
}

std::string refusal_of(const Policy& policy, const records::SchemaUse& use) {
  return fmt::format("schema {} of its {} is not registered under the subject {}{}", use.id.text(),
                     records::name_of(use.field), subject_of(policy, use.field, "<record name>"),
                     policy.context.empty() ? "" : " in the context " + policy.context);
}

}  // namespace highwater::schema
