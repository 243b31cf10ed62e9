#include "common/machines/configs/resource_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>

#include "common/foundation/base/try.h"
#include "common/machines/configs/alter_op.h"
#include "common/machines/configs/config_table.h"
#include "common/machines/configs/coordinator_rules.h"
#include "common/machines/configs/declared_order.h"
#include "common/machines/configs/java_order.h"
#include "common/machines/configs/values.h"

namespace highwater::configs {
namespace {

using Kind = ConfigProblem::Kind;
using Outcome = Result<void, ConfigProblem>;

Outcome problem(Kind kind, std::string text) { return std::unexpected(ConfigProblem{kind, std::move(text)}); }

struct Bound {
  std::string_view key;
  std::string_view lowest;   // broker key, or empty
  std::string_view highest;  // broker key, or empty
};

// In the order in which Kafka looks at them.
constexpr Bound group_bounds[] = {
    {"consumer.heartbeat.interval.ms", "group.consumer.min.heartbeat.interval.ms",
     "group.consumer.max.heartbeat.interval.ms"},
    {"consumer.session.timeout.ms", "group.consumer.min.session.timeout.ms", "group.consumer.max.session.timeout.ms"},
    {"consumer.assignment.interval.ms", "group.consumer.min.assignment.interval.ms",
     "group.consumer.max.assignment.interval.ms"},
    {"share.heartbeat.interval.ms", "group.share.min.heartbeat.interval.ms", "group.share.max.heartbeat.interval.ms"},
    {"share.session.timeout.ms", "group.share.min.session.timeout.ms", "group.share.max.session.timeout.ms"},
    {"share.record.lock.duration.ms", "group.share.min.record.lock.duration.ms",
     "group.share.max.record.lock.duration.ms"},
    {"share.delivery.count.limit", "group.share.min.delivery.count.limit", "group.share.max.delivery.count.limit"},
    {"share.partition.max.record.locks", "group.share.min.partition.max.record.locks",
     "group.share.max.partition.max.record.locks"},
    {"share.assignment.interval.ms", "group.share.min.assignment.interval.ms",
     "group.share.max.assignment.interval.ms"},
    {"streams.heartbeat.interval.ms", "group.streams.min.heartbeat.interval.ms",
     "group.streams.max.heartbeat.interval.ms"},
    {"streams.session.timeout.ms", "group.streams.min.session.timeout.ms", "group.streams.max.session.timeout.ms"},
    {"streams.num.standby.replicas", "", "group.streams.max.standby.replicas"},
    {"streams.assignment.interval.ms", "group.streams.min.assignment.interval.ms",
     "group.streams.max.assignment.interval.ms"},
    {"streams.task.offset.interval.ms", "group.streams.min.task.offset.interval.ms", ""},
    {"streams.num.warmup.replicas", "", "group.streams.max.warmup.replicas"},
};

class GroupReader {
 public:
  GroupReader(const ConfigMap& broker, const ConfigMap& own)
      : broker_(Scope::broker, broker), own_(Scope::group, own) {}

  bool is_set(std::string_view key) const { return own_.is_set(key); }
  std::int64_t value(std::string_view key) const {
    const auto synonyms = broker_synonyms(key);
    if (own_.is_set(key) || synonyms.empty()) return own_.integer(key);
    return broker_.integer(synonyms.front().broker_key);
  }
  std::int64_t of_broker(std::string_view key) const { return broker_.integer(key); }

