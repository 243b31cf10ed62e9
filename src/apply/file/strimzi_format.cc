// Strimzi's KafkaTopic, KafkaUser and KafkaConnector resources, and the Secrets that hold users' passwords.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "apply/file/acl_words.h"
#include "apply/file/kubernetes_yaml.h"
#include "apply/file/secrets.h"
#include "apply/file/state_reader.h"
#include "common/foundation/crypto/base64.h"

namespace highwater::declared {
namespace {

using kafka::Acl;

constexpr std::string_view strimzi_group = "kafka.strimzi.io/";
constexpr std::string_view read_kinds[] = {"KafkaTopic", "KafkaUser", "KafkaConnector", "Secret"};
constexpr std::string_view other_strimzi_kinds[] = {"Kafka",           "KafkaNodePool",    "KafkaConnect",
                                                    "KafkaConnectS2I", "KafkaMirrorMaker", "KafkaMirrorMaker2",
                                                    "KafkaBridge",     "KafkaRebalance"};

bool is_left_alone(const Node& metadata) {
  const Node& annotations = metadata["annotations"];
  return annotations["strimzi.io/managed"].text == "false" ||
         is_same_word(annotations["strimzi.io/pause-reconciliation"].text, "true");
}

void read_kafka_topic(NodeReader& reader, const Node& resource, const std::string& resource_name, State& state) {
  const Node& spec = resource["spec"];
  const std::string name = spec.has("topicName") ? reader.text(spec["topicName"]) : resource_name;
  state.sections.insert("topics");
  if (is_left_alone(resource["metadata"])) {
    state.unmanaged_topics.insert(name);
    return reader.note(resource, fmt::format("topic {} is left as it is, because it is unmanaged or paused", name));
  }
  reader.expect_keys(spec, {"topicName", "partitions", "replicas", "config"});
  Topic topic{resource.place, reader.integer(spec["partitions"], 1, INT32_MAX), {}, reader.values(spec["config"])};
  if (const auto replicas = reader.integer(spec["replicas"], 1, INT16_MAX))
    topic.replicas = static_cast<std::int16_t>(*replicas);
  declare(reader, resource, state.topics, name, std::move(topic));
}

void read_acl_rule(NodeReader& reader, const Node& rule, const std::string& user, Acls& acls) {
  reader.expect_keys(rule, {"resource", "host", "type", "operation", "operations"});
  const Node& resource = reader.required(rule, "resource");
  if (resource.is_null()) return;
  reader.expect_keys(resource, {"type", "name", "patternType"});
  const std::string type =
      reader.choice(reader.required(resource, "type"), {"topic", "group", "cluster", "transactionalId"});
  Acl acl{.resource = Acl::Resource::transactional_id,
          .name = std::string(cluster_resource_name),
          .principal = "User:" + user};
  for (const auto& [word, kind] : resource_words)
    if (word == type) acl.resource = kind;
  if (type != "cluster") {
    acl.name = reader.text(reader.required(resource, "name"));
    if (reader.choice(resource["patternType"], {"literal", "prefix"}) == "prefix") acl.pattern = Acl::Pattern::prefixed;
  }
  if (rule.has("host")) acl.host = reader.text(rule["host"]);
  if (reader.choice(rule["type"], {"allow", "deny"}) == "deny") acl.permission = Acl::Permission::deny;
  if (rule.has("operation") == rule.has("operations"))
    reader.error(rule, "a rule needs either 'operations' or 'operation'");
  for (const Node* name : reader.scalars(rule[rule.has("operation") ? "operation" : "operations"])) {
    acl.operation = read_operation(reader, *name).value_or(Acl::Operation::describe);
    acls.emplace(acl, rule.place);
  }
}

// Strimzi stores the password that it generates in a Secret with the user's name.
Value password_of(NodeReader& reader, const Node& authentication, const std::string& name) {
  if (!authentication.has("password")) return {secret_reference(name + "/password"), authentication.place};
  const Node& password = authentication["password"];
  reader.expect_keys(password, {"valueFrom"});
  reader.expect_keys(reader.required(password, "valueFrom"), {"secretKeyRef"});
  const Node& key = reader.required(password["valueFrom"], "secretKeyRef");
  reader.expect_keys(key, {"name", "key", "optional"});
  return {secret_reference(reader.text(reader.required(key, "name")) + "/" + reader.text(reader.required(key, "key"))),
          password.place};
}

void read_kafka_user(NodeReader& reader, const Node& resource, const std::string& name, State& state) {
  // Skipping it would let --prune delete its password and rights.
  if (is_left_alone(resource["metadata"]))
    return reader.error(resource["metadata"]["annotations"],
                        "Strimzi is configured to ignore this resource: remove the annotation or the resource");
  const Node& spec = resource["spec"];
  reader.expect_keys(spec, {"authentication", "authorization", "quotas", "template"});
  state.sections.insert({"users", "acls", "quotas"});
  // Strimzi gives the rights to one of the two, and takes all from the other.
  for (const char* type : {"User:", "User:CN="}) state.kafka_principals.try_emplace(type + name, resource.place);
  const Node& authentication = spec["authentication"];
  reader.expect_keys(authentication, {"type", "password", "validityDays", "renewalDays"});
  const std::string login = authentication.is_null() ? ""
                                                     : reader.choice(reader.required(authentication, "type"),
                                                                     {"scram-sha-512", "tls", "tls-external"});
  const std::string user = login.starts_with("tls") ? "CN=" + name : name;
  if (login == "tls")
    reader.note(authentication,
                fmt::format("no certificate is issued: {} needs one from your own certificate authority", user));
  if (login.starts_with("tls") && authentication.has("password"))
    reader.error(authentication["password"], "a password needs the type scram-sha-512");
  if (login == "scram-sha-512")
    declare(reader, resource, state.users, user,
            {resource.place, {{"SCRAM-SHA-512", std::nullopt}}, password_of(reader, authentication, name)});
  if (spec.has("template")) reader.note(spec["template"], "'template' has no effect, because no Secret is written");

  const Node& authorization = spec["authorization"];
  reader.expect_keys(authorization, {"type", "acls"});
  reader.choice(authorization["type"], {"simple"});
  for (const Node& rule : reader.items(authorization["acls"])) read_acl_rule(reader, rule, user, state.acls);

  const Node& quotas = spec["quotas"];
  reader.expect_keys(quotas, {"producerByteRate", "consumerByteRate", "requestPercentage", "controllerMutationRate"});
  Quota quota{quotas.place};
  for (const auto& [key, own] :
       {std::pair("producerByteRate", "producer_byte_rate"), std::pair("consumerByteRate", "consumer_byte_rate"),
        std::pair("requestPercentage", "request_percentage"),
        std::pair("controllerMutationRate", "controller_mutation_rate")})
    if (const auto limit = reader.quota_limit(quotas[key], own)) quota.limits[own] = *limit;
  if (!quota.limits.empty()) declare(reader, quotas, state.quotas, {{"user", user}}, std::move(quota));
}

void read_kafka_connector(NodeReader& reader, const Node& resource, const std::string& name, State& state) {
  state.sections.insert("connectors");
  if (is_same_word(resource["metadata"]["annotations"]["strimzi.io/pause-reconciliation"].text, "true")) {
    state.unmanaged_connectors.insert(name);
    return reader.note(resource,
                       fmt::format("connector {} is left as it is, because its reconciliation is paused", name));
  }
  const Node& spec = reader.required(resource, "spec");
  if (spec.is_null()) return;
  reader.expect_keys(
      spec, {"class", "tasksMax", "config", "state", "pause", "autoRestart", "version", "listOffsets", "alterOffsets"});
  const bool is_paused = reader.choice(spec["pause"], {"true", "false"}) == "true";
  Connector connector{resource.place, is_paused ? "paused" : "running", reader.values(spec["config"])};
  if (spec.has("state")) connector.state = reader.choice(spec["state"], {"running", "paused", "stopped"});
  for (const char* key : {"name", "connector.class", "tasks.max", "connector.plugin.version"})
    if (connector.config.erase(key) > 0)
      reader.note(spec["config"][key], fmt::format("as in Strimzi, '{}' has no effect under 'config'", key));
  connector.config["connector.class"] = {reader.text(reader.required(spec, "class")), spec["class"].place};
  if (const auto tasks = reader.integer(spec["tasksMax"], 1, INT32_MAX))
    connector.config["tasks.max"] = {std::to_string(*tasks), spec["tasksMax"].place};
  for (const char* key : {"autoRestart", "version", "listOffsets", "alterOffsets"})
    if (spec.has(key)) reader.note(spec[key], fmt::format("'{}' has no effect", key));
  declare(reader, resource, state.connectors, name, std::move(connector));
}

void read_secret(NodeReader& reader, const Node& resource, const std::string& name, State& state) {
  std::map<std::string, std::string> values;
  for (const Node& entry : reader.members(resource["data"])) {
    std::string text = reader.text(entry);
    std::erase(text, '\n');
    const auto bytes = crypto::decode_base64(text);
    if (!bytes) reader.error(entry, fmt::format("'{}' is not base64", entry.key));
    values[entry.key] = bytes.value_or("");
  }
  for (const Node& entry : reader.members(resource["stringData"])) values[entry.key] = reader.text(entry);
  for (const auto& [key, value] : values)
    if (state.secrets.try_emplace(name + "/" + key, value).first->second != value)
      reader.error(resource,
                   fmt::format("an earlier Secret with the name {} has a different value for '{}'", name, key));
}

// A misspelled kind is an error: skipping the resource would let --prune delete what it declares.
void skip_kind(NodeReader& reader, const Node& document, const std::string& kind, ResourceContext& context) {
  const auto is_misspelled = [&](std::string_view known) { return is_same_word(kind, known); };
  const bool is_strimzi = document["apiVersion"].text.starts_with(strimzi_group);
  if ((is_strimzi && std::ranges::count(other_strimzi_kinds, kind) == 0) ||
      std::ranges::any_of(read_kinds, is_misspelled) || is_misspelled("List"))
    return reader.error(document["kind"], fmt::format("unknown kind '{}'; the supported kinds are {} and List", kind,
                                                      fmt::join(read_kinds, ", ")));
  ++context.skipped_kinds[kind];
}

void check_cluster_label(NodeReader& reader, const Node& metadata, std::string& cluster) {
  const Node& label = metadata["labels"]["strimzi.io/cluster"];
  if (!label.text.empty() && !cluster.empty() && label.text != cluster)
    reader.error(
        label,
        fmt::format("this resource is for the cluster '{}', but an earlier resource is for '{}': apply them separately",
                    label.text, cluster));
  if (cluster.empty()) cluster = label.text;
}

void read_resource(NodeReader& reader, Node resource, const std::string& kind, ResourceContext& context, State& state) {
  merge_as_kubernetes(reader, resource);
  for (Node& member : resource.children) {
    if (member.key != "spec") continue;
    for (Node& part : member.children)
      if (part.key != "topicName" && part.key != "authentication" && part.key != "authorization")
        convert_as_kubernetes(part);
  }
  if (!reader.check_flaws(resource)) return;
  if (const Node& version = resource["apiVersion"];
      kind != "Secret" && !version.is_null() && !version.text.starts_with(strimzi_group))
    return reader.error(
        version, fmt::format("only Strimzi's {} is supported: 'apiVersion' must begin with {}", kind, strimzi_group));
  const Node& metadata = reader.required(resource, "metadata");
  if (metadata.is_null()) return;
  const std::string name = reader.text(reader.required(metadata, "name"));
  if (kind == "Secret") return read_secret(reader, resource, name, state);
  reader.expect_keys(resource, {"apiVersion", "kind", "metadata", "spec", "status"});
  check_cluster_label(reader, metadata, kind == "KafkaConnector" ? context.connect_cluster : context.kafka_cluster);
  if (kind == "KafkaTopic") return read_kafka_topic(reader, resource, name, state);
  if (kind == "KafkaUser") return read_kafka_user(reader, resource, name, state);
  read_kafka_connector(reader, resource, name, state);
}

// Where --- is missing between resources, Kubernetes reads only the last, and --prune would delete the others.
std::vector<Node> split_resources(NodeReader& reader, const Node& document) {
  std::vector<Node> resources;
  for (const Node& member : document.children) {
    const bool starts = member.key == "apiVersion" || member.key == "kind";
    if (resources.empty() || (starts && resources.back().has(member.key))) {
      if (!resources.empty())
        reader.note(member,
                    "the separator '---' is missing before this resource; both this resource and the previous one are "
                    "applied, although Kubernetes would ignore the previous one");
      resources.push_back({.kind = Node::Kind::map, .place = member.place});
    }
    resources.back().children.push_back(member);
  }
  return resources;
}

}  // namespace

void read_kubernetes_document(NodeReader& reader, const Node& document, ResourceContext& context, State& state) {
  if (std::ranges::count(document.children, "kind", &Node::key) > 1) {
    for (const Node& resource : split_resources(reader, document))
      read_kubernetes_document(reader, resource, context, state);
    return;
  }
  const std::string kind = reader.text(reader.required(document, "kind"));
  if (document["kind"].is_null()) return;
  if (!document["kind"].flaw.empty()) return reader.error(document["kind"], document["kind"].flaw);
  for (const std::string known : {"KafkaTopic", "KafkaUser", "KafkaConnector"})
    state.has_strimzi_resources = state.has_strimzi_resources || kind == known || kind == known + "List";
  // As in kubectl, the items make a list, whatever its kind.
  if (kind == "List" || document.has("items")) {
    reader.required(document, "items");
    for (const Node& member : document.children) {
      if (member.key != "items") continue;
      for (const Node& item : reader.items(member)) read_kubernetes_document(reader, item, context, state);
    }
  } else if (std::ranges::count(read_kinds, kind) > 0) {
    read_resource(reader, document, kind, context, state);
  } else {
    skip_kind(reader, document, kind, context);
  }
}

}  // namespace highwater::declared
