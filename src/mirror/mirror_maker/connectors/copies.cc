#include "mirror/mirror_maker/connectors/copies.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"
#include "mirror/mirror_maker/connectors/acls.h"

namespace highwater::connect::mirror_maker {
namespace {

constexpr std::int64_t check_interval_ms = 30'000;
// Brokers learn of a new topic later than the controller.
constexpr std::int64_t propagation_ms = 100;
constexpr std::size_t topics_per_step = 200;

bool is_error(const kafka::Error& error, api::ErrorCode code) { return error.code == api::wire_code(code); }

std::optional<mirror::Compaction> compaction_of(const kafka::Result<kafka::Settings>& settings) {
  return mirror::compaction_of([&](const std::string& key) {
    return settings && settings->contains(key) ? settings->at(key).value.value_or("") : "";
  });
}

}  // namespace

Copies::Copies(const Config& config, KafkaSourceContext& context, mirroring::Clusters& clusters)
    : context_(context),
      clusters_(clusters),
      policy_(config),
      filter_(config, "topics"),
      copies_heartbeats_(config.flag("heartbeats.replication.enabled")),
      is_tolerant_(config.text(missing_records_key) == "all"),
      replicas_(static_cast<std::int16_t>(config.integer("replication.factor"))),
      settings_(config, clusters.target),
      refresh_(config, "refresh.topics"),
      sync_settings_(config, "sync.topic.configs"),
      sync_acls_(config, "sync.topic.acls") {
  note_offsets(context.stored_offsets());
}

void Copies::note_offsets(const std::vector<SourceOffset>& offsets) {
  for (const SourceOffset& stored : offsets) {
    if (stored.partition["cluster"].text() != policy_.source()) continue;
    const auto index = static_cast<std::int32_t>(stored.partition["partition"].as_int().value_or(0));
    note_position({stored.partition["topic"].text(), index}, CopyPosition::from_json(stored.offset));
  }
}

void Copies::note_position(const kafka::Partition& partition, const CopyPosition& position) {
  if (position.next > 0) origins_[partition.topic].insert({position.topic_id, position.copy_id, partition.index});
}

bool Copies::is_copied(const std::string& topic) const {
  return (filter_.matches(topic) || (copies_heartbeats_ && policy_.is_heartbeats(topic))) && policy_.may_copy(topic);
}

bool Copies::has_partition(const std::string& topic, std::int32_t index) const {
  return mirroring::task_of(topic, index, context_.task_count()) == context_.task_index();
}

void Copies::check_within(std::int64_t delay_ms) { check_at_ms_ = std::min(check_at_ms_, now_ms() + delay_ms); }

Milliseconds Copies::time_left() const {
  const Milliseconds due = pending_.empty() ? std::min({Milliseconds(check_at_ms_ - now_ms()), refresh_.time_left(),
                                                        sync_settings_.time_left(), sync_acls_.time_left()})
                                            : Milliseconds(0);
  return std::max({due, Milliseconds(resume_at_ms_ - now_ms()), Milliseconds(0)});
}

TaskResult<bool> Copies::advance() {
  if (time_left().count() > 0) return false;
  const TaskResult<> done = work();
  if (!done && !done.error().is_retriable()) return std::unexpected(done.error());
  outage_ = done ? "" : done.error().text;
  // Records must flow while the other cluster refuses these requests.
  if (!done) resume_at_ms_ = now_ms() + (ready_.empty() ? step_ms : retry_ms);
  // Each change makes the task seek all its partitions.
  if (!has_changed_ || (done && !pending_.empty() && now_ms() < announce_at_ms_)) return false;
  announce_at_ms_ = now_ms() + retry_ms;
  return std::exchange(has_changed_, false);
}

TaskResult<> Copies::work() {
  if (!pending_.empty()) return prepare_some();
  if (now_ms() >= check_at_ms_ || refresh_.is_due()) return list_topics();
  if (sync_settings_.is_due()) {
    sync_settings_.restart();
    for (const auto& entry : ready_)
      if (has_partition(entry.first, 0)) pending_.insert(entry.first);
  } else if (sync_acls_.is_due()) {
    sync_acls_.restart();
    const TaskResult<> copied = sync_acls();
    if (copied) return {};
    if (copied.error().is_retriable()) sync_acls_.run_in(check_interval_ms);
    report_acls(copied.error());
  }
  return {};
}

std::set<std::string> Copies::unlisted_topics(const mirroring::FoundTopics& listed) const {
  std::set<std::string> topics = hidden_;
  for (const auto& entry : originals_) topics.insert(entry.first);
  if (!has_listed_)
    for (const SourceOffset& stored : context_.stored_offsets())
      if (const std::string topic = stored.partition["topic"].text();
          stored.partition["cluster"].text() == policy_.source() && is_copied(topic))
        topics.insert(topic);
  std::erase_if(topics, [&](const std::string& topic) { return listed.contains(topic); });
  return topics;
}

TaskResult<> Copies::list_topics() {
  const bool adds_topics = !has_listed_ || refresh_.is_due();
  auto originals = mirroring::find_topics(clusters_.source, [&](const std::string& name) {
    return originals_.contains(name) || hidden_.contains(name) || (adds_topics && is_copied(name));
  });
  if (!originals) return mirroring::cluster_error(Side::source, originals.error());
  auto hidden = mirroring::find_hidden_topics(clusters_.source, unlisted_topics(*originals));
  if (!hidden) return mirroring::cluster_error(Side::source, hidden.error());
  std::erase_if(*originals, [this](const auto& entry) {
    for (std::int32_t index = 0; index < std::min(entry.second.partitions, context_.task_count()); ++index)
      if (has_partition(entry.first, index)) return false;
    return true;
  });
  std::set<std::string> names;
  for (const auto& entry : *originals) names.insert(policy_.copy_of(entry.first));
  for (const std::string& topic : *hidden) names.insert(policy_.copy_of(topic));
  auto copies = mirroring::find_topics(clusters_.target, [&](const std::string& name) { return names.contains(name); });
  if (!copies) return mirroring::cluster_error(Side::target, copies.error());

  for (const auto& entry : std::exchange(originals_, std::move(*originals))) {
    if (originals_.contains(entry.first)) continue;
    set_ready(entry.first, std::nullopt);
    problems_.erase(entry.first);
    warnings_.erase(entry.first);
  }
  copies_ = std::move(*copies);
  std::erase_if(*hidden, [this](const std::string& topic) { return !copies_.contains(policy_.copy_of(topic)); });
  for (const std::string& topic : std::exchange(hidden_, std::move(*hidden))) problems_.erase(topic);
  for (const std::string& topic : hidden_)
    problems_[topic] = fmt::format(
        "The source no longer lists topic {}. If the topic still exists, give the connector's user the READ permission "
        "on it. If it was deleted, exclude it or delete its copy",
        topic);
  for (const auto& [name, original] : originals_) {
    const auto copy = copies_.find(policy_.copy_of(name));
    const auto ready = ready_.find(name);
    const bool is_same = ready != ready_.end() && copy != copies_.end() && ready->second.id == original.id &&
                         ready->second.copy_id == copy->second.id;
    if (!is_same || ready->second.partitions < original.partitions || problems_.contains(name)) pending_.insert(name);
    if (!is_same) set_ready(name, std::nullopt);
  }
  if (!std::exchange(has_listed_, true)) sync_settings_.restart();
  if (adds_topics) refresh_.restart();
  check_at_ms_ = now_ms() + check_interval_ms;
  return {};
}

TaskResult<> Copies::prepare_some() {
  std::set<std::string> topics, existing, usable;
  for (auto name = pending_.begin(); name != pending_.end() && topics.size() < topics_per_step; ++name) {
    topics.insert(*name);
    if (std::string copy = policy_.copy_of(*name); copies_.contains(copy)) existing.insert(std::move(copy));
  }
  const auto originals = clusters_.source.describe_settings_of(kafka::Owner::topic, topics);
  kafka::Results<std::string, kafka::Settings> current;
  if (!existing.empty()) current = clusters_.target.describe_settings_of(kafka::Owner::topic, existing);
  const std::int64_t deadline_ms = now_ms() + step_ms;
  std::vector<std::string> done;
  for (const std::string& topic : topics) {
    if (now_ms() > deadline_ms) break;
    problems_.erase(topic);
    const auto copy = current.find(policy_.copy_of(topic));
    HW_ASSIGN(const bool is_usable, copy == current.end() ? create(topic, originals.at(topic))
                                                          : adjust(topic, originals.at(topic), copy->second));
    done.push_back(topic);
    if (is_usable) usable.insert(topic);
    if (!is_usable) set_ready(topic, std::nullopt);
  }
  for (const std::string& setting : settings_.take_newly_refused())
    context_.log().warn("The target refuses the topic setting {}, so it is not copied", setting);
  std::set<std::string> unready = usable;
  std::erase_if(unready, [this](const std::string& topic) { return ready_.contains(topic); });
  HW_ASSIGN(const std::set<std::string> unprotected, copy_denials(unready));
  for (const std::string& topic : unprotected) usable.erase(topic);
  HW_TRY(admit(usable, originals, current));
  // A new copy stays pending, so that the target's defaults are compared with its original at once.
  for (const std::string& topic : done)
    if (current.contains(policy_.copy_of(topic)) || !ready_.contains(topic)) pending_.erase(topic);
  if (!problems_.empty()) check_within(retry_ms);
  return {};
}

TaskResult<bool> Copies::create(const std::string& topic, const SettingsResult& original) {
  if (!original) {
    HW_TRY(note_problem(topic, Side::source, original.error()));
    return false;
  }
  const std::string name = policy_.copy_of(topic);
  const std::int32_t partitions = originals_.at(topic).partitions;
  const auto created = settings_.create({name, partitions, replicas_}, *original);
  if (created) {
    context_.log().info("Created topic {} with {} partitions", name, partitions);
  } else if (is_error(created.error(), api::ErrorCode::topic_already_exists)) {
    check_within(propagation_ms);  // its settings are unknown
  } else {
    HW_TRY(note_problem(topic, Side::target, created.error()));
  }
  return created.has_value();
}

TaskResult<bool> Copies::adjust(const std::string& topic, const SettingsResult& original,
                                const SettingsResult& current) {
  const std::string name = policy_.copy_of(topic);
  if (const std::int32_t wanted = originals_.at(topic).partitions; copies_.at(name).partitions < wanted) {
    const auto added = clusters_.target.add_partitions(name, wanted);
    if (added) context_.log().info("Topic {} now has {} partitions", name, wanted);
    if (!added && !is_error(added.error(), api::ErrorCode::invalid_partitions))
      HW_TRY(note_problem(topic, Side::target, added.error()));
  }
  if (!original || !current) {
    const kafka::Error& error = original ? current.error() : original.error();
    if (!mirroring::is_denied(error)) {
      HW_TRY(note_problem(topic, original ? Side::target : Side::source, error));
      return ready_.contains(topic);
    }
    if (sync_settings_.is_enabled())
      warn_once(topic, fmt::format("The settings of topic {} are not copied: {}", topic, error.text));
    return true;
  }
  HW_ASSIGN(const bool is_only_copy, holds_former_topic(topic));
  if (is_only_copy) return true;
  const auto shorter = settings_.find_lossy_default(*original, *current);
  if (shorter && !shorter->is_default) warn_of_loss(topic, *shorter);
  if (shorter && shorter->is_default && !std::exchange(has_warned_of_defaults_, true))
    context_.log().warn(
        "With the target's default settings, target topics such as {} remove records that the source keeps: {}. To "
        "keep them, set use.defaults.from=source",
        name, shorter->text);
  const std::optional<mirroring::LossySetting> loss = settings_.find_lossy_setting(*original, *current);
  if (!sync_settings_.is_enabled()) return !loss || judge_unsynced(topic, *loss);
  const auto updated = settings_.update(name, *original, *current);
  if (updated && loss) context_.log().warn("Corrected the settings of topic {}: {}", name, loss->text);
  if (updated) return true;
  if (updated.error().code == 0) return mirroring::cluster_error(Side::target, updated.error());
  if (loss) {
    problems_[topic] = fmt::format("Topic {} would lose records, so nothing is copied to it: {}. {}", name, loss->text,
                                   updated.error().text);
  } else {
    warn_once(topic, fmt::format("The settings of topic {} are not copied: {}", topic, updated.error().text));
  }
  return !loss;
}

// The user has chosen to keep the copies' own settings. But a cleanup policy that is only the broker's default was
// chosen by nobody, and decides whether a table keeps its keys. Returns whether the copy may receive records.
bool Copies::judge_unsynced(const std::string& topic, const mirroring::LossySetting& loss) {
  const std::string name = policy_.copy_of(topic);
  if (loss.key == "cleanup.policy" && loss.is_default) {
    problems_[topic] = fmt::format(
        "Topic {} would lose records, so nothing is copied to it: {}. Set cleanup.policy on that topic, or "
        "sync.topic.configs.enabled=true",
        name, loss.text);
    return false;
  }
  warn_of_loss(topic, loss);
  return true;
}

void Copies::warn_of_loss(const std::string& topic, const mirroring::LossySetting& loss) {
  warn_once(topic, fmt::format("The settings of the target topic {} let it remove records that the source keeps: {}",
                               policy_.copy_of(topic), loss.text));
}

// The settings of a recreated topic could delete those records, which the user may have yet to save.
TaskResult<bool> Copies::holds_former_topic(const std::string& topic) {
  const std::string name = policy_.copy_of(topic);
  const mirroring::FoundTopic &original = originals_.at(topic), &copy = copies_.at(name);
  if (context_.task_count() > 1 && ids_differ(last_ids_[topic], original.id)) {
    // The records may all be in the partitions of other tasks.
    const auto connector = context_.other_connector(context_.connector_name());
    if (!connector) return retriable(connector.error().text);
    note_offsets(connector->offsets);
  }
  last_ids_[topic] = original.id;
  std::set<Origin>& origins = origins_[topic];
  const auto is_former = [&](const Origin& one) {
    return one.partition < original.partitions && ids_differ(one.id, original.id) && !ids_differ(one.copy_id, copy.id);
  };
  if (!is_tolerant_ && std::ranges::any_of(origins, is_former)) {
    kafka::Partitions partitions;
    for (std::int32_t index = 0; index < copy.partitions; ++index) partitions.insert({name, index});
    const auto ends = clusters_.target.with({.waits_for_leaders = false}).list_offsets(partitions, kafka::latest);
    if (std::ranges::any_of(ends, [](const auto& entry) { return entry.second.value_or(1) > 0; })) {
      const std::string text = fmt::format("Topic {} keeps its settings, because its original was recreated", name);
      if (std::exchange(warnings_[topic], text) != text) context_.log().warn("{}", text);
      return true;
    }
  }
  std::erase_if(origins,
                [&](const Origin& one) { return ids_differ(one.id, original.id) || ids_differ(one.copy_id, copy.id); });
  return false;
}

TaskResult<> Copies::admit(const std::set<std::string>& topics,
                           const kafka::Results<std::string, kafka::Settings>& originals,
                           const kafka::Results<std::string, kafka::Settings>& copies) {
  if (topics.empty()) return {};
  std::set<std::string> names;
  for (const std::string& topic : topics) names.insert(policy_.copy_of(topic));
  const auto described = clusters_.target.describe_topics(names);
  if (!described) return mirroring::cluster_error(Side::target, described.error());
  for (const std::string& topic : topics) {
    const kafka::Result<kafka::TopicFacts>& facts = described->topics.at(policy_.copy_of(topic));
    const mirroring::FoundTopic& original = originals_.at(topic);
    const mirroring::FoundTopic copy = facts ? mirroring::FoundTopic::of(*facts) : mirroring::FoundTopic();
    if (copy.partitions < original.partitions && !problems_.contains(topic)) check_within(propagation_ms);
    if (!facts) continue;
    copies_[facts->name] = copy;
    const SettingsResult& own = originals.at(topic);
    // If the original's settings are hidden, the copy's tell whether it is compacted.
    const bool uses_copy = !own && mirroring::is_denied(own.error()) && copies.contains(facts->name);
    const SettingsResult& settings = uses_copy ? copies.at(facts->name) : own;
    ReadyTopic ready{original.id, copy.id, std::min(original.partitions, copy.partitions), compaction_of(settings)};
    ready.keeps_all = own && !ready.compaction;
    if (!settings && ready_.contains(topic)) ready.compaction = ready_.at(topic).compaction;
    set_ready(topic, std::move(ready));
  }
  return {};
}

// An error without a broker's code would hit every topic.
TaskResult<> Copies::note_problem(const std::string& topic, Side side, const kafka::Error& error) {
  if (error.code == 0) return mirroring::cluster_error(side, error);
  if (mirroring::is_missing_topic(error)) {
    check_within(propagation_ms);
  } else {
    problems_[topic] =
        fmt::format("Topic {} is not copied completely. {}", topic, mirroring::cluster_error(side, error).error().text);
  }
  return {};
}

void Copies::set_ready(const std::string& topic, std::optional<ReadyTopic> ready) {
  if (!ready) {
    if (ready_.erase(topic) == 0) return;
    has_changed_ = true;
    announce_at_ms_ = 0;
  } else if (ReadyTopic& known = ready_[topic]; known != *ready) {
    known = std::move(*ready);
    has_changed_ = true;
  }
}

void Copies::warn_once(const std::string& topic, const std::string& text) {
  if (std::exchange(warnings_[topic], text) != text) context_.report_error(text);
}

void Copies::report_acls(const TaskError& error) {
  context_.report_error(fmt::format("ACLs are not copied; see sync.topic.acls.enabled. {}", error.text));
}

std::vector<kafka::Acl> Copies::translate(std::vector<kafka::Acl> originals,
                                          const std::set<std::string>& topics) const {
  return translate_acls(
      std::move(originals), policy_, [this](const std::string& topic) { return is_copied(topic); }, topics);
}

// The target's own rights, or a copied one on *, would open the copy to those whom the source denies it.
TaskResult<std::set<std::string>> Copies::copy_denials(const std::set<std::string>& topics) {
  std::set<std::string> unprotected;
  if (topics.empty() || !sync_acls_.is_enabled()) return unprotected;
  auto originals = clusters_.source.list_acls();
  if (!originals && mirroring::may_pass(originals.error()))
    return mirroring::cluster_error(Side::source, originals.error());
  // Managed services often hide their ACLs. Then no permission is copied either, which copy_acls() reports.
  if (!originals) return unprotected;
  std::set<std::string> names;
  for (const std::string& topic : topics) names.insert(policy_.copy_of(topic));
  std::vector<kafka::Acl> denials = translate(std::move(*originals), topics);
  std::erase_if(denials, [&names](const kafka::Acl& acl) {
    return acl.permission != kafka::Acl::Permission::deny || (acl.name != "*" && !names.contains(acl.name));
  });
  // If the target's ACLs cannot be listed, the attempt to create them tells why.
  denials = mirroring::find_missing_acls(clusters_.target, denials).value_or(denials);
  HW_ASSIGN(const auto refused, mirroring::create_acls(clusters_.target, denials));
  for (const std::string& topic : topics) {
    const std::string name = policy_.copy_of(topic);
    const auto lacking =
        std::ranges::find_if(refused, [&name](const auto& one) { return mirroring::acl_covers(one.acl, name); });
    if (lacking == refused.end()) continue;
    problems_[topic] = fmt::format(
        "Topic {} waits for its ACLs, because the denial for {} cannot be created, who could then use the copy. {}. To "
        "manage the target's ACLs yourself, set sync.topic.acls.enabled=false",
        topic, lacking->acl.principal, lacking->error.text);
    set_ready(topic, std::nullopt);
    check_within(retry_ms);
    unprotected.insert(topic);
  }
  return unprotected;
}

// Every task looks after the denials of its own topics, since only it can hold their records back.
TaskResult<> Copies::sync_acls() {
  const TaskResult<> copied = context_.task_index() == 0 ? copy_acls() : TaskResult<>();
  std::set<std::string> topics;
  for (const auto& entry : ready_) topics.insert(entry.first);
  HW_TRY(copy_denials(topics));
  return copied;
}

TaskResult<> Copies::copy_acls() {
  std::set<std::string> topics = hidden_;
  if (policy_.keeps_names()) {
    // Also those of the other tasks.
    const auto found =
        mirroring::find_topics(clusters_.source, [this](const std::string& name) { return is_copied(name); });
    if (!found) return mirroring::cluster_error(Side::source, found.error());
    for (const auto& entry : *found) topics.insert(entry.first);
  }
  HW_ASSIGN(auto originals, mirroring::list_source_acls(clusters_.source));
  HW_ASSIGN(const auto acls, mirroring::find_missing_acls(clusters_.target, translate(std::move(originals), topics)));
  HW_ASSIGN(const auto refused, mirroring::create_acls(clusters_.target, acls));
  if (acls.size() > refused.size()) context_.log().info("Copied {} ACLs", acls.size() - refused.size());
  if (!refused.empty()) return std::unexpected(refused.front().error);
  return {};
}

}  // namespace highwater::connect::mirror_maker
