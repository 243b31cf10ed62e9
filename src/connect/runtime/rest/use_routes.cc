// GET /highwater/uses: the topics of all connectors and of the worker itself (docs/dev/formats/topic-use.md).
#include <fmt/core.h>

#include "common/foundation/base/text.h"
#include "common/foundation/base/try.h"
#include "common/foundation/regex/regex.h"
#include "connect/api/kafka_source.h"
#include "connect/runtime/config/copy_topics.h"
#include "connect/runtime/config/topic_roles.h"
#include "connect/runtime/rest/api.h"
#include "service/host/own_rights.h"

namespace highwater::connect {
namespace {

using usage::Dependent;

constexpr std::size_t max_asked_topics = 1000;

struct ClusterTopics {
  std::string cluster_id;
  std::set<std::string> names;
};

TaskResult<kafka::Admin> open_worker_admin(const Api& api) {
  return open_task_admin(api.environment().worker.admin, api.context().runtime(), Milliseconds(5000));
}

ApiResult<ClusterTopics> list_cluster_topics(const Api& api) {
  HW_ASSIGN(auto admin, or_status(500, open_worker_admin(api)));
  const auto cluster = admin.describe_cluster();
  const auto topics = cluster ? admin.list_topics() : std::unexpected(cluster.error());
  if (!topics) return api_error(503, "Cannot list the topics: " + topics.error().text);
  return ClusterTopics{cluster->id, {topics->begin(), topics->end()}};
}

// From its state (docs/dev/formats/mirror.md). A topic that was promoted or failed over is no longer the mirror's.
ApiResult<> add_mirrored_topics(const Api& api, Dependent& mirror) {
  HW_ASSIGN(const auto offsets, or_status(503, api.environment().offsets.read(mirror.name)));
  for (const auto& [id, entry] : offsets) {
    const auto& [partition, offset] = entry;
    if (partition.contains("mirror")) mirror.source_cluster_id = offset["source_cluster_id"].text();
    const std::string& state = offset["state"].text();
    if (partition.size() == 1 && partition.contains("topic") && state != "promoted" && state != "failed_over")
      mirror.topics.insert({partition["topic"].text(), usage::Role::writes});
  }
  return {};
}

ApiResult<std::set<std::string>> describable_topics(const services::User& user,
                                                    const std::vector<std::string>& topics) {
  const auto allowed = user.may_each(api::AclOperation::describe, api::AclResource::topic, topics);
  if (!allowed) return api_error(503, allowed.error().text);
  std::set<std::string> describable;
  for (std::size_t index = 0; index < topics.size(); ++index)
    if ((*allowed)[index]) describable.insert(topics[index]);
  return describable;
}

// It names no topic that the caller may not describe.
std::optional<usage::Trouble> expiry_warning(const Api& api, const services::User& user, const Config& own,
                                             const Dependent& source) {
  std::vector<std::string> written;
  for (const usage::TopicRole& use : source.topics)
    if (use.role == usage::Role::writes && holds_copied_rows(own, use.topic) && written.size() < max_asked_topics)
      written.push_back(use.topic);
  if (written.empty()) return std::nullopt;
  const auto topics = describable_topics(user, written);
  auto admin = open_worker_admin(api);
  if (!topics || topics->empty() || !admin) return std::nullopt;
  std::vector<std::string> expiring;
  for (auto& [topic, settings] : admin->describe_settings_of(kafka::Owner::topic, *topics)) {
    if (!settings || !(*settings)["cleanup.policy"].value.value_or("").contains("delete")) continue;
    const auto is_limited = [&](const char* key) { return (*settings)[key].value.value_or("-1") != "-1"; };
    if (is_limited("retention.ms") || is_limited("retention.bytes")) expiring.push_back(topic);
  }
  if (expiring.empty()) return std::nullopt;
  const std::string others = expiring.size() > 1 ? fmt::format(" and {} more", expiring.size() - 1) : "";
  return usage::Trouble{
      "expiring",
      fmt::format("Retention deletes the connector's events from topic {}{}, so a view or sink that is created later "
                  "would lack rows",
                  expiring[0], others),
      fmt::format("To keep them, run: highwater topic alter {} -c retention.ms=-1 -c retention.bytes=-1", expiring[0])};
}

// The cluster leaves the topics that a consumer may not see out of its pattern's matches, without an error. The
// worker may see them with its own login.
std::optional<usage::Trouble> unread_topics_problem(const Api& api, const services::User& user,
                                                    const ConnectorConfig& sink, const ClusterTopics& cluster) {
  const std::string_view pattern = trim(sink.common.text("topics.regex"));
  const auto regex = Regex::compile(pattern);
  if (pattern.empty() || !regex || !sink.consumer.contains("security.protocol")) return std::nullopt;
  std::vector<std::string> topics;
  for (const std::string& topic : cluster.names)
    if (!topic.starts_with("__") && regex->matches(topic).value_or(false)) topics.push_back(topic);
  const std::vector<std::string> unread =
      services::find_denied_topics(sink.consumer, api.environment().runtime, api::AclOperation::read, topics);
  if (unread.empty()) return std::nullopt;
  const std::set<std::string> shown = describable_topics(user, unread).value_or(std::set<std::string>());
  const std::string others = unread.size() > 1 ? fmt::format(" and {} more", unread.size() - 1) : "";
  return usage::Trouble{unread.size() == topics.size() ? "stalled" : "incomplete",
                        fmt::format("Its topics.regex matches {}{}, which its consumer may not read",
                                    shown.empty() ? "a topic" : "the topic " + *shown.begin(), others),
                        "Grant the consumer's user READ on these topics, or exclude them from the pattern"};
}

ApiResult<Dependent> describe_use(const Api& api, const services::User& user, const std::string& name,
                                  const ConnectorState& state, const ClusterTopics& cluster) {
  const TaskEnvironment& environment = api.environment();
  const ConnectorConfig parsed = parse_connector_config(state.config, environment.worker);
  const Json status = connector_status(api, name, state);
  const bool is_mirror = parsed.type != nullptr && names_clusters(*parsed.type);
  Dependent dependent{
      .kind = is_mirror ? usage::Kind::mirror : usage::Kind::connector,
      .name = name,
      .owner = state.owner.principal,
      .state = lower_case(status["connector"]["state"].text()),
      .trouble = usage::parse_trouble(status["problem"]),
      .group = parsed.type != nullptr && parsed.type->is_sink() ? parsed.group() : "",
      .topics = topic_roles(state.config, parsed,
                            {cluster.names, environment.statuses.topics(name), environment.worker.tracks_topics})};
  if (!dependent.trouble && parsed.is_restricted && parsed.errors.empty() && dependent.state == "running")
    dependent.trouble = usage::parse_trouble(api.owners().pattern_problem(parsed, cluster.names));
  if (!dependent.trouble && !dependent.group.empty() && parsed.errors.empty() && dependent.state == "running")
    dependent.trouble = unread_topics_problem(api, user, parsed, cluster);
  dependent.warning = usage::parse_trouble(api.owners().work_warning(name, state));
  if (!dependent.warning) dependent.warning = expiry_warning(api, user, parsed.own, dependent);
  if (is_mirror && parsed.type->name.starts_with("io.highwater.")) HW_TRY(add_mirrored_topics(api, dependent));
  return dependent;
}

void add_worker_use(const Api& api, usage::Report& report) {
  const TaskEnvironment& environment = api.environment();
  const WorkerConfig& worker = environment.worker;
  Dependent own{.kind = usage::Kind::service, .name = "Connect"};
  own.warning = usage::parse_trouble(api.owners().service_warning());
  if (worker.is_standalone) {
    if (own.warning) report.dependents.push_back(std::move(own));
    return;
  }
  if (environment.configs.log().exists()) {
    report.group = worker.group;
    report.state_topic = worker.config_topic.topic;
  }
  own.topics = {{worker.config_topic.topic, usage::Role::needs, "configurations"},
                {worker.offset_topic.topic, usage::Role::needs, "offsets"},
                {worker.status_topic.topic, usage::Role::needs, "statuses"}};
  report.dependents.push_back(std::move(own));
}

// For a caller on a mirror's source cluster, who must know which topics the report would leave out.
Reply list_describable(const services::User& user, const std::vector<std::string>& topics) {
  if (topics.size() > max_asked_topics) return api_error(400, "A request may name at most 1,000 topics");
  HW_ASSIGN(const std::set<std::string> describable, describable_topics(user, topics));
  return ok(Json::object({{"describable", json_array(describable)}}));
}

Reply get_uses(Api& api, const http::Request& request) {
  const services::User& user = *services::user_of(request);
  if (const auto asked = request.query("describable")) return list_describable(user, list_items(*asked));
  const TaskEnvironment& environment = api.environment();
  // An outdated state could lack a connector, or a topic that it has written.
  for (StateLog* const log : {&environment.configs.log(), &environment.statuses.log()})
    if (const auto read = log->read_to_end(); !read) return api_error(503, read.error().text);
  HW_ASSIGN(const ClusterTopics cluster, list_cluster_topics(api));
  const Connectors all = environment.configs.snapshot().connectors;
  HW_ASSIGN(const Connectors visible, visible_connectors(user, all));
  usage::Report report{.service = usage::Service::connect, .cluster_id = cluster.cluster_id};
  add_worker_use(api, report);
  for (const auto& [name, state] : all) {
    HW_ASSIGN(Dependent dependent, describe_use(api, user, name, *state, cluster));
    dependent.is_hidden = !visible.contains(name);
    if (!dependent.source_cluster_id.empty()) report.mirrored_clusters.insert(dependent.source_cluster_id);
    report.dependents.push_back(std::move(dependent));
  }
  if (const auto topic = request.query("topic")) usage::keep_dependents_of(*topic, report.dependents);
  HW_ASSIGN(const std::set<std::string> describable, describable_topics(user, usage::topics_of(report.dependents)));
  usage::restrict_to(describable, report.dependents);
  return ok(usage::to_json(report));
}

}  // namespace

void add_use_routes(Api& api) {
  api.add("GET", usage::report_path, RouteKind::read, get_uses, {"topic describable"}, Guard::handler);
}

}  // namespace highwater::connect
