// The narrowest column type that holds the values of two types which the sink creates. The result is never narrower
// than `stored`, so records of an older schema do not change a column back. Nothing if a type is unknown.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace highwater::connect::jdbc_sink {

std::optional<std::string> common_postgres_type(std::string_view stored, std::string_view wanted);
std::optional<std::string> common_mysql_type(std::string_view stored, std::string_view wanted);

}  // namespace highwater::connect::jdbc_sink
