// The one parser of client settings, for the library and the tools; each words the errors in its own way. Connection
// and metadata settings are read here, the others in the producer, consumer and admin modules. setting_keys.h lists all
// keys. Kafka: CommonClientConfigs.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/cluster/cluster.h"
#include "common/foundation/base/properties.h"

namespace highwater::client {

struct WrongSetting {
  enum class Why : std::uint8_t {
    no_int32,
    no_int64,
    too_low,         // below `lowest`
    too_high,        // above `highest`
    no_flag,         // neither true nor false
    no_choice,       // none of `choices`
    security,        // `reason` names the TLS or SASL setting at fault
    needs_all_acks,  // enable.idempotence
    too_many_in_flight,
    needs_idempotence,  // transactional.id
    invalid,            // see `reason`
  };
  std::string key;
  std::string value;
  Why why = Why::no_choice;
  std::int64_t lowest = INT64_MIN;
  std::int64_t highest = INT64_MAX;
  std::string choices = {};  // "none, gzip, snappy"
  std::string reason = {};
};

// Takes typed values. The first one that is wrong is kept, so that a caller reads all and asks once.
class SettingReader {
 public:
  explicit SettingReader(Properties settings) : settings_(std::move(settings)) {}

  const Properties& all() const { return settings_; }
  bool has(std::string_view key) const { return settings_.contains(key); }
  // Without blanks around it.
  std::string text(std::string_view key, std::string_view otherwise) const;
  // Also without enclosing quotes and a final semicolon, for values that cannot contain them. Numbers, flags, choices
  // and lists are read this way.
  std::string word(std::string_view key, std::string_view otherwise) const;
  // Comma-separated; empty items are dropped.
  std::vector<std::string> list(std::string_view key, std::string_view otherwise = "") const;
  std::int64_t int64(std::string_view key, std::int64_t otherwise, std::int64_t lowest = 0,
                     std::int64_t highest = INT64_MAX);
  std::int32_t int32(std::string_view key, std::int32_t otherwise, std::int32_t lowest = 0,
                     std::int32_t highest = INT32_MAX);
  Duration milliseconds(std::string_view key, std::int64_t otherwise);
  // In any case, as Kafka takes it.
  bool flag(std::string_view key, std::string_view otherwise);
  template <class T, std::size_t n>
  T choice(std::string_view key, const std::array<std::pair<std::string_view, T>, n>& choices,
           std::string_view otherwise) {
    const std::string value = word(key, otherwise);
    std::string names;
    for (const auto& [name, meaning] : choices) {
      if (name == value) return meaning;
      names += names.empty() ? "" : ", ";
      names += name;
    }
    refuse({.key = std::string(key), .value = value, .why = WrongSetting::Why::no_choice, .choices = std::move(names)});
    return choices.front().second;
  }

  void refuse(WrongSetting wrong) {
    if (!wrong_) wrong_ = std::move(wrong);
  }
  const std::optional<WrongSetting>& wrong() const { return wrong_; }

 private:
  std::optional<std::int64_t> number(std::string_view key, WrongSetting::Why none, std::int64_t lowest,
                                     std::int64_t highest);

  Properties settings_;
  std::optional<WrongSetting> wrong_;
};

std::string lower_case(std::string text);
std::string_view trimmed(std::string_view text);

// `host:port`, also with a listener's name before it, and an IPv6 address in brackets.
std::optional<io::Address> parse_server(std::string_view text);

// security.protocol, client.id and the timeouts of connections and requests.
void read_channel(SettingReader& reader, link::ChannelOptions& channel);
// read_channel(), and the settings about metadata and reconnecting. The bootstrap list is the caller's.
void read_cluster(SettingReader& reader, ClusterOptions& cluster);
}  // namespace highwater::client
