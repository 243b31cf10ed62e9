// Whether a transform of a connector's configuration seems to send several topics' records to one.
#pragma once

#include <string>
#include <string_view>

#include "connect/api/config.h"

namespace highwater::connect {

// A RegexRouter with a group in its replacement usually only renames topics.
inline bool is_merging_router(const Properties& given, std::string_view alias) {
  const std::string prefix = std::string("transforms.").append(alias);
  const std::string_view type = trimmed_value(given, prefix + ".type");
  return type.ends_with("ByLogicalTableRouter") ||
         (type.ends_with("RegexRouter") && !trimmed_value(given, prefix + ".replacement").contains('$'));
}

}  // namespace highwater::connect
