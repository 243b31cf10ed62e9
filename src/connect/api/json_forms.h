// Lists and properties as JSON.
#pragma once

#include "common/foundation/base/properties.h"
#include "common/foundation/json/json.h"

namespace highwater::connect {

Json json_array(const auto& items) {
  Json array = Json::array();
  for (const auto& item : items) array.push(item);
  return array;
}

inline Json json_object(const Properties& properties) {
  Json object = Json::object();
  for (const auto& [key, value] : properties) object.add(key, value);
  return object;
}

}  // namespace highwater::connect
