// API v3: topics.
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/protocol/api/internal_topics.h"
#include "rest/v3_resources.h"
#include "service/host/cluster_user.h"
#include "toolkit/usage/admin/survey.h"

namespace highwater::rest {
namespace {

Json topic_resource(const AdminRequest& request, const std::string& name, std::size_t partitions,
                    std::size_t replicas) {
  const std::string path = topic_path(name);
  return v3_resource(request, "KafkaTopic", path,
                     {{"topic_name", name},
                      {"is_internal", api::is_internal_topic(name)},
                      {"replication_factor", replicas},
                      {"partitions_count", partitions},
                      {"partitions", v3_link(request, path + "/partitions")},
                      {"configs", v3_link(request, path + "/configs")},
                      {"partition_reassignments", v3_link(request, path + "/partitions/-/reassignment")},
                      {"authorized_operations", Json::array()}});
}

std::size_t replication_factor(const kafka::TopicFacts& topic) {
  return topic.partitions.empty() ? 0 : topic.partitions.front().replicas.size();
}

Outcome<Json> list_topics(const AdminRequest& request) {
  const auto metadata = find_all_topics(request);
  if (!metadata) return refuse(metadata.error());
  Json topics = Json::array();
  for (const auto& [name, topic] : metadata->topics)
    topics.push(topic_resource(request, name, topic->partitions.size(), replication_factor(*topic)));
  return v3_list(request, "KafkaTopic", "/topics", std::move(topics));
}

Outcome<Json> get_topic(const AdminRequest& request) {
  const auto topic = find_topic(request);
  if (!topic) return refuse(topic.error());
  return topic_resource(request, request.http.parameter("topic"), topic->partitions.size(), replication_factor(*topic));
}

Outcome<std::vector<std::vector<NodeId>>> read_assignments(std::span<const Json> items) {
  std::vector<std::vector<NodeId>> assignments(items.size());
  // The route cannot declare these members, because the other form has partitions in their place.
  const http::MemberRules rules("partition_id broker_ids");
  for (const Json& item : items) {
    if (const auto known = rules.check(item.dump()); !known)
      return refuse(Code::bad_request, "replicas_assignments: " + known.error().text);
    Fields fields(item);
    fields.require({"partition_id", "broker_ids"});
    const auto index = fields.integer("partition_id", 0, std::ssize(items) - 1).value_or(0);
    for (const Json& id : fields.array("broker_ids")) {
      if (id.as_int().value_or(-1) < 0 || id.as_int() > INT32_MAX) fields.reject("broker_ids", "must contain ids");
      assignments[static_cast<std::size_t>(index)].push_back(static_cast<NodeId>(id.as_int().value_or(0)));
    }
    if (fields.error()) return refuse(fields.error()->at("replicas_assignments"));
  }
  return assignments;
}

// Confluent's specification has an array, but its proxy reads {"PARTITION": [BROKER, ...]}.
Json assignment_list(const Json& by_partition) {
  Json list = Json::array();
  for (const auto& [partition, brokers] : by_partition.members())
    list.push(Json::object({{"partition_id", partition}, {"broker_ids", brokers}}));
  return list;
}

bool only_validates(const Json& body) { return body["validate_only"].text() == "true"; }

Outcome<kafka::NewTopic> read_new_topic(const Json& body) {
  Fields fields(body);
  fields.require({"topic_name"});
  fields.flag("validate_only");
  kafka::NewTopic topic{.name = fields.text("topic_name").value_or(""),
                        .partitions = fields.int32("partitions_count", -1),
                        .replicas = fields.integer("replication_factor", -1, INT16_MAX)};
  for (const Json& item : fields.array("configs")) {
    Fields config(item);
    config.require({"name", "value"});
    topic.settings[config.text("name").value_or("")] = config["value"].text();
    if (config.error()) return refuse(config.error()->at("configs"));
  }
  const Json& given = fields["replicas_assignments"];
  const Json converted = assignment_list(given);
  auto assignments = read_assignments(given.is_object() ? converted.items() : fields.array("replicas_assignments"));
  if (!assignments) return refuse(assignments.error());
  if (fields.error()) return refuse(*fields.error());
  topic.assignments = std::move(*assignments);
  return topic;
}

Outcome<Json> create_topic(const AdminRequest& request) {
  const auto body = parse_body(request.http);
  if (!body) return refuse(body.error());
  const auto topic = read_new_topic(*body);
  if (!topic) return refuse(topic.error());
  kafka::Admin admin = request.admin("Creating the topic");
  const auto done = only_validates(*body) ? admin.validate_topic(*topic) : admin.create_topic(*topic);
  if (!done) return refuse(done.error());
  if (const auto created = admin.describe_topic(topic->name))
    return topic_resource(request, topic->name, created->partitions.size(), replication_factor(*created));
  // The topic was only validated, or the broker that responded does not know it yet.
  if (!topic->assignments.empty())
    return topic_resource(request, topic->name, topic->assignments.size(), topic->assignments.front().size());
  return topic_resource(request, topic->name, static_cast<std::size_t>(std::max(topic->partitions.value_or(0), 0)),
                        static_cast<std::size_t>(std::max<int>(topic->replicas.value_or(0), 0)));
}

http::Response post_topic(const Routes& routes, const http::Request& request) {
  const Outcome<Json> topic = call_v3(routes, request, create_topic);
  const Json body = parse_body(request).value_or(Json());
  // The path does not name the topic.
  using Audited = services::AuditEvent::Outcome;
  routes.context.audit(
      request, {only_validates(body) ? "VALIDATE TOPIC" : "CREATE TOPIC", body["topic_name"].text().substr(0, 255),
                topic                           ? Audited::done
                : topic.error().status() == 403 ? Audited::denied
                                                : Audited::failed});
  if (!topic) return error_response(topic.error());
  http::Response response = http::Response::json(only_validates(body) ? 200 : 201, *topic);
  response.headers.push_back({"Location", (*topic)["metadata"]["self"].text()});
  return response;
}

Outcome<Json> add_partitions(const AdminRequest& request) {
  const auto body = parse_body(request.http);
  if (!body) return refuse(body.error());
  Fields fields(*body);
  fields.require({"partitions_count"});
  const std::int32_t total = fields.int32("partitions_count", 1).value_or(0);
  if (fields.error()) return refuse(*fields.error());
  const auto done = request.admin("Adding partitions").add_partitions(request.http.parameter("topic"), total);
  if (!done) return refuse(done.error());
  auto topic = get_topic(request);
  if (topic) topic->set("partitions_count", total);  // the broker's metadata may lag
  return topic;
}

// The proxy asks only the cluster, where sinks and queries appear as groups. A recent write is usually the caller's
// own.
Outcome<void> require_unused(const AdminRequest& request, const std::string& topic) {
  HW_ASSIGN(const usage::UseMap map, checked(usage::survey(request.admin(), {}, topic)));
  const usage::Verdict verdict =
      map.verdict_on(topic, [](const usage::Dependent& dependent) { return dependent.kind == usage::Kind::producer; });
  if (verdict.state != usage::Verdict::State::in_use) return {};
  const services::UserPtr user = services::user_of(request.http);
  const services::Permission permission{api::AclOperation::remove, api::AclResource::topic, topic};
  if (!user->may(permission).value_or(true))
    return refuse(Code::unauthorized, services::denial_message(*user, permission));
  return refuse(Code::conflict, fmt::format("Topic '{}' is in use: {}. To delete it anyway, add ?confirm=true.", topic,
                                            verdict.reason));
}

Outcome<Json> delete_topic(const AdminRequest& request) {
  const std::string& topic = request.http.parameter("topic");
  if (!request.http.query_flag("confirm")) HW_TRY(require_unused(request, topic));
  const auto done = request.admin("Deleting the topic").delete_topic(topic);
  if (!done) return refuse(done.error());
  return Json();
}

}  // namespace

void add_v3_topic_routes(const Routes& routes) {
  add_v3_route(routes, "GET", "/topics", list_topics, {"includeAuthorizedOperations:bool"});
  routes.router.add("POST", "/v3/clusters/{cluster}/topics",
                    [&routes](const http::Request& request) { return post_topic(routes, request); },
                    {.accepts = {.members = "topic_name partitions_count replication_factor replicas_assignments "
                                            "configs{name value} validate_only"}});
  add_v3_route(routes, "GET", "/topics/{topic}", get_topic, {"include_authorized_operations:bool"});
  add_v3_route(routes, "PATCH", "/topics/{topic}", add_partitions, {.members = "partitions_count"});
  add_v3_route(routes, "DELETE", "/topics/{topic}", delete_topic, {"confirm:bool"});
}

}  // namespace highwater::rest
