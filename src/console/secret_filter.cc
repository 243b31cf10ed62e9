#include "console/secret_filter.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/foundation/base/secret_text.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "common/io/linux/wait.h"
#include "console/input.h"
#include "sql/syntax/lexer.h"

namespace highwater::console {
namespace {

constexpr std::size_t cached_plugins_max = 1000;
constexpr std::chrono::seconds plugin_cache_time{60};
constexpr Json::ParseOptions connect_body_limits{.max_depth = 16, .max_values = 200'000};

std::string config_path(const std::string& connector) { return "/connectors/" + http::escape(connector) + "/config"; }

// hide_secrets() takes all that follows a secret, which in a trace would be the rest of the error.
std::string hide_by_form(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find_first_of(" \t\n"));
    const bool has_login = word.contains('@') || word.contains('=');
    shown.append(has_login ? hide_secrets("", word) : std::string(word)).append(text.substr(word.size(), 1));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
  }
  return shown;
}

// A source may identify its partition by the URL that it connects to.
void hide_in_urls(Json& json) {
  if (json.text().contains("://")) json = hide_by_form(json.text());
  for (Json& item : json.items()) hide_in_urls(item);
  for (Json::Member& member : json.members()) hide_in_urls(member.value);
}

// SET and ALTER SYSTEM have a quoted key and value.
std::string shown_statement(std::string_view statement) {
  sql::Lexer lexer(statement);
  const sql::Token verb = lexer.next();
  if (!verb.is("SET") && !(verb.is("ALTER") && lexer.next().is("SYSTEM"))) return std::string(statement);
  const sql::Token key = lexer.next();
  if (key.kind != sql::TokenKind::string) return hide_secrets("", statement);
  const std::string_view head(statement.data(), key.text.data() + key.text.size());
  const std::string_view rest = statement.substr(head.size());
  if (shown_value(key.unquoted(), rest, {}) == rest) return std::string(statement);
  return fmt::format("{}='{}';", head, hidden_text);
}

Json failed_key(const std::string& key) {
  const Json definition = Json::object(
      {{"name", key}, {"type", "PASSWORD"}, {"required", false}, {"documentation", ""}, {"group", nullptr}});
  const Json value = Json::object({{"name", key}, {"recommended_values", Json::array()}, {"visible", true}});
  return Json::object({{"definition", definition}, {"value", value}});
}

void add_validation_error(Json& result, const std::string& key, const std::string& reason) {
  Json* configs = result.find("configs");
  if (configs == nullptr) return;
  const auto items = configs->items();
  const auto found = std::ranges::find_if(items, [&](const Json& item) { return item["value"]["name"].text() == key; });
  Json& value = *(found == items.end() ? configs->push(failed_key(key)) : *found).find("value");
  if (std::as_const(value)["errors"].size() == 0)
    result.set("error_count", std::as_const(result)["error_count"].as_int().value_or(0) + 1);
  value.set("errors", Json::array({reason}));
}

}  // namespace

std::optional<std::set<std::string>> PluginPasswords::of(const services::ConnectWorker& worker,
                                                         const std::string& plugin) {
  const std::pair id(worker.url, plugin);
  {
    const MutexLock lock(mutex_);
    if (const auto found = entries_.find(id); found != entries_.end() && !io::has_passed(found->second.expiry))
      return found->second.keys;
  }
  const auto definitions = worker.get("/connector-plugins/" + http::escape(plugin) + "/config");
  if (!definitions && definitions.error().code != 404) return std::nullopt;
  std::set<std::string> keys;
  if (definitions)
    for (const Json& definition : definitions->items())
      if (definition["type"].text() == "PASSWORD") keys.insert(definition["name"].text());
  const MutexLock lock(mutex_);
  if (entries_.size() >= cached_plugins_max) entries_.clear();
  entries_[id] = {io::deadline_after(plugin_cache_time), keys};
  return keys;
}

SecretFilter::SecretFilter(PluginPasswords& passwords, std::vector<services::ConnectWorker> clusters,
                           std::vector<std::string> path)
    : passwords_(passwords),
      clusters_(std::move(clusters)),
      path_(std::move(path)),
      connector_(path_.size() > 1 && path_[0] == "connectors" ? path_[1] : ""),
      is_validation_(path_.size() == 4 && path_[0] == "connector-plugins") {}

// Null if there is no such connector.
Result<Json, http::Response> SecretFilter::stored_config(const std::string& connector) const {
  if (connector.empty()) return Json();
  auto config = clusters_.front().get(config_path(connector));
  if (config) return std::move(*config);
  if (config.error().code == 404) return Json();
  return refuse(config.error().code == 403 ? 403 : 502, "Connect: " + config.error().text);
}

// A patch also keeps the secrets that it does not mention.
Result<Properties, http::Response> SecretFilter::restore_patch(Json& patch) {
  HW_ASSIGN(const Json stored, stored_config(connector_));
  Json merged = shown_config(stored, declared_in(stored));
  for (const auto& [key, value] : patch.members()) merged.set(key, value);
  Properties errors = restore_secrets(merged, stored);
  for (auto& [key, value] : patch.members()) value = std::as_const(merged)[key];
  return errors;
}

