#include "client/share/share_options.h"

#include <algorithm>

#include "common/foundation/base/text.h"

namespace highwater::client {
namespace {

struct RefusedKey {
  std::string_view key;
  std::string_view reason;
};

constexpr std::string_view broker_assigns = "the broker assigns the partitions of a share group";
constexpr std::array refused_keys = {
    RefusedKey{"auto.offset.reset", "set share.auto.offset.reset in the configuration of the share group"},
    RefusedKey{"isolation.level", "set share.isolation.level in the configuration of the share group"},
    RefusedKey{"session.timeout.ms", "set share.session.timeout.ms in the configuration of the share group"},
    RefusedKey{"heartbeat.interval.ms", "set share.heartbeat.interval.ms in the configuration of the share group"},
    RefusedKey{"enable.auto.commit", "a share consumer has share.acknowledgement.mode instead"},
    RefusedKey{"group.instance.id", "a share group has no static members"},
    RefusedKey{"group.protocol", "a share group has only one protocol"},
    RefusedKey{"group.remote.assignor", broker_assigns},
    RefusedKey{"partition.assignment.strategy", broker_assigns},
};

// The first choice is the default. Java reads these two in any case.
template <class T>
T read_mode(SettingReader& reader, const std::string& key, const std::array<std::pair<std::string, T>, 2>& choices) {
  const std::string value = reader.word(key, choices[0].first);
  for (const auto& [name, mode] : choices)
    if (name == lower_case(value)) return mode;
  reader.refuse({.key = key, .value = value, .choices = choices[0].first + ", " + choices[1].first});
  return choices[0].second;
}

}  // namespace

ShareOptions read_share_consumer(SettingReader& reader) {
  const auto refuse = [&reader](std::string_view key, std::string_view reason) {
    reader.refuse({.key = std::string(key),
                   .value = reader.text(key, ""),
                   .why = WrongSetting::Why::invalid,
                   .reason = std::string(reason)});
  };
  for (const auto& [key, reason] : refused_keys)
    if (reader.has(key)) refuse(key, reason);
  ShareOptions options{.group = reader.text("group.id", ""), .rack = reader.text("client.rack", "")};
  if (options.group.empty()) refuse("group.id", "a share consumer needs the name of its group");
  options.acknowledgement = read_mode<AcknowledgementMode>(
      reader, "share.acknowledgement.mode",
      {{{"implicit", AcknowledgementMode::implicit}, {"explicit", AcknowledgementMode::explicit_calls}}});
  options.acquire = read_mode<AcquireMode>(
      reader, "share.acquire.mode",
      {{{"batch_optimized", AcquireMode::batch_optimized}, {"record_limit", AcquireMode::record_limit}}});
  options.poll_records_max = reader.int32("max.poll.records", 500, 1);
  options.min_bytes = reader.int32("fetch.min.bytes", 1);
  options.max_bytes = reader.int32("fetch.max.bytes", 50 << 20);
  options.wait_ms_max = reader.int32("fetch.max.wait.ms", 500);
  options.check_crcs = reader.flag("check.crcs", "true");
  options.allow_auto_create = reader.flag("allow.auto.create.topics", "true");
  options.backoff = std::max(reader.milliseconds("retry.backoff.ms", 100), Duration::from_ms(1));
  options.call_timeout = Duration::from_ms(reader.int32("default.api.timeout.ms", 60'000));
  options.poll_interval_max = Duration::from_ms(reader.int32("max.poll.interval.ms", 300'000, 1));
  return options;
}

}  // namespace highwater::client
