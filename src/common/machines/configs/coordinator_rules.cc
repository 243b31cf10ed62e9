#include "common/machines/configs/coordinator_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace highwater::configs {
namespace {

enum class Order : std::uint8_t { at_least, at_most, below };

struct Pair {
  std::string_view key;
  Order order;
  std::string_view other;
};

std::string_view words(Order order) {
  switch (order) {
    case Order::at_least:
      return "greater than or equal to";
    case Order::at_most:
      return "less than or equal to";
    case Order::below:
      return "less than";
  }
  return "?";
}

Result<void> check_pair(const ConfigReader& config, const Pair& pair) {
  const std::int64_t value = config.integer(pair.key), other = config.integer(pair.other);
  const bool holds = pair.order == Order::at_least  ? value >= other
                     : pair.order == Order::at_most ? value <= other
                                                    : value < other;
  if (holds) return {};
  return failure(fmt::format("{} must be {} {}", pair.key, words(pair.order), pair.other));
}

// An interval or timeout of one kind of group: between its bounds, which are in order themselves.
Result<void> check_bounded(const ConfigReader& config, std::string_view kind, std::string_view what) {
  const auto name = [&](std::string_view bound) { return fmt::format("group.{}.{}{}", kind, bound, what); };
  const std::string value = name(""), lowest = name("min."), highest = name("max.");
  for (const Pair& pair :
       {Pair{highest, Order::at_least, lowest}, {value, Order::at_least, lowest}, {value, Order::at_most, highest}})
    if (auto checked = check_pair(config, pair); !checked) return checked;
  return {};
}

Result<void> check_kind(const ConfigReader& config, std::string_view kind) {
  for (const std::string_view what : {"heartbeat.interval.ms", "session.timeout.ms", "assignment.interval.ms"})
    if (auto checked = check_bounded(config, kind, what); !checked) return checked;
  return check_pair(config, {fmt::format("group.{}.heartbeat.interval.ms", kind), Order::below,
                             fmt::format("group.{}.session.timeout.ms", kind)});
}

constexpr Pair single_pairs[] = {
    {"group.streams.num.standby.replicas", Order::at_most, "group.streams.max.standby.replicas"},
    {"group.streams.task.offset.interval.ms", Order::at_least, "group.streams.min.task.offset.interval.ms"},
    {"group.streams.num.warmup.replicas", Order::at_most, "group.streams.max.warmup.replicas"},
    {"group.share.max.share.sessions", Order::at_least, "group.share.max.size"},
};

// Each is there by its short name and by that of its class. Others would be classes of Java.
constexpr std::array<std::string_view, 4> consumer_assignors = {
    "uniform", "range", "org.apache.kafka.coordinator.group.assignor.UniformAssignor",
    "org.apache.kafka.coordinator.group.assignor.RangeAssignor"};
constexpr std::array<std::string_view, 2> share_assignors = {
    "simple", "org.apache.kafka.coordinator.group.assignor.SimpleAssignor"};
constexpr std::array<std::string_view, 2> streams_assignors = {
    "sticky", "org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor"};

template <std::size_t count>
Result<void> check_assignors(const ConfigReader& config, std::string_view key,
                             const std::array<std::string_view, count>& known) {
  for (const std::string& name : config.list(key))
    if (std::ranges::find(known, name) == known.end())
      return failure(fmt::format("Invalid value {} for configuration {}: Class {} cannot be found, use {}", name, key,
                                 name, fmt::join(std::span(known).first(count / 2), " or ")));
  return {};
}

template <std::size_t count>
void warn_of_repeats(const ConfigReader& config, std::string_view key, const std::array<std::string_view, count>& known,
                     std::vector<std::string>& warnings) {
  const auto names = config.list(key);
  for (std::size_t i = 0; i < count / 2; ++i) {
    if (std::ranges::count(names, known[i]) == 0 || std::ranges::count(names, known[i + count / 2]) == 0) continue;
    warnings.push_back(fmt::format(
        "Configuration '{}' lists the assignor '{}' by its name and by its class; Apache Kafka 4.4 refuses that.", key,
        known[i]));
  }
}

// CompressionType.forId.
Result<void> check_codec(const ConfigReader& config, std::string_view key) {
  const std::int64_t codec = config.integer(key);
  if (codec >= 0 && codec <= 4) return {};
  return failure(
      fmt::format("Invalid value {} for configuration {}: Unknown compression type id: {}, use 0 (none), 1 (gzip), 2 "
                  "(snappy), 3 (lz4) or 4 (zstd)",
                  codec, key, codec));
}

Result<void> check_protocols(const ConfigReader& config) {
  constexpr std::string_view key = "group.coordinator.rebalance.protocols";
  const auto protocols = config.list(key);
  if (std::ranges::find(protocols, "classic") != protocols.end()) return {};
  return failure(fmt::format("Disabling the 'classic' protocol is not supported: add it to {}", key));
}

}  // namespace

Result<void> check_coordinators(const ConfigReader& config) {
  for (const std::string_view kind : {"consumer", "share", "streams"})
    if (auto checked = check_kind(config, kind); !checked) return checked;
  for (const std::string_view what : {"delivery.count.limit", "partition.max.record.locks", "record.lock.duration.ms"})
    if (auto checked = check_bounded(config, "share", what); !checked) return checked;
  for (const Pair& pair : single_pairs)
    if (auto checked = check_pair(config, pair); !checked) return checked;
  if (auto checked = check_assignors(config, "group.consumer.assignors", consumer_assignors); !checked) return checked;
  if (auto checked = check_assignors(config, "group.share.assignors", share_assignors); !checked) return checked;
  if (auto checked = check_assignors(config, "group.streams.assignors", streams_assignors); !checked) return checked;
  if (auto checked = check_assignment_tags(config, "group.streams.rack.aware.assignment.tags"); !checked)
    return checked;
  for (const std::string_view key :
       {"offsets.topic.compression.codec", "share.coordinator.state.topic.compression.codec"})
    if (auto checked = check_codec(config, key); !checked) return checked;
  return check_protocols(config);
}

Result<void> check_assignment_tags(const ConfigReader& config, std::string_view key) {
  std::vector<std::string> tags = config.list(key);
  std::ranges::sort(tags);
  if (std::ranges::adjacent_find(tags) == tags.end()) return {};
  return failure(fmt::format("{} must not contain duplicate tag keys.", key));
}

std::vector<std::string> repeated_assignor_warnings(const ConfigReader& config) {
  std::vector<std::string> warnings;
  warn_of_repeats(config, "group.consumer.assignors", consumer_assignors, warnings);
  warn_of_repeats(config, "group.streams.assignors", streams_assignors, warnings);
  return warnings;
}

}  // namespace highwater::configs
