#include "mirror/inventory/schema_plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <ranges>
#include <set>
#include <utility>

#include "common/foundation/base/whole_number.h"

namespace highwater::connect::mirroring {
namespace {

constexpr int reference_depth_max = 100;

class SchemaPlanner {
 public:
  explicit SchemaPlanner(const SchemaEvidence& evidence) : evidence_(evidence) {
    for (const auto& [key, version] : evidence.target)
      target_ids_[{context_scope(key.first), version.id}] = version.hash;
  }

  SchemaPlan plan() {
    std::set<std::string> subjects;
    for (const auto& entry : evidence_.source) subjects.insert(subjects.end(), entry.first.first);
    for (const auto& entry : evidence_.earlier)
      if (!of_subject(evidence_.target, entry.first).empty()) subjects.insert(entry.first);
    for (const std::string& subject : subjects) {
      const std::string name = subject.substr(context_scope(subject).size());
      if (name.ends_with("-value")) with_own_subject_.insert(name.substr(0, name.rfind('-')));
    }
    for (const std::string& subject : subjects) plan_subject(subject);
    std::ranges::sort(plan_.deletions, std::greater(), [this](const auto& key) { return evidence_.target.at(key).id; });
    return std::move(plan_);
  }

 private:
  struct Verdict {
    ItemState state = ItemState::copied;
    std::string reason;
    bool holds_records = false;
  };

  using VersionRange = std::ranges::subrange<SchemaVersions::const_iterator>;
  static VersionRange of_subject(const SchemaVersions& versions, const std::string& subject) {
    return {versions.lower_bound({subject, INT64_MIN}), versions.upper_bound({subject, INT64_MAX})};
  }

  static const SchemaAttempt* attempt_of(const std::map<VersionKey, SchemaAttempt>& attempts, const VersionKey& key,
                                         const SchemaVersion& version) {
    const auto found = attempts.find(key);
    return found != attempts.end() && found->second.hash == version.hash ? &found->second : nullptr;
  }

  const Verdict& judge(const VersionKey& key, int depth) {
    // The entry also ends a cycle of references.
    const auto [entry, is_new] = verdicts_.try_emplace(key);
    if (is_new) entry->second = judge_anew(key, evidence_.source.at(key), depth);
    return entry->second;
  }

  Verdict judge_anew(const VersionKey& key, const SchemaVersion& original, int depth) {
    using Outcome = SchemaAttempt::Outcome;
    const SchemaAttempt* attempt = attempt_of(evidence_.imports, key, original);
    const auto copy = evidence_.target.find(key);
    const bool has_copy = copy != evidence_.target.end();
    const bool is_accepted = attempt != nullptr && attempt->outcome == Outcome::accepted;
    if (has_copy && copy->second.id == original.id && (copy->second.hash == original.hash || is_accepted) &&
        (original.is_deleted || !copy->second.is_deleted))
      return {};
    const auto same_id = target_ids_.find({context_scope(key.first), original.id});
    const auto conflict = [&](const std::string& cause) {
      return Verdict{ItemState::conflict,
                     fmt::format("Schema {} ({} version {}) cannot keep its id. Delete the other schema permanently "
                                 "from the target's registry, or add the subject to subjects.exclude. {}",
                                 original.id, key.first, key.second, cause),
                     same_id == target_ids_.end() || same_id->second != original.hash};
    };
    if (has_copy && copy->second.id != original.id)
      return conflict(fmt::format("That version is schema {} on the target", copy->second.id));
    for (const Json& reference : original.json["references"].items()) {
      const VersionKey other = referenced_version(key.first, reference);
      // Otherwise the target refuses the referrer.
      if (!evidence_.source.contains(other) || depth >= reference_depth_max) continue;
      if (judge(other, depth + 1).state == ItemState::conflict)
        return conflict(fmt::format("It refers to {} version {}, which is in conflict", other.first, other.second));
    }
    // A registry drops a deleted version when a later one has the same schema.
    if (is_accepted && !has_copy && original.is_deleted) return {};
    if (attempt == nullptr || is_accepted) {
      plan_.imports.push_back(key);
      return {ItemState::pending, "It is being copied", true};
    }
    // Its records then cannot be decoded on the target, but are not decoded wrongly.
    if (attempt->outcome == Outcome::invalid && same_id == target_ids_.end())
      return {ItemState::left_out, fmt::format("Version {} is refused. {}", key.second, attempt->text)};
    return conflict(attempt->text);
  }

  void plan_subject(const std::string& subject) {
    const Item* earlier = find_item(evidence_.earlier, subject);
    const auto topic = topic_of_subject(subject, evidence_.scope);
    Item item{.version = earlier != nullptr ? earlier->version : "", .count = 0};
    if (topic) item.topics = {*topic};
    if (!evidence_.subjects.matches(subject)) {
      item = {ItemState::left_out, "Excluded by subjects.exclude", item.topics};
    } else if (topic && evidence_.scope.ended.contains(*topic)) {
      item = earlier != nullptr ? *earlier : Item{ItemState::left_out, "Its topic is no longer mirrored", item.topics};
    } else {
      follow_subject(subject, topic, item);
    }
    plan_.subjects[subject] = std::move(item);
  }

