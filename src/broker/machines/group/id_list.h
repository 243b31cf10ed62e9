// Ids of members in a log line. A group may have more members than a line should: the others are counted.
#pragma once

#include <span>
#include <string>

namespace highwater::group {

std::string id_list(std::span<const std::string> ids);

}  // namespace highwater::group
