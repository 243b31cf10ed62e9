// The version of Apache Kafka whose tools these are read as: scripts choose their flags by it.
#pragma once

#include <string_view>

namespace highwater::tools {

inline constexpr std::string_view kafka_version = "4.4.0";

}  // namespace highwater::tools
