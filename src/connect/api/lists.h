// Conversions of lists and maps: to other lists, to text and to JSON.
#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/properties.h"
#include "common/foundation/json/json.h"

namespace highwater::connect {

auto map_items(const auto& items, auto convert) {
  std::vector<std::remove_cvref_t<decltype(std::invoke(convert, *std::begin(items)))>> converted;
  converted.reserve(std::size(items));
  for (const auto& item : items) converted.push_back(std::invoke(convert, item));
  return converted;
}

// The results of `read(row)` for the rows of a query's result.
template <template <class...> class List = std::vector>
auto map_rows(const auto& rows, auto read) {
  List<decltype(read(0))> items;
  for (int row = 0; row < rows.size(); ++row) items.insert(items.end(), read(row));
  return items;
}

template <class Convert = std::identity>
std::string join_items(const auto& items, std::string_view separator, Convert convert = {}) {
  std::string text;
  for (std::string_view before; const auto& item : items)
    text.append(std::exchange(before, separator)).append(std::invoke(convert, item));
  return text;
}

template <class Convert = std::identity>
Json json_array(const auto& items, Convert convert = {}) {
  Json array = Json::array();
  for (const auto& item : items) array.push(std::invoke(convert, item));
  return array;
}

// Null if the map lacks the key.
auto* find_value(auto& map, const auto& key) {
  const auto found = map.find(key);
  return found == map.end() ? nullptr : &found->second;
}

template <class Map>
Map::mapped_type value_or_default(const Map& map, const auto& key, typename Map::mapped_type fallback = {}) {
  const auto* found = find_value(map, key);
  return found != nullptr ? *found : fallback;
}

inline Json json_object(const Properties& properties) {
  Json object = Json::object();
  for (const auto& [key, value] : properties) object.add(key, value);
  return object;
}

// Without the members that are null.
inline Properties properties_of(const Json& object) {
  Properties properties;
  for (const auto& [key, value] : object.members())
    if (!value.is_null()) properties[key] = value.text();
  return properties;
}

}  // namespace highwater::connect
