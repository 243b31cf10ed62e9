// Lists the built-in classes and their keys, and validates configurations.
#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "common/foundation/base/try.h"
#include "connect/runtime/cluster/kept_settings.h"
#include "connect/runtime/cluster/server_check.h"
#include "connect/runtime/config/connector_classes.h"
#include "connect/runtime/config/connector_keys.h"
#include "connect/runtime/rest/api.h"

namespace highwater::connect {
namespace {

using http::Request;

struct Plugin {
  std::string_view name;
  std::string_view type;
  std::string_view suffix;  // that its alias may lack
  const std::vector<ConfigKey>* keys;
};

std::vector<Plugin> all_plugins() {
  std::vector<Plugin> plugins;
  for (const ConnectorClass& type : connector_classes())
    plugins.push_back({type.name, type.is_sink() ? "sink" : "source", "Connector", &type.keys});
  std::ranges::sort(plugins, {}, [](const Plugin& plugin) { return std::pair(plugin.type, plugin.name); });
  for (const TransformClass& type : transform_classes())
    plugins.push_back({type.name, "transformation", "", &type.keys});
  for (const PredicateClass& type : predicate_classes()) plugins.push_back({type.name, "predicate", "", &type.keys});
  for (const ConverterClass& type : converter_classes())
    if (type.converts_records) plugins.push_back({type.name, "converter", "Converter", &type.keys});
  for (const ConverterClass& type : converter_classes())
    if (type.converts_headers) plugins.push_back({type.name, "header_converter", "Converter", &type.keys});
  return plugins;
}

Json definition(const DescribedKey& described, std::size_t order) {
  // In the order of KeyType, for the keys that act.
  constexpr std::string_view type_names[] = {"STRING", "PASSWORD", "STRING", "BOOLEAN", "INT", "LONG", "LIST"};
  const ConfigKey& key = described.key;
  const bool is_required = key.default_value == &required[0];
  return Json::object({{"name", described.name},
                       {"type", type_names[static_cast<std::size_t>(key.type)]},
                       {"required", is_required},
                       {"default_value", is_required || key.default_value == unset ? Json() : Json(key.default_value)},
                       {"importance", is_required ? "HIGH" : "MEDIUM"},
                       {"documentation", key.documentation},
                       {"group", described.group.empty() ? Json() : Json(described.group)},
                       {"width", "NONE"},
                       {"display_name", described.name},
                       {"dependents", Json::array()},
                       {"order_in_group", order}});
}

// Shows the value as it was given, never what a reference resolves to.
Json validated_value(const DescribedKey& described, const Properties& given, const ConfigErrors& errors) {
  const auto& [name, group, key] = described;
  Json value;
  if (given.contains(name)) {
    const bool is_secret = (key.type == KeyType::password || is_secret_key(name)) && !given.at(name).starts_with("${");
    value = is_secret ? hidden : given.at(name);
  } else if (key.default_value != unset && key.default_value != &required[0]) {
    value = key.default_value;
  }
  return Json::object({{"name", name},
                       {"value", value},
                       {"recommended_values", json_array(http::split_list(key.choices))},
                       {"errors", errors.contains(name) ? Json::array({errors.at(name)}) : Json::array()},
                       {"visible", true}});
}

Reply list_plugins(Api& /*api*/, const Request& request) {
  const bool lists_all = http::equals_ignoring_case(request.query("connectorsOnly").value_or(""), "false");
  Json list = Json::array();
  for (const Plugin& plugin : all_plugins())
    if (lists_all || plugin.suffix == "Connector")
      list.push(Json::object({{"class", plugin.name}, {"type", plugin.type}, {"version", plugin_version()}}));
  return ok(list);
}

Reply get_plugin_keys(Api& /*api*/, const Request& request) {
  const std::string& name = request.parameter("plugin");
  for (const Plugin& plugin : all_plugins()) {
    if (!names_class(name, plugin.name, plugin.suffix)) continue;
    std::vector<ConfigKey> keys = *plugin.keys;
    if (plugin.suffix == "Connector")
      std::ranges::copy(worker_keys(*find_connector_class(name)), std::back_inserter(keys));
    Json list = Json::array();
    for (const ConfigKey& key : keys)
      if (key.acts() && !key.name.ends_with('.'))
        list.push(definition({std::string(key.name), list.size() < plugin.keys->size() ? "" : "Common", key},
                             list.size() + 1));
    return ok(list);
  }
  return api_error(404, fmt::format("Unknown plugin {}.", name));
}

// Apache's format has no member for warnings, so a key with a warning moves to a group, where it is the documentation.
void describe_reported_keys(ConnectorConfig& parsed) {
  std::set<std::string> described;
  for (const DescribedKey& key : parsed.keys) described.insert(key.name);
  for (const ConfigErrors* messages : {&parsed.errors, &parsed.warnings})
    for (const auto& entry : *messages)
      if (described.insert(entry.first).second) parsed.keys.push_back({entry.first, "Other", {}});
  for (DescribedKey& key : parsed.keys) {
    const auto warning = parsed.warnings.find(key.name);
    if (warning == parsed.warnings.end()) continue;
    key.group = warnings_group;
    key.key.documentation = warning->second;
  }
}

Reply validate(Api& api, const Request& request) {
  HW_ASSIGN(const Json body, parse_body(request));
  HW_ASSIGN(Properties given, parse_config(body));
  // Resolving a reference tells something about the secret behind it.
  HW_TRY(restrict_unless_operator(*services::user_of(request), std::string(trimmed_value(given, "name")), given));
  const std::string& plugin = request.parameter("plugin");
  if (const ConnectorPtr stored = api.environment().configs.find(trimmed_value(given, "name")))
    keep_settings(given, kept_settings(stored->config, stored->kept), api.environment().worker);
  ConnectorConfig parsed = parse_connector_config(given, api.environment().worker);
  if (parsed.type == nullptr) return api_error(400, parsed.errors["connector.class"]);
  if (parsed.type != find_connector_class(plugin))
    return api_error(400, fmt::format("Included connector type {} does not match request type {}",
                                      given.at("connector.class"), plugin));
  check_new_name(api.environment(), parsed);
  check_server(api.environment(), given, parsed);
  describe_reported_keys(parsed);
  Json groups = Json::array();
  Json configs = Json::array();
  for (const DescribedKey& key : parsed.keys) {
    if (std::ranges::count(groups.items(), Json(key.group)) == 0) groups.push(key.group);
    configs.push(Json::object(
        {{"definition", definition(key, configs.size() + 1)}, {"value", validated_value(key, given, parsed.errors)}}));
  }
  return ok(Json::object({{"name", given.at("connector.class")},
                          {"error_count", parsed.errors.size()},
                          {"groups", groups},
                          {"configs", configs}}));
}

}  // namespace

void add_plugin_routes(Api& api) {
  api.add("GET", "/connector-plugins", RouteKind::plain, list_plugins, {"connectorsOnly:bool"}, Guard::handler);
  api.add("GET", "/connector-plugins/{plugin}/config", RouteKind::plain, get_plugin_keys, {"version"}, Guard::handler);
  api.add("PUT", "/connector-plugins/{plugin}/config/validate", RouteKind::change, validate, {.members = "*"},
          Guard::handler, http::Audit::denials);
}

}  // namespace highwater::connect
