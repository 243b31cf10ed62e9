// API v3: the configuration of topics and brokers.
#include <fmt/core.h>

#include <array>

#include "common/http/url.h"
#include "rest/v3_resources.h"

namespace highwater::rest {
namespace {

// By the number of kafka::SettingSource.
constexpr std::array<std::string_view, 6> source_names{"UNKNOWN",
                                                       "DYNAMIC_TOPIC_CONFIG",
                                                       "DYNAMIC_BROKER_CONFIG",
                                                       "DYNAMIC_DEFAULT_BROKER_CONFIG",
                                                       "STATIC_BROKER_CONFIG",
                                                       "DEFAULT_CONFIG"};

struct ConfigOwner {
  kafka::Owner type;
  std::string name;
  std::string_view kind;
  std::string path;
  Json::Member id;
};

Outcome<ConfigOwner> config_owner(const AdminRequest& request) {
  if (const std::string& topic = request.http.parameter("topic"); !topic.empty())
    return ConfigOwner{
        kafka::Owner::topic, topic, "KafkaTopicConfig", topic_path(topic) + "/configs", {"topic_name", topic}};
  const std::string& broker = request.http.parameter("broker");
  if (broker.empty())
    return ConfigOwner{kafka::Owner::broker, "", "KafkaClusterConfig", "/broker-configs", {"config_type", "BROKER"}};
  const auto cluster = checked(request.admin().describe_cluster());
  if (!cluster) return refuse(cluster.error());
  for (const kafka::Broker& node : cluster->brokers)
    if (std::to_string(node.id) == broker)
      return ConfigOwner{
          kafka::Owner::broker, broker, "KafkaBrokerConfig", "/brokers/" + broker + "/configs", {"broker_id", node.id}};
  return refuse(Code::not_found, fmt::format("There is no broker '{}'.", broker));
}

std::string_view source_name(kafka::SettingSource source) {
  const auto index = static_cast<std::size_t>(source);
  return source_names[index < source_names.size() ? index : 0];
}

Json optional_text(const std::optional<std::string>& text) { return text ? Json(*text) : Json(); }

Json config_resource(const AdminRequest& request, const ConfigOwner& owner, const std::string& key,
                     const kafka::Setting& entry) {
  Json synonyms = Json::array();
  for (const auto& [name, value, source] : entry.synonyms)
    synonyms.push(Json::object({{"name", name}, {"value", optional_text(value)}, {"source", source_name(source)}}));
  return v3_resource(request, owner.kind, owner.path + "/" + http::escape(key),
                     {owner.id,
                      {"name", key},
                      {"value", optional_text(entry.value)},
                      {"is_default", entry.is_default},
                      {"is_read_only", entry.is_read_only},
                      {"is_sensitive", entry.is_sensitive},
                      {"source", source_name(entry.source)},
                      {"synonyms", synonyms}});
}

Outcome<Json> list_configs(const AdminRequest& request) {
  const auto owner = config_owner(request);
  if (!owner) return refuse(owner.error());
  const auto entries =
      request.admin("Reading the configuration").describe_settings(owner->type, owner->name, {.with_synonyms = true});
  if (!entries) return refuse(entries.error());
  Json configs = Json::array();
  for (const auto& [key, entry] : *entries) configs.push(config_resource(request, *owner, key, entry));
  return v3_list(request, owner->kind, owner->path, std::move(configs));
}

Outcome<Json> get_config(const AdminRequest& request) {
  return v3_select(list_configs(request), request, "name", "config");
}

using ConfigChanges = std::vector<std::pair<std::string, std::optional<std::string>>>;

Outcome<Json> change_configs(const AdminRequest& request, const ConfigChanges& list, bool only_validates = false) {
  HW_ASSIGN(const ConfigOwner owner, config_owner(request));
  const kafka::SettingChanges changes(list.begin(), list.end());
  if (changes.size() != list.size())
    return refuse(Code::kafka_bad_request, "Changing the configuration: Error due to duplicate config keys");
  kafka::Admin admin = request.admin("Changing the configuration");
  const auto done = only_validates ? admin.validate_settings(owner.type, owner.name, changes)
                                   : admin.change_settings(owner.type, owner.name, changes);
  if (!done) return refuse(done.error());
  return Json();
}

Outcome<Json> put_config(const AdminRequest& request) {
  const auto body = parse_body(request.http);
  if (!body) return refuse(body.error());
  Fields fields(*body);
  fields.require({"value"});
  if (fields.error()) return refuse(*fields.error());
  return change_configs(request, {{request.http.parameter("config"), fields["value"].text()}});
}

Outcome<Json> delete_config(const AdminRequest& request) {
  return change_configs(request, {{request.http.parameter("config"), std::nullopt}});
}

Outcome<Json> alter_configs(const AdminRequest& request) {
  const auto body = parse_body(request.http);
  if (!body) return refuse(body.error());
  Fields fields(*body);
  const bool only_validates = fields.flag("validate_only").value_or(false);
  ConfigChanges changes;
  for (const Json& item : fields.array("data")) {
    Fields change(item);
    const std::string operation = change.text("operation").value_or("SET");
    change.require({"name"});
    if (operation == "SET") change.require({"value"});
    if (operation != "SET" && operation != "DELETE") change.reject("operation", "must be SET or DELETE");
    changes.emplace_back(change.text("name").value_or(""), std::nullopt);
    if (operation == "SET") changes.back().second = change["value"].text();
    if (change.error()) return refuse(change.error()->at("data"));
  }
  if (fields.error()) return refuse(*fields.error());
  return change_configs(request, changes, only_validates);
}

}  // namespace

void add_v3_config_routes(const Routes& routes) {
  for (const std::string path : {"/topics/{topic}/configs", "/brokers/{broker}/configs", "/broker-configs"}) {
    add_v3_route(routes, "GET", path, list_configs);
    add_v3_route(routes, "POST", path + ":alter", alter_configs,
                 {.members = "data{name value operation} validate_only"});
    add_v3_route(routes, "GET", path + "/{config}", get_config);
    add_v3_route(routes, "PUT", path + "/{config}", put_config, {.members = "value"});
    add_v3_route(routes, "DELETE", path + "/{config}", delete_config);
  }
}

}  // namespace highwater::rest
