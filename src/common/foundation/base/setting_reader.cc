#include "common/foundation/base/setting_reader.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/secret_text.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/whole_number.h"

namespace highwater {

std::optional<std::string> SettingReader::untrimmed(std::string_view key) const {
  read_.emplace(key);
  const auto found = settings_.find(key);
  return found == settings_.end() ? std::nullopt : std::optional(found->second);
}

std::optional<std::string> SettingReader::find(std::string_view key) const {
  const auto value = untrimmed(key);
  return value ? std::optional<std::string>(trimmed(*value)) : std::nullopt;
}

std::string SettingReader::text(std::string_view key, std::string_view otherwise) const {
  return find(key).value_or(std::string(otherwise));
}

Properties SettingReader::with_prefix(std::string_view prefix) const {
  Properties selected;
  for (const auto& [key, value] : settings_)
    if (key.starts_with(prefix)) selected.emplace(key.substr(prefix.size()), text(key));
  return selected;
}

std::string SettingReader::word(std::string_view key, std::string_view otherwise) const {
  std::string whole = text(key, otherwise);
  if (quotes_ == Quotes::kept) return whole;
  std::string_view value = whole;
  if (value.ends_with(';')) value = trimmed(value.substr(0, value.size() - 1));
  if (value.size() >= 2 && value.front() == value.back() && (value.front() == '"' || value.front() == '\''))
    value = value.substr(1, value.size() - 2);
  return std::string(value);
}

std::vector<std::string> SettingReader::list(std::string_view key, std::string_view otherwise) const {
  return list_items(word(key, otherwise));
}

std::optional<std::int64_t> SettingReader::number(std::string_view key, WrongSetting::Why none, std::int64_t lowest,
                                                  std::int64_t highest) {
  using Why = WrongSetting::Why;
  const std::string value = word(key, "");
  if (!has(key)) return std::nullopt;
  const bool has_plus = value.starts_with('+') && !value.starts_with("+-");  // as Java takes it
  const auto number = whole_number<std::int64_t>(std::string_view(value).substr(has_plus ? 1 : 0));
  const bool fits = number && (none == Why::no_int64 || (*number >= INT32_MIN && *number <= INT32_MAX));
  if (fits && *number >= lowest && *number <= highest) return number;
  const Why why = !fits ? none : *number < lowest ? Why::too_low : Why::too_high;
  refuse({.key = std::string(key), .value = value, .why = why, .lowest = lowest, .highest = highest});
  return std::nullopt;
}

std::int64_t SettingReader::int64(std::string_view key, std::int64_t otherwise, std::int64_t lowest,
                                  std::int64_t highest) {
  return number(key, WrongSetting::Why::no_int64, lowest, highest).value_or(otherwise);
}

std::int32_t SettingReader::int32(std::string_view key, std::int32_t otherwise, std::int32_t lowest,
                                  std::int32_t highest) {
  return static_cast<std::int32_t>(number(key, WrongSetting::Why::no_int32, lowest, highest).value_or(otherwise));
}

Duration SettingReader::milliseconds(std::string_view key, std::int64_t otherwise) {
  constexpr std::int64_t centuries = std::int64_t{1} << 42;  // nobody waits longer, and nanoseconds fit
  return Duration::from_ms(std::min(int64(key, otherwise), centuries));
}

bool SettingReader::flag(std::string_view key, std::string_view otherwise) {
  const std::string value = lower_case(word(key, otherwise));
  if (value != "true" && value != "false")
    refuse({.key = std::string(key), .value = text(key), .why = WrongSetting::Why::no_flag, .choices = "false, true"});
  return value == "true";
}

std::optional<bool> SettingReader::flag(std::string_view key) {
  return find(key) ? std::optional(flag(key, "")) : std::nullopt;
}

std::string SettingReader::choice(std::string_view key, std::initializer_list<std::string_view> choices) {
  const std::string value = word(key, *choices.begin());
  for (const std::string_view known : choices)
    if (lower_case(known) == lower_case(value)) return std::string(known);
  refuse({.key = std::string(key), .value = value, .choices = fmt::format("{}", fmt::join(choices, ", "))});
  return std::string(*choices.begin());
}

void SettingReader::refuse(WrongSetting wrong) {
  read_.insert(wrong.key);
  wrong.value = hide_secrets(wrong.key, wrong.value);
  wrong_.push_back(std::move(wrong));
}

Properties SettingReader::unread() const {
  Properties rest = settings_;
  for (const std::string& key : read_) rest.erase(key);
  return rest;
}

std::string SettingReader::intended_key(std::string_view unread_key) const {
  NearestWord nearest(unread_key);
  for (const std::string& known : read_)
    if (!has(known)) nearest.offer(known);
  return std::string(nearest.found());
}

}  // namespace highwater
