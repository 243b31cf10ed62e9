// What the console hides in a connector's configuration, and how it restores the hidden values of an edited one. Pure.
// A configuration is a JSON object, as in Connect's API.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "common/foundation/json/json.h"
#include "connect/api/secrets.h"

namespace highwater::console {

// What the plugins of one configuration say about their keys.
struct DeclaredSecrets {
  std::set<std::string, std::less<>> keys;  // of the type PASSWORD, with their plugin's prefix
  bool is_incomplete = false;               // a plugin could not be asked, so every value may be a secret
};

// The classes of the connector and of its converters, transforms and predicates, by the prefix of their keys.
std::map<std::string, std::string> plugins_of(const Json& config);

// Judges by the declaration, the key's name and the value's form. A config provider's reference is no secret.
std::string shown_value(std::string_view key, std::string_view value, const DeclaredSecrets& declared);
Json shown_config(Json config, const DeclaredSecrets& declared);
void collect_secrets(const Json& config, const DeclaredSecrets& declared, connect::Secrets& secrets);

// The refusal of a new value that has a hidden part.
std::string whole_value_request(std::string_view key);
bool has_hidden_value(const Json& config);
// Replaces each value of `edited` that is still hidden with the stored one. It removes a value instead if that has no
// stored counterpart, or if the edit could send it to another server. Returns the reason for each removed key.
Properties restore_secrets(Json& edited, const Json& stored);

inline constexpr std::string_view config_topic_refusal =
    "This topic holds the configurations of connectors with their passwords, so the console does not read it.";
// Whether the text has a value of Connect's configuration topic that holds the settings of a connector or task.
bool has_stored_connector_config(std::string_view text);

}  // namespace highwater::console
