// The topics that a source's producer has used. Creates them by the connector's rules, and notices their deletion.
#pragma once

#include "connect/runtime/config/copy_topics.h"
#include "connect/runtime/tasks/source_commits.h"
#include "connect/runtime/tasks/task_runner.h"
#include "connect/runtime/tasks/topic_histories.h"

namespace highwater::connect {

class SourceTopics {
 public:
  enum class Checked : bool { all, added };
  SourceTopics(TaskRunner& runner, const kafka::Runtime& runtime, TopicHistories& histories)
      : runner_(runner), runtime_(runtime), histories_(histories) {}

  // Before each record.
  TaskResult<> prepare(std::string_view topic, RowKey key = RowKey::no) {
    if (current_ == topic) return {};
    runner_.track_topic(current_.emplace(topic));
    if (!ids_.try_emplace(*current_).second) return {};
    has_new_ = true;
    return create(*current_, key);
  }
  TaskResult<> create(const std::string& topic, RowKey key) {
    const ConnectorConfig& config = runner_.config();
    const auto& rules = config.topic_rules;
    const bool is_copied = holds_copied_rows(config.own, topic);
    if (rules.empty() && !(is_copied && runner_.worker().creates_topics)) return {};
    const auto matches = [&](const Regex& pattern) { return pattern.matches(topic).value_or(false); };
    const auto rule = std::ranges::find_if(rules, [&](const TopicRule& known) {
      return std::ranges::any_of(known.include, matches) && std::ranges::none_of(known.exclude, matches);
    });
    kafka::NewTopic wanted = rules.empty() ? kafka::NewTopic() : (rule == rules.end() ? rules.back() : *rule).topic;
    wanted.name = topic;
    if (is_copied && histories_.create(wanted, key, rules.empty() ? config.producer : config.admin)) return {};
    if (is_copied) keep_all_events(wanted);
    if (!rules.empty()) return ensure_topic(config.admin, runtime_, std::move(wanted));
    // With the producer's rights, with which the brokers would otherwise create it.
    if (const auto created = ensure_topic(config.producer, runtime_, std::move(wanted)); !created)
      runner_.log().warn(
          "Cannot create topic {} with unlimited retention, so the brokers' default retention may delete captured "
          "rows: {}",
          topic, created.error().text);
    return {};
  }
  void forget(std::string_view topic) { ids_.erase(std::string(topic)); }
  TaskResult<> end_batch(SourceCommits& commits) {
    current_.reset();
    return std::exchange(has_new_, false) ? check(commits, Checked::added) : TaskResult<>();
  }

  // The producer would wait for ever for a deleted topic, or for a partition that its successor lacks. Without an
  // answer, an id stays empty and nothing is concluded.
  TaskResult<> check(SourceCommits& commits, Checked checked = Checked::all) {
    const bool only_new = checked == Checked::added;
    HW_ASSIGN(kafka::Admin admin, open_task_admin(runner_.config().producer, runtime_, probe_timeout));
    for (auto& [topic, id] : ids_) {
      if (only_new && !id.empty()) continue;
      const auto facts = admin.describe_topic(topic);
      if (facts && id.empty()) id = facts->id;
      if (facts && facts->id == id) continue;
      const bool is_missing = !facts && is_unknown_topic(facts.error());
      if (!facts && (only_new || (!is_missing && facts.error().is_transient()))) return {};
      commits.on_records_lost();
      if (!facts && !is_missing) return kafka_error("Writing to topic " + topic, facts.error());
      if (facts) return retriable(fmt::format("Topic {} was recreated; writing again from the stored offsets", topic));
      return retriable(
          fmt::format("Topic {} does not exist; create it, or set topic.creation.default.partitions and "
                      "topic.creation.default.replication.factor",
                      topic));
    }
    return {};
  }

 private:
  TaskRunner& runner_;
  const kafka::Runtime& runtime_;
  TopicHistories& histories_;
  std::optional<std::string> current_;      // of the batch's last record
  std::map<std::string, std::string> ids_;  // empty if unknown
  bool has_new_ = false;
};

}  // namespace highwater::connect
