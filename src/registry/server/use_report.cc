#include "registry/server/use_report.h"

#include <map>
#include <utility>

#include "common/foundation/base/try.h"
#include "service/host/subject_topic.h"
#include "toolkit/usage/map/dependent.h"

namespace highwater::registry {
namespace {

std::map<std::string, std::set<usage::TopicRole>> topics_by_subject(const State& state) {
  std::map<std::string, std::set<usage::TopicRole>> topics;
  for (const std::string& subject : state.subjects_with_prefix("", Show::live))
    if (const std::string_view topic = services::topic_of_subject(subject); topic != subject)
      topics[subject].insert({std::string(topic), usage::Role::needs, subject.substr(topic.size() + 1)});
  for (const auto& [key, association] : state.associations())
    topics[key.subject].insert({key.resource_name, usage::Role::needs, key.type});
  return topics;
}

}  // namespace

Outcome<Json> report_uses(const Call& call) {
  const StoreOptions& options = call.store.options();
  usage::Report report{.service = usage::Service::registry, .state_topic = options.log.topic};
  report.dependents.push_back({.kind = usage::Kind::service,
                               .name = std::string(usage::title_of(usage::Service::registry)),
                               .topics = {{options.log.topic, usage::Role::needs, "schemas"},
                                          {options.keyset_topic, usage::Role::needs, "keys for metadata"}}});
  auto by_subject = topics_by_subject(*call.store.view());
  for (auto& [subject, topics] : by_subject)
    report.dependents.push_back({.kind = usage::Kind::schema, .name = subject, .topics = std::move(topics)});
  if (const auto topic = call.request.query("topic")) usage::keep_dependents_of(*topic, report.dependents);
  if (call.rights.are_unlimited()) return usage::to_json(report);
  // A topic has the rights of its subject TOPIC-value.
  std::vector<std::string> subjects;
  for (const std::string& topic : usage::topics_of(report.dependents)) subjects.push_back(topic + "-value");
  for (const usage::Dependent& dependent : report.dependents)
    if (dependent.kind == usage::Kind::schema) subjects.push_back(dependent.name);
  HW_ASSIGN(const std::vector<std::string> allowed, call.rights.readable(std::move(subjects)));
  const std::set<std::string_view> readable(allowed.begin(), allowed.end());
  std::set<std::string> describable;
  for (const std::string& subject : allowed) describable.emplace(services::topic_of_subject(subject));
  for (usage::Dependent& dependent : report.dependents)
    dependent.is_hidden = dependent.kind == usage::Kind::schema && !readable.contains(dependent.name);
  usage::restrict_to(describable, report.dependents);
  return usage::to_json(report);
}

}  // namespace highwater::registry
