#include "apply/cluster/subjects.h"

#include <fmt/format.h>

#include <map>
#include <set>

#include "apply/cluster/plan.h"
#include "apply/cluster/topic_use.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "common/protocol/api/service_topics.h"

namespace highwater::declared {
namespace {

constexpr int max_referrer_depth = 200;
constexpr int page_versions = 1000;

class SubjectPruner {
 public:
  SubjectPruner(Planner& planner, const Service& registry) : planner_(planner), registry_(registry) {}

  Result<void> run() {
    HW_ASSIGN(const std::vector<std::string> topics, checked(planner_.targets.admin.list_topics()));
    topics_.insert(topics.begin(), topics.end());
    HW_ASSIGN(const std::vector<std::string> names, list_subjects(registry_));
    for (const std::string& name : names) HW_TRY(removes(name, 0));
    // Removals run in reverse order.
    for (auto name = removed_.rbegin(); name != removed_.rend(); ++name)
      planner_.remove("subject " + *name,
                      [&registry = registry_, path = subject_path(*name)] { return registry.change("DELETE", path); });
    return {};
  }

 private:
  Result<bool> removes(const std::string& subject, int depth) {
    if (planner_.wanted.subjects.contains(subject) || !planner_.wanted.scope.covers_subject(subject) ||
        depth > max_referrer_depth)
      return false;
    if (const auto [entry, is_new] = decided_.try_emplace(subject, false); !is_new) return entry->second;
    if (planner_.effects.referenced_subjects.contains(subject)) {
      planner_.findings.error(
          "", fmt::format("--prune schemas would delete subject {}, which a declared schema refers to", subject));
      return false;
    }
    HW_ASSIGN(std::string reason, use_of_topic(subject));
    if (reason.empty()) {
      HW_ASSIGN(reason, remaining_referrer(subject, depth));
    }
    if (reason.empty()) removed_.push_back(subject);
    if (!reason.empty()) planner_.findings.note("", fmt::format("subject {} stays, because {}", subject, reason));
    return decided_[subject] = reason.empty();
  }

  // The longest TOPIC in TOPIC-value, TOPIC-key or TOPIC-RECORD, in any context. Empty if there is none.
  std::string topic_of(std::string name) const {
    if (name.starts_with(":.")) name.erase(0, name.find(':', 1) + 1);
    for (std::size_t dash = 0; (dash = name.rfind('-')) != std::string::npos;) {
      name.resize(dash);
      if (topics_.contains(name)) return name;
    }
    return "";
  }

  Result<std::string> use_of_topic(const std::string& subject) {
    const std::string topic = topic_of(subject);
    if (topic.empty()) return "";
    if (api::holds_platform_state(topic)) return fmt::format("topic {} is an internal topic", topic);
    HW_ASSIGN(const std::string use, remaining_use(planner_, topic));
    return use.empty() ? use : fmt::format("the subject belongs to topic {}, and {}", topic, use);
  }

  Result<std::string> remaining_referrer(const std::string& subject, int depth) {
    HW_ASSIGN(const auto numbers, list_versions(registry_, subject));
    const std::string context = subject.starts_with(":.") ? subject.substr(0, subject.find(':', 1) + 1) : "";
    for (const std::int64_t number : numbers) {
      HW_ASSIGN(const Json ids,
                registry_.call("GET", fmt::format("{}/versions/{}/referencedby", subject_path(subject), number)));
      for (const Json& id : ids.items()) {
        const auto referrers =
            registry_.find("GET", fmt::format("/schemas/ids/{}/subjects{}", id.text(),
                                              context.empty() ? "" : "?subject=" + http::escape(context)));
        if (!referrers && !is_denial(referrers.error())) return std::unexpected(referrers.error());
        const Json names = referrers.value_or(std::nullopt).value_or(Json());
        if (names.size() == 0) return fmt::format("schema {} refers to it", id.text());
        for (const Json& name : names.items()) {
          if (name.text() == subject) continue;
          HW_ASSIGN(const bool is_removed, removes(name.text(), depth + 1));
          if (!is_removed) return fmt::format("subject {} refers to it", name.text());
        }
      }
    }
    return "";
  }

  Planner& planner_;
  const Service& registry_;
  std::set<std::string> topics_;
  std::map<std::string, bool> decided_;
  std::vector<std::string> removed_;  // each before those that it refers to
};

}  // namespace

std::string subject_path(const std::string& subject) { return "/subjects/" + http::escape(subject); }

Result<std::vector<std::string>> list_subjects(const Service& registry) {
  HW_ASSIGN(const Json listed, registry.call("GET", "/subjects?subjectPrefix=" + http::escape(":*:")));
  std::vector<std::string> names;
  for (const Json& name : listed.items()) names.push_back(name.text());
  return names;
}

Result<std::vector<std::int64_t>> list_versions(const Service& registry, const std::string& subject) {
  HW_ASSIGN(const std::optional<Json> listed, registry.find("GET", subject_path(subject) + "/versions"));
  std::vector<std::int64_t> numbers;
  for (const Json& number : listed ? listed->items() : std::span<const Json>())
    numbers.push_back(number.as_int().value_or(0));
  return numbers;
}

// Each page begins with the last version of the one before. If it does not, a change has shifted the pages.
std::optional<SubjectVersions> read_all_versions(const Service& registry) {
  SubjectVersions all;
  std::optional<Json> last;
  for (std::size_t offset = 0;;) {
    Result<Json> page = registry.call(
        "GET", fmt::format("/schemas?subjectPrefix={}&offset={}&limit={}", http::escape(":*:"), offset, page_versions));
    if (!page || !page->is_array()) return std::nullopt;
    // A registry may shorten pages, but must leave room for a new version.
    if (last ? page->at(0) != *last : page->size() < 2) return std::nullopt;
    if (page->size() == 1) return all;
    offset += page->size() - 1;
    last = page->items().back();
    for (Json& version : page->items()) {
      const std::string subject = version["subject"].text();
      const std::int64_t number = version["version"].as_int().value_or(0);
      all[subject][number] = std::move(version);
    }
  }
}

std::optional<std::set<std::string>> list_configured_subjects(const Service& registry) {
  const Result<Json> listed = registry.call("GET", "/highwater/configured-subjects");
  if (!listed || !listed->is_array()) return std::nullopt;
  std::set<std::string> names;
  for (const Json& name : listed->items()) names.insert(name.text());
  return names;
}

// plan_schemas() has checked that there is a registry.
Result<void> prune_subjects(Planner& planner) {
  return planner.prunes("schemas") ? SubjectPruner(planner, *planner.targets.registry).run() : Result<void>();
}

}  // namespace highwater::declared
