#include "apply/cluster/topic_use.h"

#include <fmt/format.h>

#include <algorithm>

#include "apply/cluster/settings.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/protocol/api/mirror.h"
#include "common/protocol/api/service_topics.h"

namespace highwater::declared {
namespace {

constexpr const char* cleanup_key = "cleanup.policy";
constexpr const char* lifetime_keys[] = {cleanup_key, "retention.ms", "retention.bytes"};

bool is_state(const usage::Use& use) {
  using usage::Kind;
  const Kind kind = use.dependent->kind;
  return kind == Kind::service ||
         (use.role == usage::Role::needs &&
          (kind == Kind::connector || kind == Kind::mirror || kind == Kind::query || kind == Kind::streams_group));
}

// Empty if the topic is not known to hold state.
Result<std::string> state_reason(Planner& planner, const std::string& name) {
  if (api::holds_platform_state(name)) return "it is an internal topic";
  HW_ASSIGN(const usage::UseMap* map, planner.uses());
  for (const usage::Use& use : map->uses_of(name))
    if (is_state(use)) return text_of(use);
  return "";
}

// The records of a table are state too, but its owner may declare another retention for them.
Result<std::string> reason_to_keep_lifetime(Planner& planner, const std::string& name) {
  HW_ASSIGN(const usage::UseMap* map, planner.uses());
  for (const usage::Use& use : map->uses_of(name))
    if (use.dependent->kind == usage::Kind::table) return text_of(use);
  for (const usage::Gap& gap : map->gaps())
    if (gap.prevents_deletion && gap.concerns(name)) return "it is unknown whether the topic is in use: " + gap.text;
  return "";
}

// `effective` includes the defaults.
bool deletes_more(const std::string& key, const std::string& value, kafka::Settings& effective) {
  const std::string old = effective[key].value.value_or("");
  if (key == cleanup_key)
    return (value.contains("delete") && !old.contains("delete")) ||
           value.contains("compact") != old.contains("compact");
  const std::int64_t limit = whole_number<std::int64_t>(value).value_or(-1);
  const std::int64_t old_limit = whole_number<std::int64_t>(old).value_or(-1);
  return effective[cleanup_key].value.value_or("").contains("delete") && limit >= 0 &&
         (old_limit < 0 || limit < old_limit);
}

Result<void> check_declared_lifetime(Planner& planner, const std::string& name, const Topic& topic,
                                     const kafka::Settings& current) {
  for (const std::string key : lifetime_keys) {
    if (!topic.config.contains(key)) continue;
    const Value& value = topic.config.at(key);
    const std::optional<std::string> text = planner.resolve(value);
    if (!text || (current.contains(key) && is_same_value(current.at(key).value.value_or(""), *text))) continue;
    HW_ASSIGN(const std::string reason, state_reason(planner, name));
    if (reason.empty()) return {};
    HW_ASSIGN(auto effective, checked(planner.targets.admin.describe_settings(kafka::Owner::topic, name)));
    if (deletes_more(key, *text, effective))
      planner.findings.error(
          value.place,
          fmt::format("this value of {} may delete records of topic {}, but {}: remove the key from the file", key,
                      name, reason));
  }
  return {};
}

// Empty if the topic can go. It suggests a deletion only for a topic that nothing uses.
Result<std::string> reason_to_stay(Planner& planner, const std::string& name, kafka::Settings& settings) {
  if (is_mirrored(settings)) return "a mirror writes it";
  HW_ASSIGN(const std::string use, remaining_use(planner, name));
  // Applications keep their state in topics of any name, also while nothing runs.
  const bool may_be_state = name.starts_with('_') || name.ends_with("-repartition") ||
                            name.ends_with("ksql_processing_log") || settings[cleanup_key].value != "delete";
  if (!use.empty() || !may_be_state) return use;
  return fmt::format(
      "it may hold an application's state; to delete it anyway, run: highwater topic delete {} --if-unused", name);
}

}  // namespace

bool is_user_topic(const kafka::TopicFacts& topic) {
  return !topic.is_internal && !api::holds_platform_state(topic.name);
}

Result<std::string> remaining_use(Planner& planner, const std::string& topic) {
  for (const auto& [object, will_use] : planner.effects.topic_users)
    if (will_use(topic)) return fmt::format("{}, which the files declare, uses it", object);
  HW_ASSIGN(const usage::UseMap* map, planner.uses());
  const usage::Verdict verdict = map->verdict_on(topic, [&](const usage::Dependent& dependent) {
    const Effects& effects = planner.effects;
    // The map does not tell which of several Connect clusters or SQL services has it.
    const auto is_namesake = [&](const usage::Dependent& other) {
      return &other != &dependent && other.kind == dependent.kind && other.name == dependent.name;
    };
    if (std::ranges::any_of(map->dependents(), is_namesake)) return false;
    return effects.removed.contains({dependent.kind, dependent.name}) ||
           (dependent.kind == usage::Kind::connector && effects.ends_use.contains(dependent.name) &&
            effects.ends_use.at(dependent.name)(topic));
  });
  if (verdict.is_unused()) return "";
  if (verdict.state == usage::Verdict::State::unknown) {
    planner.has_undecided_removal = true;
    return "it is unknown whether the topic is in use: " + verdict.reason;
  }
  return verdict.remedy.empty() ? verdict.reason : verdict.reason + ". " + verdict.remedy;
}

Result<void> protect_state(Planner& planner, const std::string& name, const Topic& topic, kafka::Settings& current) {
  HW_TRY(check_declared_lifetime(planner, name, topic, current));
  std::vector<std::string> keys;
  for (const auto& [key, setting] : current)
    if (!topic.config.contains(key) && !is_set_by_command(key)) keys.push_back(key);
  // Without --prune, nothing is removed, but its note must not suggest that these would be.
  if (keys.empty() || is_mirrored(current) || (!planner.prunes("settings") && !api::holds_platform_state(name)))
    return {};
  // A service also needs others, such as max.message.bytes.
  HW_ASSIGN(std::string reason, state_reason(planner, name));
  if (reason.empty()) {
    std::erase_if(keys, [](const std::string& key) {
      return std::ranges::count(lifetime_keys, key) == 0 && key != "min.compaction.lag.ms";
    });
    if (keys.empty()) return {};
    HW_ASSIGN(reason, reason_to_keep_lifetime(planner, name));
  }
  if (reason.empty()) return {};
  for (const std::string& key : keys) current.erase(key);
  if (planner.prunes("settings"))
    planner.findings.note(topic.place,
                          fmt::format("topic {} keeps {}, because {}", name, fmt::join(keys, ", "), reason));
  return {};
}

Result<void> prune_topics(Planner& planner) {
  if (!planner.prunes("topics")) return {};
  const State& wanted = planner.wanted;
  kafka::Admin& admin = planner.targets.admin;
  HW_ASSIGN(const std::vector<std::string> all, checked(admin.list_topics()));
  std::set<std::string> names;
  for (const std::string& name : all)
    if (wanted.scope.covers_name(name) && !wanted.topics.contains(name) && !wanted.unmanaged_topics.contains(name) &&
        !api::holds_platform_state(name))
      names.insert(name);
  for (auto& [name, result] :
       admin.describe_settings_of(kafka::Owner::topic, names, {{cleanup_key, std::string(api::mirror_topic_key)}})) {
    if (is_gone(result)) continue;
    if (!result && !is_denial(result.error())) return failure(result.error().text);
    HW_ASSIGN(const std::string reason, result ? reason_to_stay(planner, name, *result)
                                               : Result<std::string>("you may not describe its settings"));
    if (reason.empty()) {
      planner.removals.push_back(
          {Change::Kind::remove, fmt::format("topic {} and its records", name), {}, {}, {}, {}, kafka::NewTopic{name}});
    } else {
      planner.findings.note("", fmt::format("topic {} stays, because {}", name, reason));
    }
  }
  return {};
}

}  // namespace highwater::declared
