// Uses the templates that most units use, so that a precompiled header instantiates them once. Nothing calls these
// functions, so they produce no code.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/result.h"

namespace highwater_precompiled {

template <class T>
void use_value(T& value) {
  T copy = value;
  T moved = std::move(copy);
  value = moved;
  value = std::move(moved);
}

template <class T>
void use_vector(const T& value) {
  std::vector<T> values = {value};
  values.reserve(1);
  values.push_back(value);
  values.push_back(T(value));
  values.insert(values.end(), values.begin(), values.end());
  use_value(values);
}

template <class T>
void use_containers(const T& value) {
  use_vector(value);
  std::optional<T> optional = value;
  optional = T(value);
  use_value(optional);
  highwater::Result<T> result = T(value);
  result = highwater::Result<T>(highwater::failure(""));
}

template <class T>
void use_key(const T& value) {
  use_containers(value);
  std::set<T> keys;
  if (!keys.contains(value)) keys.insert(value);
  keys.erase(value);
  use_value(keys);
  std::vector<T> values(keys.begin(), keys.end());
  if (std::ranges::find(values, value) == values.end()) std::ranges::sort(values);
  (void)fmt::format("{}", value);
}

inline void use_standard(const std::string& text, std::string_view view, std::function<void()> function) {
  use_key(text + "a" + text + std::string(view).substr(1) + 'a' + ("a" + std::to_string(1)));
  use_key(std::int32_t{});
  use_key(std::int64_t{});
  use_containers(view);
  use_containers(std::size_t{});
  use_vector(std::uint8_t{});
  use_vector(std::pair(text, text));
  use_value(function);
  std::map<std::string, std::string> map;
  std::map<std::string, std::string, std::less<>> transparent;
  map[text] = transparent[text];
  use_value(map);
  use_value(transparent);
  highwater::Result<void> result = highwater::failure(fmt::format("{}{}{}{}", view, text.size(), 1.0, text.c_str()));
  use_value(result);
}

}  // namespace highwater_precompiled
