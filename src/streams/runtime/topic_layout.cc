#include "streams/runtime/topic_layout.h"

#include <fmt/format.h>

#include <algorithm>
#include <semaphore>

#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"
#include "streams/runtime/positions.h"

namespace highwater::streams {
namespace {

template <class T>
bool failed_with(const Result<T>& result, api::ErrorCode code) {
  return !result && result.error().code == api::wire_code(code);
}

TopicLayout name_topics(const Plan& plan, const std::string& application) {
  TopicLayout layout;
  for (const TopicSpec& topic : plan.graph.topics)
    layout.topics.push_back({topic.is_internal ? application + "-" + topic.name : topic.name});
  for (const StoreDefinition& store : plan.graph.stores)
    layout.changelogs.push_back(
        {store.subtopology == global_subtopology ? "" : application + "-" + store.name + "-changelog"});
  // By this suffix, tools recognize an application's state.
  layout.position_log = {application + "-highwater.positions-changelog", "", 1};
  return layout;
}

// A topic that was just created takes a moment to reach every broker.
Result<kafka::TopicFacts> describe_new_topic(kafka::Admin& admin, const std::string& name, int attempts) {
  const kafka::BlockingScope blocking;
  for (std::binary_semaphore timer(0);; (void)timer.try_acquire_for(Milliseconds(50))) {
    Result<kafka::TopicFacts> facts = admin.describe_topic(name);
    if (--attempts == 0 || !failed_with(facts, api::ErrorCode::unknown_topic_or_partition)) return facts;
  }
}

// For a topic of an earlier release. Without the right to change it, it keeps its settings.
void add_settings(kafka::Admin& admin, const std::string& topic, const Config& wanted) {
  const Result<kafka::Settings> known = admin.describe_settings(kafka::Owner::topic, topic);
  kafka::SettingChanges changes;
  for (const auto& [name, value] : wanted)
    if (known && known->contains(name) && known->at(name).value != value) changes[name] = value;
  if (!changes.empty()) (void)admin.change_settings(kafka::Owner::topic, topic, changes);
}

// The brokers may refuse the `optional` settings.
Result<void> ensure_topic(kafka::Admin& admin, const Settings& settings, ClusterTopic& topic, Config defaults,
                          Config optional = {}) {
  std::erase_if(optional, [&](const auto& entry) { return settings.topic.contains(entry.first); });
  Result<kafka::TopicFacts> facts = admin.describe_topic(topic.name);
  if (facts && !optional.empty()) add_settings(admin, topic.name, optional);
  if (failed_with(facts, api::ErrorCode::unknown_topic_or_partition)) {
    kafka::NewTopic request{.name = topic.name, .partitions = topic.partitions, .settings = settings.topic};
    request.settings.merge(defaults);
    request.settings.emplace("message.timestamp.type", "CreateTime");
    if (settings.replication_factor >= 0) request.replicas = static_cast<std::int16_t>(settings.replication_factor);
    kafka::NewTopic preferred = request;
    preferred.settings.insert(optional.begin(), optional.end());
    Result<void> created = admin.create_topic(preferred);
    if (!optional.empty() && (failed_with(created, api::ErrorCode::invalid_config) ||
                              failed_with(created, api::ErrorCode::policy_violation)))
      created = admin.create_topic(request);
    if (!created && !failed_with(created, api::ErrorCode::topic_already_exists)) return created;
    facts = describe_new_topic(admin, topic.name, 600);
  }
  HW_TRY(facts);
  topic.id = facts->id;
  if (std::ssize(facts->partitions) == topic.partitions) return {};
  return moved_keys(
      fmt::format("Internal topic '{}' has {} partitions, but its inputs now have {}. Keys map to different "
                  "partitions, so the state must be rebuilt",
                  topic.name, facts->partitions.size(), topic.partitions));
}

// A sink that the producer may create need not exist. Other errors show at the first write.
Result<void> look_up_sink(kafka::Admin& admin, const Settings& settings, ClusterTopic& topic) {
  if (!settings.creates_sinks) {
    const Result<void> found = look_up(admin, "Sink", topic);
    return !found && is_missing_topic(found.error()) ? found : Result<void>();
  }
  const Result<kafka::TopicFacts> facts = admin.describe_topic(topic.name);
  if (facts) topic = {topic.name, facts->id, static_cast<std::int32_t>(facts->partitions.size())};
  return {};
}

// One that is missing, and may be, has no id and no partitions.
Result<void> look_up_sources(kafka::Admin& admin, const Plan& plan, TopicLayout& layout) {
  for (const auto& [index, part] : plan.subtopologies) {
    std::size_t missing = 0;
    for (const std::size_t input : part.inputs) {
      ClusterTopic& topic = layout.topics[input];
      if (plan.graph.topics[input].is_internal) continue;
      const bool may_lack = plan.may_lack_input(part) && missing + 1 < part.inputs.size();
      // Unlike look_up(), this does not wait for the topic.
      if (may_lack && failed_with(admin.describe_topic(topic.name), api::ErrorCode::unknown_topic_or_partition)) {
        topic = {topic.name};
        ++missing;
      } else {
        HW_TRY(look_up(admin, "Source", topic));
      }
    }
  }
  return {};
}

// An existing repartition topic keeps its partitions, unless it is combined with a topic that has another count.
Result<void> count_partitions(kafka::Admin& admin, const Plan& plan, TopicLayout& layout) {
  std::vector<std::int32_t> counts(layout.topics.size());
  bool has_run = false;
  Result<void> found = look_up_sources(admin, plan, layout);
  if (!found && is_missing_topic(found.error())) found.error().kind = Error::Kind::config;
  HW_TRY(found);
  for (std::size_t i = 0; i < counts.size(); ++i) {
    const ClusterTopic& topic = layout.topics[i];
    if (plan.graph.topics[i].is_internal) {
      const Result<kafka::TopicFacts> facts = admin.describe_topic(topic.name);
      if (failed_with(facts, api::ErrorCode::unknown_topic_or_partition)) continue;
      HW_TRY(facts);
      counts[i] = static_cast<std::int32_t>(facts->partitions.size());
      has_run = true;
    } else if (is_source(plan, i)) {
      counts[i] = topic.partitions;
    }
  }
  const Result<std::vector<std::int32_t>> all = plan.partition_counts(counts);
  if (!all) return has_run ? moved_keys(all.error().text) : std::unexpected(all.error());
  for (std::size_t i = 0; i < counts.size(); ++i)
    if (plan.graph.topics[i].is_internal) layout.topics[i].partitions = (*all)[i];
  return {};
}

// A producer may have created a deleted source with the default count. No state is lost, and a restore ends the error.
std::unexpected<Error> recreated_source(Error::Kind kind, const std::string& finding) {
  return failure(kind, finding +
                           ". Restore the source topic, or create it with its earlier partition count. To keep the new "
                           "count, the state must be rebuilt");
}

Result<void> ensure_changelog(kafka::Admin& admin, const Settings& settings, ClusterTopic& topic, Config defaults) {
  Result<void> ensured = ensure_topic(admin, settings, topic, std::move(defaults));
  if (ensured || !has_moved_keys(ensured.error())) return ensured;
  ClusterTopic existing = topic;
  HW_TRY(look_up(admin, "Internal", existing));
  // Only a recreated input has fewer partitions than before.
  if (existing.partitions <= topic.partitions) return ensured;
  return recreated_source(Error::Kind::config,
                          fmt::format("Internal topic '{}' has {} partitions, but its inputs now have {}", topic.name,
                                      existing.partitions, topic.partitions));
}

Result<void> check_inputs_of_stores(const Plan& plan, const TopicLayout& before, const TopicLayout& now) {
  for (const auto& [index, part] : plan.subtopologies) {
    if (index == global_subtopology || part.stores.empty()) continue;
    for (const std::size_t input : part.inputs) {
      const ClusterTopic &earlier = before.topics[input], &topic = now.topics[input];
      if (topic.partitions == earlier.partitions) continue;
      const std::string finding = fmt::format("Topic '{}' now has {} partitions instead of {}", topic.name,
                                              topic.partitions, earlier.partitions);
      if (topic.id != earlier.id) return recreated_source(Error::Kind::closed, finding);
      return moved_keys(fmt::format("{}. Keys map to different partitions, so store '{}' must be rebuilt", finding,
                                    plan.graph.stores[part.stores.front()].name));
    }
  }
  return {};
}

}  // namespace

bool is_source(const Plan& plan, std::size_t topic) {
  return std::ranges::any_of(plan.subtopologies,
                             [topic](const auto& entry) { return std::ranges::count(entry.second.inputs, topic) > 0; });
}

bool needs_position_log(const Plan& plan, const Settings& settings) {
  const auto is_external = [&](std::size_t topic) { return !plan.graph.topics[topic].is_internal; };
  return settings.is_exactly_once && std::ranges::any_of(plan.subtopologies, [&](const auto& entry) {
           return entry.second.stores.empty() && std::ranges::any_of(entry.second.inputs, is_external);
         });
}

Result<void> ensure_position_log(kafka::Admin& admin, const Settings& settings, ClusterTopic& topic) {
  if (!topic.id.empty()) {
    const Result<kafka::TopicFacts> facts = admin.describe_topic(topic.name);
    if (facts && facts->id == topic.id) return {};
    if (!facts && !is_missing_topic(facts.error())) return std::unexpected(facts.error());
  }
  // After a deletion, a write may have created it with the brokers' settings and more partitions, which stay unused.
  const Result<void> ensured = ensure_topic(admin, settings, topic, {{"cleanup.policy", "compact"}},
                                            {{"cleanup.policy", "compact"}, {"segment.bytes", "1048576"}});
  return !ensured && has_moved_keys(ensured.error()) ? Result<void>() : ensured;
}

bool is_missing_topic(const Error& error) {
  return error.code == api::wire_code(api::ErrorCode::unknown_topic_or_partition);
}

Result<void> look_up(kafka::Admin& admin, std::string_view role, ClusterTopic& topic) {
  Result<kafka::TopicFacts> facts = describe_new_topic(admin, topic.name, 20);
  if (!facts && is_missing_topic(facts.error()))
    facts.error().text = fmt::format("{} topic '{}' does not exist", role, topic.name);
  HW_TRY(facts);
  topic.id = facts->id;
  topic.partitions = static_cast<std::int32_t>(facts->partitions.size());
  return {};
}

Result<TopicLayout> TopicLayout::prepare(kafka::Admin& admin, const Plan& plan, const Settings& settings) {
  TopicLayout layout = name_topics(plan, settings.application_id);
  HW_TRY(count_partitions(admin, plan, layout));
  Config any_timestamp;
  for (const char* name : {"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"})
    if (plan.graph.ignores_outliers) any_timestamp[name] = std::to_string(max_time);
  for (std::size_t i = 0; i < layout.topics.size(); ++i)
    if (plan.graph.topics[i].is_internal)
      HW_TRY(ensure_topic(admin, settings, layout.topics[i],
                          {{"cleanup.policy", "delete"}, {"retention.ms", "-1"}, {"segment.bytes", "52428800"}},
                          any_timestamp));
  for (std::size_t i = 0; i < layout.changelogs.size(); ++i) {
    const StoreDefinition& store = plan.graph.stores[i];
    ClusterTopic& topic = layout.changelogs[i];
    if (topic.name.empty()) continue;
    for (const std::size_t input : plan.subtopologies.at(store.subtopology).inputs)
      topic.partitions = std::max(topic.partitions, layout.topics[input].partitions);
    Config defaults{{"cleanup.policy", store.retention ? "compact,delete" : "compact"}};
    if (store.retention) defaults["retention.ms"] = std::to_string(*store.retention + settings.additional_retention_ms);
    HW_TRY(ensure_changelog(admin, settings, topic, std::move(defaults)));
  }
  return layout;
}

Result<TopicLayout> TopicLayout::refreshed(kafka::Admin& admin, const Plan& plan, const Settings& settings) const {
  for (const ClusterTopic& before : internal_topics(plan)) {
    ClusterTopic topic = before;
    HW_TRY(look_up(admin, "Internal", topic));
    if (topic.id != before.id) return lost_internal_topic(topic.name);
    if (topic.partitions != before.partitions)
      return moved_keys(
          fmt::format("Internal topic '{}' now has {} partitions instead of {}. Keys map to different partitions, so "
                      "the state must be rebuilt",
                      topic.name, topic.partitions, before.partitions));
  }
  TopicLayout now = *this;
  HW_TRY(look_up_sources(admin, plan, now));
  for (std::size_t i = 0; i < topics.size(); ++i)
    if (!plan.graph.topics[i].is_internal && !is_source(plan, i)) HW_TRY(look_up_sink(admin, settings, now.topics[i]));
  HW_TRY(check_inputs_of_stores(plan, *this, now));
  return now;
}

std::vector<ClusterTopic> TopicLayout::internal_topics(const Plan& plan) const {
  std::vector<ClusterTopic> internal;
  for (const ClusterTopic& topic : changelogs)
    if (!topic.name.empty()) internal.push_back(topic);
  for (std::size_t i = 0; i < topics.size(); ++i)
    if (plan.graph.topics[i].is_internal) internal.push_back(topics[i]);
  return internal;
}

std::unexpected<Error> lost_internal_topic(const std::string& name) {
  return lost_state(fmt::format("Internal topic '{}' was deleted or recreated, so the state must be rebuilt", name));
}

Result<void> delete_internal_topics_and_group(kafka::Admin& admin, const Plan& plan, const Settings& settings) {
  // First, since the brokers refuse this while an instance runs.
  const Result<void> ended = admin.delete_group(settings.application_id);
  if (!ended && !failed_with(ended, api::ErrorCode::group_id_not_found)) return ended;
  const TopicLayout layout = name_topics(plan, settings.application_id);
  std::vector<ClusterTopic> topics = layout.internal_topics(plan);
  // It may stem from a run with another guarantee. An application without it needs no right on it.
  const Result<kafka::TopicFacts> log = admin.describe_topic(layout.position_log.name);
  if (log || log.error().is_transient()) topics.push_back(layout.position_log);
  for (const ClusterTopic& topic : topics) {
    const Result<void> deleted = admin.delete_topic(topic.name);
    if (!deleted && !is_missing_topic(deleted.error())) return deleted;
  }
  return {};
}

}  // namespace highwater::streams
