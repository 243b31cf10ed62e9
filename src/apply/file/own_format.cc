// Highwater's own format.
#include <algorithm>
#include <filesystem>

#include "apply/file/acl_words.h"
#include "apply/file/kubernetes_yaml.h"
#include "apply/file/state_reader.h"

namespace highwater::declared {
namespace {

using kafka::Acl;

std::optional<std::int16_t> read_replicas(NodeReader& reader, const Node& node) {
  return reader.integer(node, 1, INT16_MAX).transform([](std::int32_t count) {
    return static_cast<std::int16_t>(count);
  });
}

Topic read_topic(NodeReader& reader, const Node& node) {
  reader.expect_keys(node, {"partitions", "replicas", "config"});
  return {node.place, reader.integer(node["partitions"], 1, INT32_MAX), read_replicas(reader, node["replicas"]),
          reader.values(with_helm_numbers(node["config"]))};
}

Group read_group(NodeReader& reader, const Node& node) {
  reader.expect_keys(node, {"config"});
  if (node.key.empty()) reader.error(node, "a group needs a name");
  return {node.place, reader.values(with_helm_numbers(node["config"]))};
}

User read_user(NodeReader& reader, const Node& node) {
  reader.expect_keys(node, {"password", "mechanisms", "iterations"});
  const Node& password = reader.required(node, "password");
  User user{.place = node.place, .password = {reader.text(password), password.place}};
  const auto iterations = reader.integer(node["iterations"], 4096, 16384);
  for (const Node* mechanism : reader.scalars(node["mechanisms"]))
    user.mechanisms[reader.choice(*mechanism, {"SCRAM-SHA-256", "SCRAM-SHA-512"})] = iterations;
  if (user.mechanisms.empty()) user.mechanisms["SCRAM-SHA-512"] = iterations;
  return user;
}

void read_acl(NodeReader& reader, const Node& node, Acls& acls) {
  reader.expect_keys(node, {"principal", "allow", "deny", "topic", "group", "cluster", "transactional-id",
                            "delegation-token", "user", "pattern", "host"});
  if (node.kind != Node::Kind::map)
    return reader.error(node, "an ACL needs a principal, allow or deny, and a resource");
  Acl acl{.principal = reader.text(reader.required(node, "principal"))};
  if (!acl.principal.empty() && !acl.principal.contains(':'))
    reader.error(node["principal"], fmt::format("a principal needs its type, as in User:{}", acl.principal));
  if (acl.principal.starts_with("user:") || acl.principal.starts_with("USER:") || acl.principal.starts_with("User: "))
    reader.note(node["principal"],
                "this principal matches nobody: write User:NAME, with this capitalization and without a space");
  if (node.has("host")) acl.host = reader.text(node["host"]);
  if (reader.choice(node["pattern"], {"literal", "prefixed"}) == "prefixed") acl.pattern = Acl::Pattern::prefixed;
  const auto is_given = [&](const auto& entry) { return node.has(entry.first); };
  if (std::ranges::count_if(resource_words, is_given) != 1)
    return reader.error(
        node, "an ACL needs exactly one of topic, group, cluster, transactional-id, delegation-token and user");
  const auto [word, resource] = *std::ranges::find_if(resource_words, is_given);
  acl.resource = resource;
  acl.name = reader.text(node[word]);
  if (resource == Acl::Resource::cluster) {
    reader.choice(node[word], {"true", cluster_resource_name});
    acl.name = cluster_resource_name;
  }
  std::size_t operations = 0;
  for (const auto& [key, permission] :
       {std::pair("allow", Acl::Permission::allow), std::pair("deny", Acl::Permission::deny)}) {
    for (const Node* name : reader.scalars(node[key])) {
      ++operations;
      acl.permission = permission;
      acl.operation = read_operation(reader, *name).value_or(Acl::Operation::describe);
      acls.emplace(acl, node.place);
    }
  }
  if (operations == 0) reader.error(node, "an ACL needs operations under 'allow' or 'deny'");
}

void read_quota(NodeReader& reader, const Node& node, State& state) {
  reader.expect_keys(node, {"user", "client-id", "ip", "producer_byte_rate", "consumer_byte_rate", "request_percentage",
                            "controller_mutation_rate", "connection_creation_rate"});
  kafka::QuotaEntity entity;
  Quota quota{node.place};
  for (const Node& member : node.children) {
    if (member.key == "user" || member.key == "client-id" || member.key == "ip") {
      const std::string name = reader.text(member);
      if (name.empty() && !member.is_null())
        reader.error(member, "the name is empty; '<default>' stands for the default");
      entity[member.key] = name == default_entity ? std::nullopt : std::optional(name);
    } else if (const auto limit = reader.quota_limit(member, member.key)) {
      quota.limits[member.key] = *limit;
    }
  }
  if (entity.empty() || entity.size() == node.children.size())
    return reader.error(node, "a quota needs a user, a client-id or an ip, and a limit");
  if (entity.contains("ip") ? node.children.size() != 2 || !node.has("connection_creation_rate")
                            : node.has("connection_creation_rate"))
    reader.error(node, "'ip' and 'connection_creation_rate' must be used together, and with no other key");
  declare(reader, node, state.quotas, std::move(entity), std::move(quota));
}

RegistryConfig read_registry_config(NodeReader& reader, const Node& node) {
  reader.expect_keys(node, {"compatibility", "normalize", "alias", "compatibilityGroup", "compatibilityPolicy",
                            "validateFields", "validateRules", "validateNewSchemas", "defaultMetadata",
                            "overrideMetadata", "defaultRuleSet", "overrideRuleSet"});
  RegistryConfig config{node.place};
  for (const Node& member : node.children) {
    if (member.is_null()) reader.text(member);
    config.members.set(member.key, reader.json(member));
    if (member.key == "compatibility")
      config.members.set(member.key, reader.choice(member, {"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD",
                                                            "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"}));
    if (member.key == "compatibilityPolicy")
      config.members.set(member.key, reader.choice(member, {"STRICT", "LENIENT"}));
    if (member.key == "normalize" || member.key.starts_with("validate"))
      config.members.set(member.key, reader.choice(member, {"true", "false"}) == "true");
  }
  return config;
}

std::string included_path(NodeReader& reader, const Node& name, const std::string& folder) {
  return (std::filesystem::path(folder.empty() ? "." : folder) / reader.text(name));
}

std::string read_included(NodeReader& reader, const Node& name, const std::string& folder, State& state) {
  const std::string path = included_path(reader, name, folder);
  state.included_files.insert(path);
  auto text = read_text_file(path);
  if (!text) reader.error(name, text.error().text);
  return std::move(text).value_or("");
}

std::string read_owner(NodeReader& reader, const Node& node) {
  const std::string owner = reader.text(node);
  if (node.kind == Node::Kind::scalar &&
      ((!owner.starts_with("Group:") && !owner.starts_with("User:")) || owner.ends_with(':') || owner.contains(": ")))
    reader.error(node, fmt::format("an owner must be written as Group:NAME or User:NAME, not '{}'", owner));
  return owner;
}

Script read_sql(NodeReader& reader, const Node& node, const std::string& folder, State& state) {
  if (node.kind != Node::Kind::map) return {node.place, reader.text(node)};
  reader.expect_keys(node, {"statements", "file", "owner"});
  if (node.has("statements") == node.has("file"))
    reader.error(node, "an entry of 'sql' needs either 'statements' or 'file'");
  Script script{
      .place = node.place, .text = reader.text(node["statements"]), .owner = read_owner(reader, node["owner"])};
  if (node.has("file")) {
    script.file = included_path(reader, node["file"], folder);
    script.text = read_included(reader, node["file"], folder, state);
  }
  return script;
}

void read_scope_and_owner(NodeReader& reader, const Node& document, State& state) {
  const std::vector<const Node*> entries = reader.scalars(document["scope"]);
  if (document.has("scope") && entries.empty()) reader.error(document["scope"], "a scope needs at least one entry");
  for (const Node* entry : entries)
    if (const Result<void> added = state.scope.add(reader.text(*entry)); !added)
      reader.error(*entry, added.error().text);
  if (!document.has("owner")) return;
  const Value owner{read_owner(reader, document["owner"]), document["owner"].place};
  if (!state.owner.text.empty() && state.owner.text != owner.text)
    reader.error(
        document["owner"],
        fmt::format(
            "{} declares a different 'owner', which applies to all files: apply files with different owners separately",
            state.owner.place));
  state.owner = owner;
}

SchemaVersion read_schema_version(NodeReader& reader, const Node& node, const std::string& folder, State& state) {
  reader.expect_keys(node, {"type", "schema", "file", "references", "metadata", "ruleSet"});
  SchemaVersion version{
      .place = node.place, .metadata = reader.json(node["metadata"]), .rule_set = reader.json(node["ruleSet"])};
  if (node.has("schema") == node.has("file")) reader.error(node, "a version needs either 'schema' or 'file'");
  if (node.has("file")) {
    version.text = read_included(reader, node["file"], folder, state);
    if (node["file"].text.ends_with(".proto")) version.type = "PROTOBUF";
  } else {
    const Node& schema = node["schema"];
    version.text = schema.children.empty() ? reader.text(schema) : reader.json(schema).dump();
  }
  if (node.has("type")) version.type = reader.choice(node["type"], {"AVRO", "PROTOBUF", "JSON"});
  for (const Node& reference : reader.items(node["references"])) {
    reader.expect_keys(reference, {"name", "subject", "version"});
    version.references.push_back({reader.text(reader.required(reference, "name")),
                                  reader.text(reader.required(reference, "subject")),
                                  reader.integer(reader.required(reference, "version"), 1, INT32_MAX).value_or(1)});
  }
  return version;
}

Subject read_subject(NodeReader& reader, const Node& node, const std::string& folder, State& state) {
  reader.expect_keys(node, {"config", "versions"});
  Subject subject{node.place, read_registry_config(reader, node["config"])};
  for (const Node& version : reader.items(reader.required(node, "versions")))
    subject.versions.push_back(read_schema_version(reader, version, folder, state));
  return subject;
}

Connector read_connector(NodeReader& reader, const Node& node) {
  reader.expect_keys(node, {"state", "owner", "cluster", "config"});
  Connector connector{.place = node.place, .config = reader.values(with_helm_numbers(reader.required(node, "config")))};
  if (node["config"].kind == Node::Kind::map) reader.required(node["config"], "connector.class");
  if (node.has("state")) connector.state = reader.choice(node["state"], {"running", "paused", "stopped"});
  connector.owner = read_owner(reader, node["owner"]);
  if (node.has("cluster")) connector.cluster = reader.text(node["cluster"]);
  return connector;
}

}  // namespace

void read_own_document(NodeReader& reader, const Node& document, const std::string& folder, State& state) {
  if (!reader.check_flaws(document)) return;
  reader.expect_keys(document, {"scope", "owner", "settings", "topics", "minimum-replicas", "groups", "users", "acls",
                                "quotas", "registry", "schemas", "connectors", "sql"});
  read_scope_and_owner(reader, document, state);
  state.has_own_acls = state.has_own_acls || document.has("acls");
  for (const Node& section : document.children) {
    if (section.key == "scope" || section.key == "owner") continue;
    // A file that was cut off here must not look like one without such objects.
    if (section.is_null() && document.kind == Node::Kind::map)
      reader.error(section,
                   fmt::format("'{}' has no value; write {} for none", section.key,
                               section.key == "acls" || section.key == "quotas" || section.key == "sql" ? "[]" : "{}"));
    const bool is_single = section.key == "minimum-replicas" || section.key == "registry";
    if (!state.sections.insert(section.key).second && is_single)
      reader.error(section,
                   "only one YAML document may have this section, but another document also has " + section.key);
  }
  for (auto& [key, value] : reader.values(with_helm_numbers(document["settings"])))
    declare(reader, document["settings"][key], state.settings, key, value);
  for (const Node& node : reader.members(document["topics"]))
    declare(reader, node, state.topics, node.key, read_topic(reader, node));
  if (document.has("minimum-replicas")) {
    state.minimum_replicas = read_replicas(reader, document["minimum-replicas"]);
    state.minimum_replicas_place = document["minimum-replicas"].place;
  }
  for (const Node& node : reader.members(document["groups"]))
    declare(reader, node, state.groups, node.key, read_group(reader, node));
  for (const Node& node : reader.members(document["users"]))
    declare(reader, node, state.users, node.key, read_user(reader, node));
  for (const Node& node : reader.items(document["acls"])) read_acl(reader, node, state.acls);
  for (const Node& node : reader.items(document["quotas"])) read_quota(reader, node, state);
  if (document.has("registry")) state.registry = read_registry_config(reader, document["registry"]);
  for (const Node& node : reader.members(document["schemas"]))
    declare(reader, node, state.subjects, node.key, read_subject(reader, node, folder, state));
  for (const Node& node : reader.members(document["connectors"]))
    declare(reader, node, state.connectors, node.key, read_connector(reader, node));
  for (const Node* node : reader.scalars(document["sql"])) state.sql.push_back(read_sql(reader, *node, folder, state));
}

}  // namespace highwater::declared