 private:
  ConfigReader broker_;
  ConfigReader own_;
};

Outcome check_bound(const GroupReader& group, const Bound& bound) {
  if (!group.is_set(bound.key)) return {};
  const std::int64_t value = group.value(bound.key);
  const std::int64_t lowest = bound.lowest.empty() ? INT64_MIN : group.of_broker(bound.lowest);
  const std::int64_t highest = bound.highest.empty() ? INT64_MAX : group.of_broker(bound.highest);
  if (value >= lowest && value <= highest) return {};
  if (bound.lowest.empty())
    return problem(Kind::config, fmt::format("{} must be less than or equal to {}", bound.key, highest));
  if (bound.highest.empty())
    return problem(Kind::config, fmt::format("{} must be greater than or equal to {}", bound.key, lowest));
  return problem(Kind::config, fmt::format("{} must be in the range {} to {} inclusive.", bound.key, lowest, highest));
}

Outcome check_names_and_values(Scope scope, const ConfigMap& configs, const ConfigProblem& unknown) {
  for (const std::string_view name : java_order(configs))
    if (find_config(scope, name) == nullptr) return problem(unknown.kind, unknown.text + std::string(name));
  for (const auto at : in_declared_order(scope, configs))
    if (auto checked = check_value(*find_config(scope, at->first), at->second); !checked)
      return problem(Kind::config, checked.error().text);
  return {};
}

// Whether Java's Pattern could compile it: brackets that close, nothing to repeat missing, no lone backslash.
bool looks_like_pattern(std::string_view text) {
  int open = 0;
  bool in_class = false;
  char before = '(';
  for (std::size_t i = 0; i < text.size(); before = text[i], ++i) {
    const char c = text[i];
    if (c == '\\' && ++i == text.size()) return false;
    if (c == '\\') continue;
    if (in_class) {
      in_class = c != ']';
      continue;
    }
    if (c == '[') in_class = true;
    if (c == '(') ++open;
    if (c == ')' && --open < 0) return false;
    const bool repeats = c == '*' || c == '+' || (c == '?' && !(i > 0 && text[i - 1] == '('));
    if (repeats && (before == '(' || before == '|') && !(c == '?' && before == '(' && i > 0)) return false;
  }
  return open == 0 && !in_class;
}

bool is_match(std::string_view item) {
  constexpr std::array<std::string_view, 6> parameters = {"client_instance_id",    "client_id",
                                                          "client_software_name",  "client_software_version",
                                                          "client_source_address", "client_source_port"};
  const std::size_t equals = item.find('=');
  if (equals == std::string_view::npos) return false;
  std::string_view value = item.substr(equals + 1);
  while (value.ends_with('=')) value.remove_suffix(1);  // as Java's split drops empty ends
  if (value.empty() || value.find('=') != std::string_view::npos) return false;
  return std::ranges::find(parameters, trim(item.substr(0, equals))) != parameters.end() &&
         looks_like_pattern(trim(value));
}

}  // namespace

Outcome validate_group_configs(const ConfigMap& broker, const ConfigMap& configs) {
  HW_TRY(check_names_and_values(Scope::group, configs, {Kind::config, "Unknown group config name: "}));
  const ConfigReader own(Scope::group, configs);
  if (const auto tags = check_assignment_tags(own, "streams.rack.aware.assignment.tags"); !tags)
    return problem(Kind::config, tags.error().text);
  const GroupReader group(broker, configs);
  for (const Bound& bound : group_bounds) HW_TRY(check_bound(group, bound));
  if (own.is_set(streams_assignor_key) && own.text(streams_assignor_key) != sticky_assignor)
    return problem(Kind::config,
                   fmt::format("{} '{}' is not a registered task assignor. Registered assignors are: [{}].",
                               streams_assignor_key, own.text(streams_assignor_key), sticky_assignor));
  for (const std::string_view kind : {"consumer", "share", "streams"}) {
    const std::string session = fmt::format("{}.session.timeout.ms", kind);
    const std::string heartbeat = fmt::format("{}.heartbeat.interval.ms", kind);
    if (group.value(session) <= group.value(heartbeat))
      return problem(Kind::config, fmt::format("{} must be greater than {}", session, heartbeat));
  }
  if (own.text("errors.deadletterqueue.topic.name").starts_with("__"))
    return problem(Kind::config, "errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'");
  return {};
}

Outcome validate_client_metrics(const ConfigMap& configs) {
  auto checked =
      check_names_and_values(Scope::client_metrics, configs, {Kind::request, "Unknown client metrics configuration: "});
  if (!checked) return checked;
  const ConfigReader config(Scope::client_metrics, configs);
  if (const std::int64_t interval = config.integer("interval.ms");
      config.is_set("interval.ms") && (interval < 100 || interval > 3'600'000))
    return problem(
        Kind::request,
        fmt::format("Invalid value {} for interval.ms, interval must be between 100 and 3600000 (1 hour)", interval));
  for (const std::string& item : config.list("match"))
    if (!is_match(item)) return problem(Kind::config, "Illegal client matching pattern: " + item);
  return {};
}

}  // namespace highwater::configs
