#include "broker/machines/controller/topic_names.h"

#include <algorithm>

namespace highwater::controller {

bool has_collision_characters(std::string_view name) { return name.find_first_of("._") != std::string_view::npos; }

std::string collision_key(std::string_view name) {
  std::string key(name);
  std::ranges::replace(key, '.', '_');
  return key;
}

}  // namespace highwater::controller
