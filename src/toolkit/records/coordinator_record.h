// The records of __consumer_offsets, __transaction_state and __share_group_state as JSON, as Kafka's console consumer
// prints them with its formatter classes.
#pragma once

#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::decoding {

// Both require api::is_internal_topic(). The key names the type of the value.
Result<std::string> coordinator_key_json(std::string_view topic, std::string_view key);
Result<std::string> coordinator_value_json(std::string_view topic, std::string_view key, std::string_view value);

}  // namespace highwater::decoding
