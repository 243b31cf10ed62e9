// What people leave in a .properties file that it takes at its word: quotes around a value, a comment behind it, keys
// in capitals. The one place that says which of them stop a node, and that names the cause.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::node {

// Whether the value can be one of its key, and was meant as it is read. Keys that Kafka does not know pass.
Result<void> check_entry(std::string_view name, std::string_view value);

// A key whose name was nearly that of another, where that one is needed and not there: log.dirs, node.id.
Result<void> check_spelling(const configs::ConfigMap& values);

// Values that may be meant so and probably are not, one sentence each.
std::vector<std::string> doubtful_values(const configs::ConfigMap& values);

}  // namespace highwater::node
