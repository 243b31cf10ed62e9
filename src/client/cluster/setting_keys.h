// The keys of Kafka's producer, consumer and admin client. A key either acts or produces a warning. Keys of another
// kind of client pass without one, so that one file serves all clients.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/properties.h"

namespace highwater::client {

// A sentence, with a suggestion if there is one, when no Kafka client has this key.
std::optional<std::string> unknown_setting(std::string_view key);

// The key that unknown_setting() suggests, or empty.
std::string similar_setting(std::string_view key);

// Why a key that clients know has no effect among these settings. Empty if it acts.
std::string_view why_no_effect(const Properties& settings, std::string_view key);

// One sentence for each setting that is unknown or has no effect. Values may be secret and are never quoted.
std::vector<std::string> setting_warnings(const Properties& settings);

}  // namespace highwater::client
