// The settings of librdkafka and the clients that are built on it, in the keys of Kafka's Java client.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"

namespace highwater::client {

// Replaces the keys and values that have an equivalent. If both names are set, Java's counts. Reads the files of
// ssl.key.location and ssl.certificate.location. Call it after references have been resolved.
Result<Properties> with_java_keys(Properties settings);

// For a key that only librdkafka has: a sentence that names what to use. Not for ssl.* and sasl.*.
std::optional<std::string> librdkafka_advice(std::string_view key);

}  // namespace highwater::client
