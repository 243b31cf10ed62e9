#include "console/connector_secrets.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <vector>

#include "common/foundation/base/secret_text.h"
#include "common/foundation/base/text.h"

namespace highwater::console {
namespace {

constexpr std::string_view connector_class_key = "connector.class";

// Empty for the keys of the connector itself and of its Kafka clients.
std::string plugin_prefix(std::string_view key) {
  for (const std::string_view converter : {"key.converter", "value.converter", "header.converter"})
    if (key.starts_with(converter)) return std::string(converter) + '.';
  if (!key.starts_with("transforms.") && !key.starts_with("predicates.")) return {};
  return std::string(key.substr(0, key.find('.', key.find('.') + 1) + 1));
}

bool names_plugin_class(std::string_view key) {
  const std::string prefix = plugin_prefix(key);
  if (prefix.empty()) return key == connector_class_key;
  return prefix.ends_with(".converter.") ? key.size() + 1 == prefix.size() : key == prefix + "type";
}

// In lower case, split at signs and at the humps of camelCase, with a dot before and after each word.
std::string dotted_words(std::string_view key) {
  std::string words = ".";
  bool follows_lower = false;
  for (const char sign : key) {
    const auto code = static_cast<unsigned char>(sign);
    if (follows_lower && std::isupper(code) != 0) words += '.';
    words += std::isalpha(code) != 0 ? sign : '.';
    follows_lower = std::islower(code) != 0;
  }
  return lower_case(words) + '.';
}

bool has_any_word(std::string_view key, std::initializer_list<std::string_view> wanted) {
  const std::string words = dotted_words(key);
  return std::ranges::any_of(wanted, [&](std::string_view word) { return words.contains(fmt::format(".{}.", word)); });
}

// Plugins do not declare the keys that they pass on to a driver, or those that end with an account's name.
bool resembles_secret(std::string_view key) {
  return names_secret(key) ||
         has_any_word(key, {"certificate.chain", "truststore.certificates", "connection.string", "credentials.json",
                            "license", "pass", "passphrase", "passwd", "password", "pwd", "sas.token", "secret"});
}

bool is_one_reference(std::string_view value) {
  return value.starts_with("${") && value.find('}') + 1 == value.size() && value.contains(':');
}

// Whether the setting may decide which server gets a secret, or who can listen in. Errs towards yes.
bool directs_secrets(std::string_view key, std::string_view before, std::string_view after) {
  if (names_secret(key)) return false;
  return names_plugin_class(key) || before.contains("://") || after.contains("://") ||
         has_any_word(key,
                      {"account", "address",    "addresses", "auth",     "broker",   "brokers",     "connection.string",
                       "contact", "dbname",     "domain",    "driver",   "endpoint", "endpoints",   "factory",
                       "host",    "hostname",   "hostnames", "hosts",    "instance", "mechanism",   "nodes",
                       "options", "port",       "protocol",  "provider", "proxy",    "region",      "sasl",
                       "server",  "servers",    "socket",    "ssl",      "sslmode",  "sslrootcert", "sslfactory",
                       "tls",     "truststore", "uri",       "uris",     "url",      "urls"});
}

// A converter can inherit the login of the connector's Kafka client.
bool can_receive(std::string_view changed_key, std::string_view secret_key) {
  return plugin_prefix(changed_key) == plugin_prefix(secret_key) || secret_key.contains(".override.");
}

Properties values_of(const Json& config) {
  Properties values;
  for (const auto& [key, value] : config.members())
    if (!value.is_null()) values[key] = value.text();
  return values;
}

std::vector<std::string> changed_destinations(const Properties& before, const Properties& after) {
  const auto value_in = [](const Properties& values, const std::string& key) {
    const auto found = values.find(key);
    return found == values.end() ? std::string_view() : std::string_view(found->second);
  };
  std::set<std::string> keys;
  for (const Properties* values : {&before, &after})
    for (const auto& [key, value] : *values)
      if (value_in(before, key) != value_in(after, key) &&
          directs_secrets(key, value_in(before, key), value_in(after, key)))
        keys.insert(key);
  return {keys.begin(), keys.end()};
}

}  // namespace

std::map<std::string, std::string> plugins_of(const Json& config) {
  std::map<std::string, std::string> classes;
  for (const auto& [key, value] : config.members())
    if (const std::string_view name = trimmed(value.text()); names_plugin_class(key) && !name.empty())
      classes[plugin_prefix(key)] = name;
  return classes;
}

std::string shown_value(std::string_view key, std::string_view value, const DeclaredSecrets& declared) {
  if (trimmed(value).empty() || is_one_reference(value) || key == "name" || names_plugin_class(key))
    return std::string(value);
  if (declared.is_incomplete || declared.keys.contains(key) || resembles_secret(key)) return std::string(hidden_text);
  return hide_secrets(key, value);
}

Json shown_config(Json config, const DeclaredSecrets& declared) {
  for (auto& [key, value] : config.members())
    if (!value.is_null()) value = shown_value(key, value.text(), declared);
  return config;
}

void collect_secrets(const Json& config, const DeclaredSecrets& declared, connect::Secrets& secrets) {
  for (const auto& [key, value] : config.members()) {
    if (is_one_reference(value.text())) continue;
    secrets.add_from(key, value.text());
    if (shown_value(key, value.text(), declared) == hidden_text) secrets.add(value.text());
  }
}

std::string whole_value_request(std::string_view key) {
  return fmt::format("Enter the whole value of {}, including what {} stands for.", key, hidden_text);
}

bool has_hidden_value(const Json& config) {
  return std::ranges::any_of(config.members(),
                             [](const Json::Member& member) { return member.value.text().contains(hidden_text); });
}

Properties restore_secrets(Json& edited, const Json& stored) {
  const Properties before = values_of(stored);
  Properties errors;
  std::vector<std::string> kept;
  for (auto& [key, value] : edited.members()) {
    if (!value.text().contains(hidden_text)) continue;
    const auto old = before.find(key);
    if (old != before.end() && (value.text() == hidden_text || value.text() == hide_secrets(key, old->second))) {
      value = old->second;
      kept.push_back(key);
    } else {
      errors[key] = whole_value_request(key);
    }
  }
  const std::vector<std::string> changed = changed_destinations(before, values_of(edited));
  for (const std::string& key : kept) {
    const auto cause = std::ranges::find_if(changed, [&](const std::string& other) { return can_receive(other, key); });
    if (cause != changed.end())
      errors[key] =
          fmt::format("Enter {} again, because the change of {} could send it to another server.", key, *cause);
  }
  for (const auto& [key, reason] : errors) edited.erase(key);
  return errors;
}

bool has_stored_connector_config(std::string_view text) {
  return text.contains(R"("properties":{)") &&
         (text.contains(R"("connector.class":)") || text.contains(R"("task.class":)"));
}

}  // namespace highwater::console