  void follow_subject(const std::string& subject, const std::optional<std::string>& topic, Item& item) {
    const auto note = [&](ItemState state, const std::string& reason) {
      if (state <= item.state && !item.reason.empty()) return;
      item.state = state;
      item.reason = reason;
    };
    std::string kept;
    const auto remove = [&](const VersionKey& key, const SchemaVersion& copy) {
      if (copy.is_deleted) return;
      const SchemaAttempt* attempt = attempt_of(evidence_.deletions, key, copy);
      if (attempt == nullptr) return plan_.deletions.push_back(key);
      // Every record stays readable, so a missing right to delete does not prevent a promotion.
      if (attempt->outcome != SchemaAttempt::Outcome::accepted)
        kept = fmt::format("Version {} is deleted only on the source. {}", key.second, attempt->text);
    };
    const std::int64_t given = whole_number<std::int64_t>(item.version).value_or(0);
    std::int64_t highest = given;
    for (const auto& [key, original] : of_subject(evidence_.source, subject)) {
      const Verdict& verdict = judge(key, 0);
      if (verdict.holds_records) hold(topic, verdict);
      if (verdict.state != ItemState::copied) {
        note(verdict.state, verdict.reason);
        continue;
      }
      ++item.count;
      highest = std::max(highest, key.second);
      if (const auto copy = evidence_.target.find(key); original.is_deleted && copy != evidence_.target.end())
        remove(key, copy->second);
    }
    for (const auto& [key, copy] : of_subject(evidence_.target, subject)) {
      if (evidence_.source.contains(key)) continue;
      if (key.second <= given) {
        remove(key, copy);
        note(ItemState::copied, "Versions that the source has deleted permanently are only soft-deleted on the target");
      } else if (!copy.is_deleted) {
        note(ItemState::conflict, fmt::format("Only the target has version {}. Delete it there, or add the subject to "
                                              "subjects.exclude",
                                              key.second));
        highest = std::min(highest, key.second - 1);
      }
    }
    if (!kept.empty() && item.state == ItemState::copied) note(ItemState::left_out, kept);
    if (highest > 0) item.version = std::to_string(highest);
  }

  // Any topic may use a subject that is named after none, unless the topic's own subject shows another naming strategy.
  void hold(const std::optional<std::string>& topic, const Verdict& verdict) {
    const std::size_t before = plan_.held.size();
    if (topic && evidence_.scope.mirrored.contains(*topic)) plan_.held.insert(*topic);
    if (!topic && !std::exchange(holds_others_, true))
      for (const std::string& name : evidence_.scope.mirrored)
        if (!with_own_subject_.contains(name)) plan_.held.insert(name);
    if (plan_.held.size() > before && plan_.hold_reason.empty()) plan_.hold_reason = verdict.reason;
  }

  const SchemaEvidence& evidence_;
  std::map<std::pair<std::string, std::int64_t>, std::size_t> target_ids_;  // hashes by context and id
  std::map<VersionKey, Verdict> verdicts_;
  TopicNames with_own_subject_;
  bool holds_others_ = false;
  SchemaPlan plan_;
};

}  // namespace

SchemaPlan plan_schemas(const SchemaEvidence& evidence) { return SchemaPlanner(evidence).plan(); }

VersionKey referenced_version(const std::string& referrer, const Json& reference) {
  const std::string& subject = reference["subject"].text();
  const std::int64_t number = reference["version"].as_int().value_or(-1);
  if (subject.starts_with(":.:")) return {subject.substr(3), number};
  return {subject.starts_with(":.") ? subject : context_scope(referrer) + subject, number};
}

std::optional<std::string> topic_of_subject(const std::string& subject, const TopicScope& scope) {
  const std::string name = subject.substr(context_scope(subject).size());
  const std::size_t dash = name.rfind('-');
  if (dash == std::string::npos) return std::nullopt;
  std::string topic = name.substr(0, dash);
  if (name.ends_with("-key") || name.ends_with("-value") || scope.has(topic)) return topic;
  return std::nullopt;
}

std::optional<std::int64_t> id_to_reserve(std::int64_t source_max, std::int64_t target_max) {
  if (source_max > INT32_MAX / 2 || target_max >= source_max + schema_id_distance / 2) return std::nullopt;
  return source_max + schema_id_distance;
}

std::string scope_item_name(std::string_view setting, const std::string& scope) {
  return scope.empty() ? std::string(setting) : fmt::format("{} of {}", setting, scope);
}

}  // namespace highwater::connect::mirroring
