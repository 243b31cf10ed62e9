#include "toolkit/usage/map/use_map.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/protocol/api/restore_lock.h"
#include "common/protocol/api/topic_use.h"
#include "toolkit/usage/map/traces.h"

namespace highwater::usage {
namespace {

constexpr std::size_t reasons_max = 5;

bool is_group(Kind kind) {
  return kind == Kind::consumer_group || kind == Kind::share_group || kind == Kind::streams_group;
}

Kind kind_of(const GroupEvidence& group) {
  if (group.type == "share") return Kind::share_group;
  return group.type == "streams" ? Kind::streams_group : Kind::consumer_group;
}

std::string joined_reasons(std::vector<std::string> reasons) {
  if (reasons.size() > reasons_max) {
    const std::size_t rest = reasons.size() - reasons_max;
    reasons.resize(reasons_max);
    reasons.push_back(fmt::format("and {} more", rest));
  }
  return fmt::format("{}", fmt::join(reasons, "; "));
}

// Of a service on another cluster, only its mirrors of this cluster matter.
void keep_readers_of(const std::string& cluster_id, std::vector<Dependent>& dependents) {
  std::erase_if(dependents, [&](const Dependent& dependent) { return dependent.source_cluster_id != cluster_id; });
  for (Dependent& mirror : dependents)
    for (const TopicRole& use : std::exchange(mirror.topics, {}))
      if (use.role == Role::writes) mirror.topics.insert({use.topic, Role::reads, "copy to another cluster"});
}

// Kafka Streams names them APPLICATION-NAME-changelog and -repartition, and its classic groups do not list them.
void add_internal_topics(const std::set<std::string>& topics, GroupEvidence& group) {
  if (group.is_hidden || group.type != "classic") return;
  const std::string prefix = group.id + "-";
  for (auto topic = topics.lower_bound(prefix); topic != topics.end() && topic->starts_with(prefix); ++topic)
    if (topic->ends_with("-changelog") || topic->ends_with("-repartition"))
      group.topics.insert({*topic, Role::needs, "state"});
}

std::string service_with_state_in(std::string_view topic) {
  if (topic.starts_with("__")) return "the cluster";
  if (topic == "_schemas") return std::string(title_of(Service::registry));
  return std::string(title_of(topic.starts_with(api::sql_name_prefix) ? Service::sql : Service::connect));
}

// The setting is "NAME SOURCE_CLUSTER_ID", perhaps followed by a phase in parentheses.
Dependent writer_named_by(std::string_view setting) {
  if (setting.starts_with(api::restore_lock_prefix)) return {.kind = Kind::service, .name = "highwater topic restore"};
  if (setting.ends_with(')')) setting = setting.substr(0, setting.rfind(" ("));
  return {.kind = Kind::mirror, .name = std::string(setting.substr(0, setting.rfind(' ')))};
}

std::string_view installation_of(Service service) {
  if (service == Service::registry) return "registry";
  return service == Service::connect ? "Connect cluster" : "SQL service";
}

std::string removal_of(const Dependent& group) {
  if (group.is_hidden) return "An operator can see that group, and delete it if it is no longer needed";
  std::string word;
  for (const char c : group.name) word += c == '\'' ? R"('\'')" : std::string(1, c);
  return fmt::format("If the group is no longer needed, delete it: highwater group delete '{}'", word);
}

Json text_or_null(const std::string& text) { return text.empty() ? Json() : Json(text); }

// One that is too old to report, or that refuses this caller, may work well.
bool is_service_failure(const Failure& error) {
  return error.cause != Failure::Cause::not_found && error.code != 401 && error.code != 403;
}

}  // namespace

std::string text_of(const Use& use) {
  std::string note = use.purpose;
  if (note.empty() && is_group(use.dependent->kind) && use.dependent->state == "empty") note = "no members now";
  return fmt::format("{} {} it{}", label_of(*use.dependent), name_of(use.role), note.empty() ? "" : " (" + note + ")");
}

std::string_view name_of(Verdict::State state) {
  if (state == Verdict::State::unknown) return "unknown";
  return state == Verdict::State::unused ? "unused" : "in use";
}

UseMap::UseMap(Evidence evidence) : delete_rights_(std::move(evidence.cluster.delete_rights)) {
  if (!evidence.cluster.group_failure.empty()) gaps_.push_back({"groups", evidence.cluster.group_failure});
  add_reports(evidence);
  add_groups(evidence.cluster);
  add_named_topics(evidence.cluster);
  add_producers(evidence.cluster);
}

void UseMap::add(Dependent dependent) {
  for (const TopicRole& use : dependent.topics) {
    std::vector<std::size_t>& indexes = by_topic_[use.topic];
    if (indexes.empty() || indexes.back() != dependents_.size()) indexes.push_back(dependents_.size());
  }
  dependents_.push_back(std::move(dependent));
}

bool UseMap::is_used_by(std::string_view topic, Kind kind) const {
  const auto found = by_topic_.find(topic);
  return found != by_topic_.end() &&
         std::ranges::any_of(found->second, [&](std::size_t index) { return dependents_[index].kind == kind; });
}

void UseMap::add_reports(Evidence& evidence) {
  for (const Service service : {Service::connect, Service::sql, Service::registry}) {
    const std::size_t gaps_before = gaps_.size();
    const auto add_gap = [&](std::string text, bool is_failure = false) {
      gaps_.push_back({std::string(name_of(service)), std::move(text), service != Service::registry, is_failure});
    };
    Traces traces(service, evidence.cluster);
    std::set<std::tuple<std::string, std::string, std::string>> seen;
    bool has_local_report = false;
    bool names_other_cluster = false;
    std::set<std::string> withheld;
    for (Answer& answer : evidence.answers) {
      if (answer.service != service) continue;
      if (answer.report && answer.report->service != service)
        answer.report = failure("the address belongs to another service");
      if (!answer.report) {
        if (answer.is_configured)
          add_gap(fmt::format("{} did not answer: {}. Check {}", title_of(service), answer.report.error().text,
                              evidence.settings[service]),
                  is_service_failure(answer.report.error()));
        continue;
      }
      Report& report = *answer.report;
      // Two instances of one service tell the same.
      if (!report.state_topic.empty() && !seen.emplace(report.cluster_id, report.group, report.state_topic).second)
        continue;
      if (report.cluster_id.empty() || report.cluster_id == evidence.cluster.id) {
        traces.explain(report);
        has_local_report = true;
      } else {
        keep_readers_of(evidence.cluster.id, report.dependents);
        names_other_cluster |= answer.is_configured;
        withheld.merge(answer.withheld_topics);
      }
      for (Dependent& dependent : report.dependents) add(std::move(dependent));
    }
    if (gaps_.size() == gaps_before && !traces.empty())
      add_gap(fmt::format("{} {} uses or has used this cluster{}, but {}. {} it with {}",
                          has_local_report ? "another" : "a", installation_of(service), traces.example(),
                          names_other_cluster && !has_local_report ? "the one at the given URL serves another cluster"
                                                                   : "its URL is not known",
                          has_local_report ? "Also name" : "Name", evidence.settings[service]));
    if (withheld.empty()) continue;
    add_gap(
        "a mirror on another cluster may read the topic. To check, you need DESCRIBE on a topic of that name in that "
        "cluster");
    gaps_.back().topics = std::move(withheld);
  }
}

// A group's name proves nothing: it is left out only where a reported connector or query accounts for it.
void UseMap::add_groups(ClusterEvidence& cluster) {
  std::map<std::string, std::size_t> of_work;  // indexes of dependents_, by their groups
  for (std::size_t index = 0; index < dependents_.size(); ++index)
    if (!dependents_[index].group.empty()) of_work.emplace(dependents_[index].group, index);
  for (GroupEvidence& group : cluster.groups) {
    if (group.is_hidden) continue;
    if (const auto work = of_work.extract(group.id)) {
      if (!api::service_prefix_of_group(group.id).empty()) continue;
      // A sink that was given a group may share it with other consumers.
      for (const TopicRole& use : dependents_[work.mapped()].topics) group.topics.erase(use);
    }
    add_internal_topics(cluster.topics, group);
    if (!group.topics.empty())
      add({.kind = kind_of(group), .name = group.id, .state = group.state, .topics = std::move(group.topics)});
  }
  // A team may see its query, but not the query's group. That must not keep a topic that goes with the query.
  std::map<std::string, int> query_groups;  // by topic
  for (const auto& [group, index] : of_work)
    for (const TopicRole& use : dependents_[index].topics)
      if (dependents_[index].kind == Kind::query && use.role != Role::writes) ++query_groups[use.topic];
  std::set<std::tuple<Kind, std::string, TopicRole>> hidden;
  for (const GroupEvidence& group : cluster.groups) {
    if (!group.is_hidden) continue;
    const Kind work = group.id == api::sql_name_prefix ? Kind::query : Kind::connector;
    const auto is_hidden_work = [work](const Use& use) {
      return use.dependent->is_hidden && use.dependent->kind == work && use.role != Role::writes;
    };
    for (const TopicRole& use : group.topics) {
      // Hidden work keeps the topic anyway.
      if (!group.id.empty() && std::ranges::any_of(uses_of(use.topic), is_hidden_work)) continue;
      if (work == Kind::query && query_groups[use.topic]-- > 0) continue;
      hidden.emplace(kind_of(group), group.state == "empty" ? "empty" : "", use);
    }
  }
  for (const auto& [kind, state, use] : hidden) add({.kind = kind, .is_hidden = true, .state = state, .topics = {use}});
}

// What a topic's name or settings tell, even if no service has answered.
void UseMap::add_named_topics(const ClusterEvidence& cluster) {
  std::map<std::pair<Kind, std::string>, std::set<TopicRole>> named;
  for (const std::string& topic : cluster.topics)
    if (api::holds_platform_state(topic) && !is_used_by(topic, Kind::service) && !is_used_by(topic, Kind::query))
      named[{Kind::service, service_with_state_in(topic)}].insert({topic, Role::needs, "state"});
  for (const auto& [topic, setting] : cluster.mirrored) {
    const auto is_mirror_write = [](const Use& use) {
      return use.dependent->kind == Kind::mirror && use.role == Role::writes;
    };
    if (std::ranges::any_of(uses_of(topic), is_mirror_write)) continue;
    const Dependent writer = writer_named_by(setting);
    named[{writer.kind, writer.name}].insert({topic, Role::writes});
  }
  for (auto& [who, topics] : named) add({.kind = who.first, .name = who.second, .topics = std::move(topics)});
}

// The brokers cannot tell a service's producer from an application's. So a known writer accounts for all writes to its
// topic, and a plan that removes it may remove the topic too.
void UseMap::add_producers(const ClusterEvidence& cluster) {
  const auto may_write = [](const Use& use) {
    const Kind kind = use.dependent->kind;
    return use.role != Role::reads && kind != Kind::schema && kind != Kind::stream && kind != Kind::table;
  };
  std::map<std::string, std::set<TopicRole>> producers;
  const auto add_write = [&](const std::string& name, const std::string& topic, const std::string& origin) {
    if (std::ranges::none_of(uses_of(topic), may_write))
      producers[printable(name)].insert({topic, Role::writes, "in the last minute" + printable(origin)});
  };
  std::set<std::string> unnamed = cluster.writes.topics;
  for (const auto& [topic, client_id, user, address] : cluster.producers) {
    add_write(client_id, topic, address.empty() ? "" : fmt::format(", as {} at {}", user, address));
    unnamed.erase(topic);
  }
  for (const std::string& topic : unnamed) add_write("", topic, "");
  for (auto& [name, topics] : producers) add({.kind = Kind::producer, .name = name, .topics = std::move(topics)});
  if (!cluster.writes.unknown.empty())
    gaps_.push_back(
        {.source = "producers",
         .text = "recent writes are unknown, because a partition's leader did not report them. See highwater status",
         .prevents_deletion = false,  // nobody can write without a leader
         .topics = cluster.writes.unknown});
}

std::vector<Use> UseMap::uses_of(std::string_view topic) const {
  std::vector<Use> uses;
  const auto found = by_topic_.find(topic);
  if (found == by_topic_.end()) return uses;
  for (const std::size_t index : found->second) {
    const Dependent& dependent = dependents_[index];
    for (auto use = dependent.topics.lower_bound({found->first, Role::writes});
         use != dependent.topics.end() && use->topic == topic; ++use)
      uses.push_back({&dependent, use->role, use->purpose});
  }
  std::ranges::sort(uses, {}, [](const Use& use) {
    return std::tie(use.role, use.dependent->kind, use.dependent->is_hidden, use.dependent->name, use.purpose);
  });
  return uses;
}

TopicOwner UseMap::owner_of(std::string_view topic) const {
  TopicOwner owner;
  std::set<std::string> principals;
  for (const Use& use : uses_of(topic)) {
    const Kind kind = use.dependent->kind;
    const bool is_own_state = use.role == Role::needs && (kind == Kind::connector || kind == Kind::query);
    if (use.dependent->owner.empty() || (use.role != Role::writes && !is_own_state)) continue;
    if (principals.empty())
      owner.reason = fmt::format("owns {}, which {} it", label_of(*use.dependent), name_of(use.role));
    principals.insert(use.dependent->owner);
  }
  if (principals.size() > 1)
    owner.reason = "they own the connectors, mirrors or queries that write to or depend on the topic";
  if (principals.empty()) {
    std::size_t narrowest = 0;
    for (const DeleteRight& right : delete_rights_) {
      if (right.is_prefix ? !topic.starts_with(right.name) : topic != right.name) continue;
      const std::size_t length = right.name.size() + (right.is_prefix ? 0 : 1);
      if (length < narrowest) continue;
      if (std::exchange(narrowest, length) < length) principals.clear();
      principals.insert(right.principal);
      owner.reason =
          fmt::format("may delete it, by an ACL on {}'{}'", right.is_prefix ? "the prefix " : "", right.name);
    }
  }
  owner.principals.assign(principals.begin(), principals.end());
  return owner;
}

Verdict UseMap::verdict_on(std::string_view topic, const IsRemoved& is_removed) const {
  std::vector<std::string> reasons;
  std::vector<const Dependent*> idle_groups;
  for (const Use& use : uses_of(topic)) {
    const Dependent& dependent = *use.dependent;
    if (dependent.kind == Kind::schema) continue;
    if (!dependent.is_hidden && is_removed && is_removed(dependent)) continue;
    reasons.push_back(text_of(use));
    if (is_group(dependent.kind) && dependent.state == "empty") idle_groups.push_back(&dependent);
  }
  if (!reasons.empty()) {
    std::string remedy = idle_groups.size() == reasons.size() ? removal_of(*idle_groups.front()) : "";
    return {Verdict::State::in_use, joined_reasons(std::move(reasons)), std::move(remedy)};
  }
  for (const Gap& gap : gaps_)
    if (gap.prevents_deletion && gap.concerns(topic)) reasons.push_back(gap.text);
  if (reasons.empty()) return {};
  return {Verdict::State::unknown, joined_reasons(std::move(reasons))};
}

Json UseMap::to_json(std::string_view topic) const {
  const Verdict verdict = verdict_on(topic);
  const TopicOwner owner = owner_of(topic);
  Json json = Json::object({{"verdict", name_of(verdict.state)}, {"reason", text_or_null(verdict.reason)}});
  Json& owners = json.add("owners", Json::array());
  for (const std::string& principal : owner.principals) owners.push(principal);
  json.add("owner_reason", text_or_null(owner.reason));
  Json& uses = json.add("uses", Json::array());
  for (const Use& use : uses_of(topic)) {
    const Dependent& dependent = *use.dependent;
    const auto& trouble = dependent.trouble;
    uses.push(Json::object({{"kind", name_of(dependent.kind)},
                            {"name", text_or_null(dependent.name)},
                            {"hidden", dependent.is_hidden},
                            {"role", name_of(use.role)},
                            {"purpose", text_or_null(use.purpose)},
                            {"owner", text_or_null(dependent.owner)},
                            {"state", text_or_null(dependent.state)},
                            {"trouble", trouble ? Json::object({{"condition", trouble->condition},
                                                                {"reason", trouble->reason},
                                                                {"remedy", trouble->remedy}})
                                                : Json()}}));
  }
  Json& unknown = json.add("unknown", Json::array());
  for (const Gap& gap : gaps_)
    if (gap.concerns(topic)) unknown.push(Json::object({{"source", gap.source}, {"text", gap.text}}));
  return json;
}

}  // namespace highwater::usage