Result<std::string, http::Response> SecretFilter::restore(std::string_view method, std::string_view body) {
  const bool is_creation = path_.size() == 1 && path_[0] == "connectors";
  const std::string_view part = !connector_.empty() && path_.size() == 3 ? std::string_view(path_[2]) : "";
  if (part == "offsets" && body.contains(hidden_text))
    return refuse(400, fmt::format("Enter the whole partition and offset, including what {} stands for.", hidden_text));
  if (body.empty() || (!is_creation && !is_validation_ && part != "config")) return std::string(body);
  auto json = Json::parse(body, connect_body_limits);
  if (!json) return refuse(400, "The request body is not valid JSON: " + json.error().text);
  Json* config = is_creation ? json->find("config") : &*json;
  if (config == nullptr) return json->dump();

  Properties errors;
  if (method == "PATCH") {
    HW_ASSIGN(errors, restore_patch(*config));
  } else if (has_hidden_value(*config)) {
    HW_ASSIGN(const Json stored, stored_config(is_validation_ ? std::as_const(*config)["name"].text() : connector_));
    errors = restore_secrets(*config, stored);
  }
  if (!errors.empty() && !is_validation_) return refuse(400, errors.begin()->second);
  validation_errors_ = std::move(errors);
  submitted_ = *config;
  return json->dump();
}

DeclaredSecrets SecretFilter::declared_in(const Json& config) {
  DeclaredSecrets declared{.is_incomplete = clusters_.empty()};
  for (const auto& [prefix, plugin] : plugins_of(config)) {
    for (const services::ConnectWorker& cluster : clusters_) {
      const auto keys = failed_plugins_.contains(plugin) ? std::nullopt : passwords_.of(cluster, plugin);
      if (!keys) {
        failed_plugins_.insert(plugin);
        declared.is_incomplete = true;
        continue;
      }
      for (const std::string& key : *keys) declared.keys.insert(prefix + key);
    }
  }
  return declared;
}

// Several clusters may have a connector of one name.
const std::vector<Json>& SecretFilter::configs_of(const std::string& connector) {
  if (configs_) return (*configs_)[connector];
  auto& configs = configs_.emplace();
  for (const services::ConnectWorker& cluster : clusters_) {
    const auto found = cluster.get(connector_.empty() ? "/connectors?expand=info" : config_path(connector_));
    if (!found) continue;
    if (!connector_.empty()) {
      configs[connector_].push_back(*found);
      continue;
    }
    for (const auto& [name, entry] : found->members()) configs[name].push_back(entry["info"]["config"]);
  }
  return configs[connector];
}

std::string SecretFilter::redact(std::string_view text, const std::string& connector) {
  connect::Secrets secrets;
  if (submitted_.is_object()) collect_secrets(submitted_, declared_in(submitted_), secrets);
  if (!connector.empty())
    for (const Json& config : configs_of(connector)) collect_secrets(config, declared_in(config), secrets);
  return hide_by_form(secrets.redact(text));
}

void SecretFilter::hide_in(Json& json, const std::string& connector, Scope scope) {
  const Json& given = json;
  if (given["connector.class"].is_string() || given["task.class"].is_string()) {
    if (scope == Scope::errors) return;
    DeclaredSecrets declared = declared_in(json);
    // The configuration of a task need not name its connector's class.
    if (!json.contains("connector.class")) {
      declared.is_incomplete = declared.is_incomplete || configs_of(connector).empty();
      for (const Json& config : configs_of(connector)) {
        DeclaredSecrets inherited = declared_in(config);
        declared.keys.merge(inherited.keys);
        declared.is_incomplete = declared.is_incomplete || inherited.is_incomplete;
      }
    }
    json = shown_config(std::move(json), declared);
    return;
  }
  const std::string name =
      given["connector"].is_object() && given["name"].is_string() ? given["name"].text() : connector;
  // A row of SHOW PROPERTIES.
  if (given["scope"].is_string() && given["value"].is_string())
    json.set("value", shown_value(given["name"].text(), given["value"].text(), {}));
  for (Json& item : json.items()) hide_in(item, name, scope);
  for (auto& [key, value] : json.members()) {
    if (key == "trace" && value.is_string()) {
      value = redact(value.text(), name);
    } else if (key == "statementText" && value.is_string()) {
      value = shown_statement(value.text());
    } else if (key == "offsets" && value.is_array()) {
      hide_in_urls(value);
    } else {
      hide_in(value, name, scope);
    }
  }
}

void SecretFilter::hide_in_validation(Json& result) {
  Json* configs = result.find("configs");
  if (configs == nullptr) return;
  const DeclaredSecrets declared = declared_in(submitted_);
  for (Json& item : configs->items()) {
    Json* checked = item.find("value");
    if (checked == nullptr) continue;
    const std::string key = std::as_const(*checked)["name"].text();
    if (Json* value = checked->find("value"); value != nullptr && value->is_string() && submitted_.contains(key))
      *value = shown_value(key, value->text(), declared);
    if (Json* errors = checked->find("errors"))
      for (Json& error : errors->items()) error = redact(error.text(), "");
  }
  for (const auto& [key, reason] : validation_errors_) add_validation_error(result, key, reason);
}

void SecretFilter::filter(http::Response& response, Scope scope) {
  auto json = Json::parse(response.body);
  if (!json) {
    // A result that cannot be examined may hold anything.
    if (response.ok() && !trimmed(response.body).empty())
      response = refuse(502, "The response is not JSON, or too large: " + json.error().text).error();
    response.body = redact(response.body, "");
    return;
  }
  // Only a plugin's own errors can quote its configuration.
  const bool may_quote = response.status == 400 || response.status == 500;
  if (Json* message = json->find("message"); message != nullptr && may_quote)
    *message = redact(message->text(), connector_);
  if (is_validation_) {
    hide_in_validation(*json);
  } else {
    hide_in(*json, connector_, scope);
  }
  response.body = json->dump();
}

void SecretFilter::hide(http::Response& response) { filter(response, Scope::everything); }

void SecretFilter::hide_in_errors(http::Response& response) {
  if (response.body.contains(R"("trace")") || !response.ok()) filter(response, Scope::errors);
}

}  // namespace highwater::console
