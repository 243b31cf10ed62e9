// The server's comparison of identifiers, which ignores case but not accents.
#pragma once

#include <string>
#include <string_view>

namespace highwater::connect::mysql_schema {

std::string lower_case(std::string_view name);
bool same_name(std::string_view left, std::string_view right);

}  // namespace highwater::connect::mysql_schema
