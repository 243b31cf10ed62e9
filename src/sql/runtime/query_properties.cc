#include "sql/runtime/query_properties.h"

#include <fmt/core.h>

#include <array>

#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "sql/catalog/catalog.h"
#include "sql/engine/rebuild.h"
#include "sql/plan/event_time.h"

namespace highwater::sql {
namespace {

constexpr std::string_view boolean = "true,false";
constexpr std::string_view formats = "KAFKA,JSON,JSON_SR,AVRO,PROTOBUF,PROTOBUF_NOSR,DELIMITED,NONE";

constexpr PropertyRule rules[] = {
    {"auto.offset.reset", "", "earliest,latest"},
    {"cache.max.bytes.buffering", "", "", 0, 1 << 30},
    {"commit.interval.ms", "", "", 0, 3'600'000},
    {"highwater.cache.skips.versions", "", boolean},
    {state_ttl_property, "0", "", 0, std::int64_t{1} << 56},
    {"highwater.time.order.timeout.ms", ""},
    {"highwater.window.idle.close.ms", "0"},
    {"max.task.idle.ms", "0", "", -1},
    {"num.standby.replicas", "0", "", 0, 100},
    {"num.stream.threads", "1", "", 1, 64},
    {"processing.guarantee", "exactly_once_v2", "at_least_once,exactly_once_v2"},
    {"producer.compression.type", "none", "none,gzip,snappy,lz4,zstd"},
    {"replication.factor", "-1", "", -1, 32'767},
    {"statestore.cache.max.bytes", "", "", 0, 1 << 30},
    {"ksql.create.or.replace.enabled", "true", boolean},
    {"ksql.fail.on.deserialization.error", "false", boolean},
    {"ksql.fail.on.production.error", "true", boolean},
    {"ksql.functions.collect_list.limit", "1000000"},
    {"ksql.functions.collect_set.limit", "1000000"},
    {.name = "ksql.insert.into.values.enabled", .fallback = "true", .choices = boolean, .is_per_query = false},
    {"ksql.output.topic.name.prefix", "", "*"},
    {"ksql.persistence.default.format.key", "KAFKA", formats},
    {"ksql.persistence.default.format.value", "", formats},
    {"ksql.persistence.wrap.single.values", "", boolean},
    {.name = "ksql.pull.queries.enable", .fallback = "true", .choices = boolean, .is_per_query = false},
    {.name = "ksql.query.persistent.active.limit", .fallback = "1000", .is_per_query = false},
    {"ksql.query.pull.enable.standby.reads", "false", boolean},
    {max_lag_property, "", "", 0, INT64_MAX},
    {"ksql.query.pull.range.scan.enabled", "true", boolean},
    {"ksql.query.pull.stream.enabled", "true", boolean},
    {"ksql.query.pull.table.scan.enabled", "true", boolean},
    {"ksql.query.push.v2.enabled", "false", boolean},
    {"ksql.timestamp.throw.on.invalid", "false", boolean},
    {"ksql.variable.substitution.enable", "true", boolean},
};

constexpr std::int64_t max_buffer_bytes = 256 << 20;

// The clients check their own settings in the server's file. A request may also leave out their prefixes.
constexpr PropertyRule request_rules[] = {
    {accept_loss_property, "false", boolean},
    {"highwater.owner", "", "*"},
    {recency_property, "false", boolean},
    {time_zone_property, "UTC", "*"},
    {"consumer.fetch.max.bytes", "", "", 0, max_buffer_bytes},
    {"consumer.fetch.max.wait.ms", "", "", 0, 10'000},
    {"consumer.fetch.min.bytes", "", "", 0, max_buffer_bytes},
    {"consumer.heartbeat.interval.ms", "", "", 1},
    {"consumer.max.partition.fetch.bytes", "", "", 0, max_buffer_bytes},
    {"consumer.max.poll.interval.ms", "", "", 1},
    {"consumer.max.poll.records", "", "", 1, 1'000'000},
    {"consumer.session.timeout.ms", "", "", 1},
    {"producer.acks", "", "all,-1,1"},
    {"producer.batch.size", "", "", 0, max_buffer_bytes},
    {"producer.buffer.memory", "", "", 1 << 20, max_buffer_bytes},
    {"producer.delivery.timeout.ms", "", "", 1},
    {"producer.linger.ms", "", "", 0, 60'000},
    {"producer.max.block.ms", "", ""},
    {"producer.max.request.size", "", "", 1, max_buffer_bytes},
    {"producer.retries", "", ""},
    {"producer.transaction.timeout.ms", "", "", 1},
    {"ksql.cast.strings.preserve.nulls", "", "true"},
    {"ksql.headers.columns.enabled", "", "true"},
    {"ksql.lambdas.enabled", "", "true"},
    {"ksql.nested.error.set.null", "", "true"},
    {"ksql.query.pull.consistency.token.enabled", "", "false"},
    {"ksql.query.pull.interpreter.enabled", "", "true"},
    {"ksql.query.pull.limit.clause.enabled", "", "true"},
    {"ksql.query.push.v2.continuation.tokens.enabled", "", "false"},
    {"ksql.rowpartition.rowoffset.enabled", "", "true"},
    {"ksql.suppress.enabled", "", "true"},
};

bool has_name(const PropertyRule& rule, std::string_view name) {
  const bool is_for_client = rule.name.starts_with("consumer.") || rule.name.starts_with("producer.");
  return rule.name == name || (is_for_client && rule.name.substr(rule.name.find('.') + 1) == name);
}

}  // namespace

SqlResult<std::string> PropertyRule::check(std::string_view value) const {
  if (choices == "*") return std::string(value);
  if (choices.empty()) {
    const auto number = whole_number<std::int64_t>(value);
    if (number && *number >= min && *number <= max) return std::string(value);
    return invalid(fmt::format("{} takes a whole number from {} to {}.", name, min, max));
  }
  if (name == "processing.guarantee" && value == "exactly_once") value = "exactly_once_v2";
  for (const std::string_view choice : http::split_list(choices))
    if (http::equals_ignoring_case(choice, value)) return std::string(choice);
  if (!choices.contains(',')) return invalid(fmt::format("{} is always {} on this server.", name, choices));
  return invalid(fmt::format("{} takes one of {}.", name, choices));
}

std::span<const PropertyRule> property_rules() { return rules; }

SqlResult<const PropertyRule*> find_property(std::string_view name) {
  if (name.starts_with(streams_prefix)) name.remove_prefix(streams_prefix.size());
  if (name == "consumer.auto.offset.reset") name = "auto.offset.reset";
  const std::array tables{property_rules(), std::span<const PropertyRule>(request_rules)};
  for (const std::span<const PropertyRule> table : tables)
    for (const PropertyRule& rule : table)
      if (has_name(rule, name)) return &rule;
  std::vector<std::string_view> names;
  for (const std::span<const PropertyRule> table : tables)
    for (const PropertyRule& rule : table) names.push_back(rule.name);
  return invalid(
      fmt::format("'{:.200}' is not a query property. SHOW PROPERTIES lists them.{}", name, suggest_name(name, names)));
}

SqlResult<void> set_property(Properties& properties, std::string_view name, std::string_view value) {
  HW_ASSIGN(const PropertyRule* rule, find_property(name));
  if (!rule->is_per_query)
    return invalid(fmt::format("Only the server's properties file or ALTER SYSTEM can set {}.", name));
  HW_ASSIGN(std::string checked, rule->check(value));
  properties[std::string(rule->name)] = std::move(checked);
  return {};
}

bool is_enabled(const Properties& properties, std::string_view name) {
  return property_or(properties, name, find_property(name).value()->fallback) == "true";
}

}  // namespace highwater::sql
