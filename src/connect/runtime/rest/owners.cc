#include "connect/runtime/rest/owners.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "connect/api/kafka_source.h"
#include "connect/runtime/config/connector_classes.h"
#include "connect/runtime/config/topic_sets.h"
#include "connect/runtime/rest/rights.h"
#include "service/host/cluster_user.h"
#include "service/host/group_account.h"
#include "service/host/own_rights.h"
#include "service/host/work_problem.h"

namespace highwater::connect {
namespace {

using api::AclOperation;
using api::AclResource;
using services::OwnerGrants;
using Grant = OwnerGrants::Grant;
using Grants = OwnerGrants::Grants;

constexpr std::size_t max_grants = 1000;
constexpr kafka::Milliseconds shortest_interval{100};
constexpr kafka::Milliseconds follower_interval{1000};
// No topic has such a name, so only a prefixed or wildcard ACL gives a right on PREFIX<any>.
constexpr std::string_view any_suffix = "<any>";

bool is_prefix(const Grant& grant) { return grant.resource == AclResource::topic && grant.name.ends_with(any_suffix); }

// Such a connector cannot be restricted.
bool has_own_clusters(const Properties& config) {
  const ConnectorClass* type = find_connector_class(trimmed_value(config, "connector.class"));
  return type != nullptr && names_clusters(*type);
}

// What the connector's tasks do for as long as they run.
Grants uses_of(const ConnectorConfig& config) {
  const bool is_sink = config.type->is_sink();
  Grants uses;
  for (const TopicSet& topics : data_topics(config))
    uses.push_back({is_sink ? AclOperation::read : AclOperation::write, AclResource::topic,
                    topics.name + std::string(topics.is_prefix ? any_suffix : "")});
  if (is_sink) uses.push_back({AclOperation::read, AclResource::group, config.group()});
  const OtherTopics others =
      config.type->other_topics != nullptr ? config.type->other_topics(config.own) : OtherTopics();
  for (const std::string& topic : others.read) uses.push_back({AclOperation::read, AclResource::topic, topic});
  for (const std::string& topic : others.state)
    for (const AclOperation operation : {AclOperation::read, AclOperation::write})
      uses.push_back({operation, AclResource::topic, topic});
  const std::string other(
      trim(config.common.text(is_sink ? "errors.deadletterqueue.topic.name" : "offsets.storage.topic")));
  if (!other.empty()) uses.push_back({AclOperation::write, AclResource::topic, other});
  if (!other.empty() && !is_sink) uses.push_back({AclOperation::read, AclResource::topic, other});
  return uses;
}

// Adds the existing topics behind each prefix, because a DENY may exclude one of them.
void add_matching(Grants& grants, const Properties& config, const std::vector<std::string>& topics) {
  const std::string_view pattern = trimmed_value(config, "topics.regex");
  const auto regex = Regex::compile(pattern.empty() ? ".*" : pattern);
  for (const Grant& grant : Grants(grants)) {
    if (!is_prefix(grant)) continue;
    const std::string prefix = grant.name.substr(0, grant.name.size() - any_suffix.size());
    for (const std::string& topic : topics)
      if (topic.starts_with(prefix) && (!regex || regex->matches(topic).value_or(true)))
        grants.push_back({grant.operation, grant.resource, topic});
  }
}

// It does not name the topic, which the user may not be allowed to see.
std::string excluded_topic_message(const std::string& user) {
  return user + " may not use every topic that the connector's pattern or prefix covers.";
}

std::vector<services::Permission> as_permissions(const Grants& grants) {
  std::vector<services::Permission> permissions;
  for (const auto& [operation, resource, name] : grants) permissions.push_back({operation, resource, name});
  return permissions;
}

auto refusal_error(const services::OwnerRefusal& refusal) {
  using enum services::OwnerRefusal::Kind;
  return api_error(refusal.kind == invalid ? 400 : refusal.kind == denied ? 403 : 503, refusal.text);
}

}  // namespace

void Owners::check_before_jobs() {
  bool has_jobs = false;
  worker_.jobs().for_each([&](const JobId&, const JobStatus&, const TaskCounters*) { has_jobs = true; });
  if (!context_.requires_login() || has_jobs) return;
  is_becoming_leader_ = true;
  if (rights_.accounts().look_up(principals())) check_connectors();
  is_becoming_leader_ = false;
}

void Owners::start() {
  if (!context_.requires_login()) return;
  task_ = context_.runtime().create_task([this] { return check(); });
  task_.wake();
  rights_.accounts().start([this] { return principals(); }, [this] { wake(); });
}

void Owners::stop() {
  rights_.accounts().stop();
  task_.stop();
}

services::OwnerAccounts::Principals Owners::principals() const {
  services::OwnerAccounts::Principals all;
  if (!is_becoming_leader_ && !worker_.view()->is_leader) return all;
  for (const auto& [name, state] : worker_.environment().configs.snapshot().connectors)
    if (is_checked(*state)) all.insert(state->owner.principal);
  return all;
}

ApiResult<Owners::Topics> Owners::list_topics() {
  std::unique_lock lock(mutex_);
  if (!admin_) {
    const kafka::Config& settings = worker_.environment().worker.admin;
    HW_ASSIGN(admin_, or_status(500, open_task_admin(settings, context_.runtime(), Milliseconds(5000))));
  }
  kafka::Admin& admin = *admin_;
  lock.unlock();
  return or_status(503, admin.list_topics(), "Cannot list the topics: ");
}

ApiResult<> Owners::require_uses(const services::User& user, const ConnectorConfig& parsed) {
  Grants uses = uses_of(parsed);
  if (uses.size() > max_grants)
    return api_error(400,
                     fmt::format("A connector that is restricted to its owner's permissions may name at most {} topics",
                                 max_grants));
  for (const auto& permission : as_permissions(uses)) HW_TRY(require(user, permission));
  HW_ASSIGN(const Topics topics, list_topics());
  // The worker creates the topics that it writes to.
  for (const Grant& use : uses) {
    if (use.operation != AclOperation::write || std::ranges::count(topics, use.name) > 0) continue;
    if (!require(user, {AclOperation::create, AclResource::cluster, {}}))
      HW_TRY(require(user, {AclOperation::create, AclResource::topic, use.name}));
  }
  const std::size_t named = uses.size();
  add_matching(uses, parsed.common.values(), topics);
  for (const auto& [operation, resource, name] : std::span(uses).subspan(named)) {
    ApiResult<> allowed = require(user, {operation, resource, name});
    if (!allowed && allowed.error().status == 403) allowed.error().text = excluded_topic_message(user.principal());
    HW_TRY(allowed);
  }
  return {};
}

ApiResult<> Owners::check_share(const std::string& user, const std::string& name, int tasks) const {
  const TaskEnvironment& environment = worker_.environment();
  std::size_t all_connectors = 1;
  auto all_tasks = static_cast<std::size_t>(tasks);
  for (const auto& [other, state] : environment.configs.snapshot().connectors) {
    if (other == name || state->owner.principal != user) continue;
    ++all_connectors;
    // A stopped connector has no tasks, but gets them when it is resumed.
    all_tasks += state->target == TargetState::stopped
                     ? whole_number<std::size_t>(trimmed_value(state->config, "tasks.max")).value_or(1)
                     : state->tasks.size();
  }
  const auto refuse = [&](std::string_view what, std::size_t limit) {
    return api_error(
        403,
        fmt::format("{0} may own at most {1} {2}. Delete a connector, or raise highwater.connect.max.{2}.per.user.",
                    user, limit, what));
  };
  const WorkerConfig& worker = environment.worker;
  if (all_connectors > worker.max_connectors_per_user) return refuse("connectors", worker.max_connectors_per_user);
  if (all_tasks > worker.max_tasks_per_user) return refuse("tasks", worker.max_tasks_per_user);
  return {};
}

ApiResult<Owner> Owners::record(const services::User& user, std::span<const services::Permission> permissions) {
  const auto recorded = rights_.record(user, permissions);
  if (!recorded) return refusal_error(recorded.error());
  return Owner{user.principal(), recorded->to_stored_json()};
}

ApiResult<services::UserPtr> Owners::find_owner(const services::UserPtr& caller, const std::string& requested,
                                                const ConnectorState* before) {
  if (caller->is_anonymous() && !requested.empty())
    return api_error(400, "Connectors have owners only on a worker with authentication enabled.");
  const bool has_group = before != nullptr && services::is_group(before->owner.principal);
  if (caller->is_anonymous() || (requested.empty() && !has_group)) return nullptr;
  auto found = rights_.find_owner(caller, requested.empty() ? before->owner.principal : requested,
                                  before != nullptr ? OwnerGrants::from_json(before->owner.grants) : OwnerGrants());
  if (found) return std::move(*found);
  return refusal_error(found.error());
}

ApiResult<> Owners::restrict_for_owner(const services::UserPtr& caller, const std::string& requested,
                                       ConfigWriter::Change& change) {
  const ConnectorPtr before = worker_.environment().configs.find(change.name);
  // Creating a connector that exists gets its own error.
  HW_ASSIGN(const services::UserPtr owner,
            find_owner(caller, requested, change.mode == ConfigWriter::Mode::create ? nullptr : before.get()));
  if (!owner) return {};
  HW_ASSIGN(const bool is_operator, has_cluster_right(*owner, Use::change));
  if (is_operator) return {};
  // A class that cannot be restricted needs an operator, and so does a connector whose owner was one until now.
  const bool keeps_owner = before && before->owner.principal == owner->principal();
  const bool is_mirror = has_own_clusters(change.config) || (before && has_own_clusters(before->config));
  if (is_mirror || (keeps_owner && !is_restricted(*before))) return {};
  return restrict_unless_operator(*owner, change.name, change.config);
}

ApiResult<bool> Owners::require_creation(const services::User& user, const ConnectorState* before,
                                         const ConnectorConfig& parsed) {
  HW_ASSIGN(const bool is_operator, has_cluster_right(user, Use::change));
  if (is_operator) return true;
  if (!parsed.is_restricted)
    return api_error(403, fmt::format("{} The connector runs with the worker's permissions, so only an operator or a "
                                      "group of operators can own it{}.",
                                      services::denial_message(user, cluster_permission(Use::change)),
                                      has_own_clusters(parsed.common.values())
                                          ? ""
                                          : fmt::format(", unless it has {}=true", restricted_key)));
  HW_TRY(require_connector(user, Use::change, parsed.common.text("name"), before));
  HW_TRY(require_uses(user, parsed));
  return false;
}

ApiResult<Owner> Owners::approve(const services::UserPtr& caller, const std::string& requested,
                                 const ConnectorState* before, const ConnectorConfig& parsed, int tasks) {
  HW_ASSIGN(const services::UserPtr named, find_owner(caller, requested, before));
  if (caller->is_anonymous()) return Owner();
  HW_ASSIGN(bool is_operator, require_creation(*caller, before, parsed));
  if (!named && is_operator && parsed.is_restricted && before != nullptr && is_restricted(*before) &&
      before->owner.principal != caller->principal()) {
    // An operator who adjusts a user's connector does not lend it any right.
    Owner owner = before->owner;
    OwnerGrants grants = OwnerGrants::from_json(owner.grants);
    if (grants.grants.empty()) return owner;
    grants.grants = uses_of(parsed);
    owner.grants = grants.to_json();
    return owner;
  }
  const services::User& owner = named ? *named : *caller;
  if (&owner != caller.get()) {
    HW_ASSIGN(is_operator, require_creation(owner, nullptr, parsed));
  }
  if (is_operator) return record(owner, std::vector{cluster_permission(Use::change)});
  HW_TRY(check_share(owner.principal(), parsed.common.text("name"), tasks));
  return record(owner, as_permissions(uses_of(parsed)));
}

ApiResult<std::string> Owners::hand_over(const services::UserPtr& caller, const std::string& name,
                                         const std::string& principal) {
  std::string previous;
  HW_TRY(worker_.writer().set_owner(name, [&](const ConnectorState& state) -> ApiResult<Owner> {
    previous = state.owner.principal;
    const ConnectorConfig parsed = parse_connector_config(state.config, worker_.environment().worker);
    if (!parsed.errors.empty()) return api_error(400, "The connector's configuration is invalid; see its status.");
    return approve(caller, principal, &state, parsed, task_count(parsed));
  }));
  wake();
  return previous;
}

ApiResult<std::string> Owners::find_loss(const ConnectorState& state) {
  std::optional<Topics> topics;
  HW_ASSIGN(Review found, review(state, topics));
  return std::move(found.loss);
}

// What approve() would have recorded: an operator can own any connector.
std::vector<Grants> Owners::needs_of(const ConnectorState& state) const {
  if (state.owner.grants["grants"].size() > 0) return {};
  const Grants operates = services::as_grants(std::vector{cluster_permission(Use::change)});
  if (!is_restricted(state)) return {operates};
  const ConnectorConfig parsed = parse_connector_config(state.config, worker_.environment().worker);
  if (!parsed.errors.empty()) return {};  // it cannot run
  return {uses_of(parsed), operates};
}

Json Owners::work_warning(const std::string& name, const ConnectorState& state) {
  if (!is_checked(state)) return {};
  return rights_.work_warning(OwnerGrants::from_json(state.owner.grants, state.owner.principal), needs_of(state),
                              "connector", name);
}

// The cluster leaves topics that a consumer may not see out of its pattern's matches, without an error.
Json Owners::pattern_problem(const ConnectorConfig& parsed, const std::set<std::string>& topics) {
  const std::string_view pattern = trim(parsed.common.text("topics.regex"));
  const auto regex = Regex::compile(pattern);
  const auto matches = [&](const std::string& topic) { return regex->matches(topic).value_or(true); };
  if (pattern.empty() || !regex || std::ranges::any_of(topics, matches)) return {};
  const Grants uses = uses_of(parsed);
  const auto missing = services::find_missing_right(parsed.consumer, context_.runtime(), as_permissions(uses));
  if (!missing) return {};
  return services::work_problem(
      "stalled", "Its topics.regex matches no topic that it may read. " + *missing,
      "Grant that right. If the name is shown as PREFIX<any>, grant it with a prefixed ACL on PREFIX");
}

ApiResult<Owners::Review> Owners::review(const ConnectorState& state, std::optional<Topics>& topics) {
  if (!is_checked(state)) return Review();
  OwnerGrants grants = OwnerGrants::from_json(state.owner.grants, state.owner.principal);
  auto found = rights_.review(grants, needs_of(state));
  const Grants late_grants = found ? found->late_grants : Grants();
  if (!late_grants.empty()) grants.grants = late_grants;
  if (found && found->loss.empty() && std::ranges::any_of(grants.grants, is_prefix)) {
    if (!topics) {
      HW_ASSIGN(topics, list_topics());
    }
    const std::size_t named = grants.grants.size();
    add_matching(grants.grants, state.config, *topics);
    found = rights_.review(grants);
    if (found) found->late_grants = late_grants;
    // The ACLs or the account may have changed since the first review, so the loss may have another cause.
    if (found && found->lost_grant >= named) found->loss = excluded_topic_message(grants.principal);
  }
  return or_status(503, std::move(found));
}

// The pause comes first, because a new owner record makes hold() do nothing.
ApiResult<> Owners::apply(const std::string& name, const ConnectorState& seen, const Review& review) {
  const bool is_halted_by_user = seen.target != TargetState::started && seen.pause_cause.empty();
  if (!is_halted_by_user && review.loss != seen.pause_cause) {
    if (!review.loss.empty()) context_.log().warn("Pausing connector {}: {}", name, review.loss);
    HW_TRY(worker_.writer().hold(name, seen, review.loss));
  }
  if (!review.account && review.late_grants.empty()) return {};
  return worker_.writer().set_owner(name, [&](const ConnectorState& state) -> ApiResult<Owner> {
    if (state.config_offset != seen.config_offset) return connector_not_found(name);  // not the one that was reviewed
    const auto& [principal, grants] = state.owner;
    return Owner{principal, review.updated(OwnerGrants::from_json(grants, principal)).to_json()};
  });
}

kafka::Milliseconds Owners::check() {
  const bool is_leader = worker_.view()->is_leader;
  const bool was_leader = std::exchange(was_leader_, is_leader);
  if (!is_leader) return follower_interval;
  const kafka::BlockingScope blocking;
  if (!was_leader) rights_.accounts().look_up(principals());
  check_connectors();
  return std::max(shortest_interval, kafka::Milliseconds(context_.login_cache_time().nanoseconds / 1'000'000));
}

void Owners::check_connectors() {
  std::optional<Topics> topics;
  for (const auto& [name, state] : worker_.environment().configs.snapshot().connectors) {
    const auto found = review(*state, topics);
    if (!found) break;
    if (const auto applied = apply(name, *state, *found); !applied && applied.error().status != 404) {
      context_.log().warn("Cannot pause or resume connector {}: {}", name, applied.error().text);
      break;
    }
  }
}

bool owner_has_left(const ConnectorState& state) { return OwnerGrants::from_json(state.owner.grants).has_left(); }

}  // namespace highwater::connect
