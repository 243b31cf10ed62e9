#include "client/cluster/settings.h"

#include <algorithm>

#include "client/cluster/security_settings.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::client {
namespace {

using Why = WrongSetting::Why;

// Well above what a producer uses, so that its metadata requests still fit on a busy connection.
constexpr std::size_t requests_per_connection_max = 1024;

}  // namespace

std::string lower_case(std::string text) {
  std::ranges::transform(text, text.begin(),
                         [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; });
  return text;
}

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n\f\v";
  const std::size_t begin = text.find_first_not_of(blanks);
  return begin == std::string_view::npos ? "" : text.substr(begin, text.find_last_not_of(blanks) + 1 - begin);
}

std::string SettingReader::text(std::string_view key, std::string_view otherwise) const {
  const auto found = settings_.find(key);
  return std::string(found == settings_.end() ? otherwise : trimmed(found->second));
}

std::string SettingReader::word(std::string_view key, std::string_view otherwise) const {
  const std::string whole = text(key, otherwise);
  std::string_view value = whole;
  if (value.ends_with(';')) value = trimmed(value.substr(0, value.size() - 1));
  if (value.size() >= 2 && value.front() == value.back() && (value.front() == '"' || value.front() == '\''))
    value = value.substr(1, value.size() - 2);
  return std::string(value);
}

std::vector<std::string> SettingReader::list(std::string_view key, std::string_view otherwise) const {
  std::vector<std::string> items;
  const std::string value = word(key, otherwise);
  for (std::string_view rest = value; !rest.empty();) {
    const std::size_t comma = std::min(rest.find(','), rest.size());
    if (const std::string_view item = trimmed(rest.substr(0, comma)); !item.empty()) items.emplace_back(item);
    rest.remove_prefix(std::min(comma + 1, rest.size()));
  }
  return items;
}

std::optional<std::int64_t> SettingReader::number(std::string_view key, Why none, std::int64_t lowest,
                                                  std::int64_t highest) {
  if (!has(key)) return std::nullopt;
  const std::string value = word(key, "");
  const auto number = whole_number<std::int64_t>(value);
  const bool fits = number && (none == Why::no_int64 || (*number >= INT32_MIN && *number <= INT32_MAX));
  if (fits && *number >= lowest && *number <= highest) return number;
  refuse({.key = std::string(key),
          .value = value,
          .why = !fits              ? none
                 : *number < lowest ? Why::too_low
                                    : Why::too_high,
          .lowest = lowest,
          .highest = highest,
          .choices = {}});
  return std::nullopt;
}

std::int64_t SettingReader::int64(std::string_view key, std::int64_t otherwise, std::int64_t lowest,
                                  std::int64_t highest) {
  return number(key, Why::no_int64, lowest, highest).value_or(otherwise);
}

std::int32_t SettingReader::int32(std::string_view key, std::int32_t otherwise, std::int32_t lowest,
                                  std::int32_t highest) {
  return static_cast<std::int32_t>(number(key, Why::no_int32, lowest, highest).value_or(otherwise));
}

Duration SettingReader::milliseconds(std::string_view key, std::int64_t otherwise) {
  constexpr std::int64_t centuries = std::int64_t{1} << 42;  // nobody waits longer, and nanoseconds fit
  return Duration::from_ms(std::min(int64(key, otherwise), centuries));
}

bool SettingReader::flag(std::string_view key, std::string_view otherwise) {
  const std::string value = lower_case(word(key, otherwise));
  if (value != "true" && value != "false")
    refuse({.key = std::string(key), .value = text(key, ""), .why = Why::no_flag, .choices = {}});
  return value == "true";
}

std::optional<io::Address> parse_server(std::string_view text) {
  if (const std::size_t scheme = text.find("://"); scheme != std::string_view::npos) text.remove_prefix(scheme + 3);
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const std::optional<std::uint16_t> port = whole_number<std::uint16_t>(text.substr(colon + 1));
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (!port || host.empty()) return std::nullopt;
  return io::Address{.host = std::string(host), .port = *port};
}

void read_channel(SettingReader& reader, link::ChannelOptions& channel) {
  read_security(reader, channel.security);
  channel.client_id = reader.text("client.id", channel.client_id);
  channel.request_timeout = reader.milliseconds("request.timeout.ms", 30'000);
  channel.connect_timeout = reader.milliseconds("socket.connection.setup.timeout.ms", 10'000);
  channel.in_flight_max = requests_per_connection_max;
  if (reader.int64("connections.max.idle.ms", 0, INT64_MIN) >= 0)
    channel.idle_max = reader.milliseconds("connections.max.idle.ms", 540'000);
}

void read_cluster(SettingReader& reader, ClusterOptions& cluster) {
  read_channel(reader, cluster.channel);
  cluster.metadata_age_max = reader.milliseconds("metadata.max.age.ms", 300'000);
  cluster.reconnect_backoff_min = reader.milliseconds("reconnect.backoff.ms", 50);
  // As in Java, reconnect.backoff.ms alone gives a constant backoff.
  cluster.reconnect_backoff_max = reader.milliseconds(
      "reconnect.backoff.max.ms", reader.has("reconnect.backoff.ms") ? cluster.reconnect_backoff_min.ms() : 1'000);
  cluster.rebootstrap_after = reader.milliseconds("metadata.recovery.rebootstrap.trigger.ms", 300'000);
  const std::string strategy = lower_case(reader.word("metadata.recovery.strategy", "rebootstrap"));
  if (strategy == "none") {
    cluster.rebootstrap_after.reset();
  } else if (strategy != "rebootstrap") {
    reader.refuse({.key = "metadata.recovery.strategy", .value = strategy, .choices = "rebootstrap, none"});
  }
}

}  // namespace highwater::client
