// Typed values from properties. A getter that finds a wrong value returns the default and records what is wrong as
// data, so that a program reads all settings, asks once and words the errors in its own way. The reader also records
// which keys were asked for, so that no setting is ignored in silence. Not thread-safe. Kafka: AbstractConfig.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/properties.h"
#include "common/foundation/base/time.h"

namespace highwater {

struct WrongSetting {
  enum class Why : std::uint8_t {
    no_int32,
    no_int64,
    too_low,    // below `lowest`
    too_high,   // above `highest`
    no_flag,    // neither true nor false
    no_choice,  // none of `choices`
    invalid,    // see `reason`
    // The rules of Kafka's clients.
    security,        // `reason` names the TLS or SASL setting at fault
    needs_all_acks,  // enable.idempotence
    too_many_in_flight,
    needs_idempotence,  // transactional.id
  };
  std::string key;
  std::string value;  // "[hidden]" if the key names a secret
  Why why = Why::no_choice;
  std::int64_t lowest = INT64_MIN;
  std::int64_t highest = INT64_MAX;
  std::string choices = {};  // "none, gzip, snappy"
  std::string reason = {};
};

class SettingReader {
 public:
  // Whether word() removes enclosing quotes and a final semicolon, which pasted client settings often have.
  enum class Quotes : std::uint8_t { removed, kept };

  explicit SettingReader(Properties settings, Quotes quotes = Quotes::removed)
      : settings_(std::move(settings)), quotes_(quotes) {}

  // These two mark nothing as read.
  const Properties& all() const { return settings_; }
  bool has(std::string_view key) const { return settings_.contains(key); }

  std::optional<std::string> untrimmed(std::string_view key) const;
  std::optional<std::string> find(std::string_view key) const;
  std::string text(std::string_view key, std::string_view otherwise = {}) const;
  // All keys with the prefix, without it.
  Properties with_prefix(std::string_view prefix) const;
  // Numbers, flags, choices and lists are read as words.
  std::string word(std::string_view key, std::string_view otherwise) const;
  // Comma-separated; empty items are dropped.
  std::vector<std::string> list(std::string_view key, std::string_view otherwise = {}) const;
  std::int64_t int64(std::string_view key, std::int64_t otherwise, std::int64_t lowest = 0,
                     std::int64_t highest = INT64_MAX);
  std::int32_t int32(std::string_view key, std::int32_t otherwise, std::int32_t lowest = 0,
                     std::int32_t highest = INT32_MAX);
  Duration milliseconds(std::string_view key, std::int64_t otherwise);
  // In any letter case. A wrong value gives false.
  bool flag(std::string_view key, std::string_view otherwise);
  std::optional<bool> flag(std::string_view key);
  // Takes any letter case and returns that of `choices`. The first is the default.
  std::string choice(std::string_view key, std::initializer_list<std::string_view> choices);
  // Takes only the letter case of `choices`. A wrong value gives the first.
  template <class T, std::size_t n>
  T choice(std::string_view key, const std::array<std::pair<std::string_view, T>, n>& choices,
           std::string_view otherwise) {
    const std::string value = word(key, otherwise);
    std::string names;
    for (const auto& [name, meaning] : choices) {
      if (name == value) return meaning;
      names.append(names.empty() ? "" : ", ").append(name);
    }
    refuse({.key = std::string(key), .value = value, .choices = std::move(names)});
    return choices.front().second;
  }

  // The key then counts as read.
  void refuse(WrongSetting wrong);
  // In the order in which they were found.
  const std::vector<WrongSetting>& all_wrong() const { return wrong_; }
  std::optional<WrongSetting> wrong() const { return wrong_.empty() ? std::nullopt : std::optional(wrong_.front()); }

  // The settings that nobody has asked for.
  Properties unread() const;
  // A key that was asked for, is not set, and is spelled nearly like `unread_key`; or empty.
  std::string intended_key(std::string_view unread_key) const;

 private:
  std::optional<std::int64_t> number(std::string_view key, WrongSetting::Why none, std::int64_t lowest,
                                     std::int64_t highest);

  Properties settings_;
  Quotes quotes_;
  mutable std::set<std::string, std::less<>> read_;
  std::vector<WrongSetting> wrong_;
};

}  // namespace highwater
