#include "client/consumer/consumer_settings.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/foundation/base/iso_duration.h"
#include "common/foundation/base/text.h"

namespace highwater::client {
namespace {

constexpr std::array<std::pair<std::string_view, Isolation>, 2> isolation_levels = {
    {{"read_committed", Isolation::read_committed}, {"read_uncommitted", Isolation::read_uncommitted}}};

// A seek lets a fetch with this wait end by itself, which saves a new connection.
constexpr std::int32_t first_wait_ms = 100;
// Also bounds how long a waiting fetch outlives a revoked permission.
constexpr std::int64_t idle_wait_ms_max = 15'000;

// Zero would make a loop spin, and requests carry timeouts in 32 bits.
Duration read_interval(SettingReader& reader, std::string_view key, std::int64_t otherwise) {
  return std::clamp(reader.milliseconds(key, otherwise), Duration::from_ms(1), Duration::from_ms(INT32_MAX));
}

void read_reset(SettingReader& reader, FetchOptions& fetch) {
  using enum FetchOptions::Reset;
  constexpr std::string_view prefix = "by_duration:";
  const std::string value = reader.word("auto.offset.reset", "latest");
  fetch.reset = value == "earliest" ? earliest : value == "latest" ? latest : value == "none" ? none : by_duration;
  if (fetch.reset != by_duration) return;
  fetch.reset_duration_ms =
      value.starts_with(prefix) ? parse_iso_duration(value.substr(prefix.size())).value_or(-1) : -1;
  if (fetch.reset_duration_ms < 0)
    reader.refuse(
        {.key = "auto.offset.reset", .value = value, .choices = "earliest, latest, none, by_duration:PnDTnHnMn.nS"});
}

Assignors read_assignors(SettingReader& reader, const Assignors& custom, std::vector<std::string>& warnings) {
  Assignors assignors;
  for (const std::string& name : reader.list("partition.assignment.strategy")) {
    const auto own = std::ranges::find(custom, name, &Assignor::name);
    const auto assignor = own != custom.end() ? *own : find_assignor(name);
    if (assignor == nullptr) {
      warnings.push_back(
          fmt::format("The assignor {} in partition.assignment.strategy has no effect: this client has range, "
                      "roundrobin, sticky and cooperative-sticky",
                      name));
    } else if (std::ranges::count(assignors, assignor->name(), &Assignor::name) == 0) {
      assignors.push_back(assignor);
    }
  }
  return assignors.empty() ? custom : assignors;
}

GroupOptions read_group(SettingReader& reader, const Assignors& custom, std::vector<std::string>& warnings) {
  GroupOptions group{.group = reader.text("group.id", "")};
  if (const std::string id = reader.text("group.instance.id", ""); !id.empty()) group.instance_id = id;
  group.session_timeout = read_interval(reader, "session.timeout.ms", 45'000);
  group.heartbeat_interval = read_interval(reader, "heartbeat.interval.ms", 3'000);
  group.rebalance_timeout = read_interval(reader, "max.poll.interval.ms", 300'000);
  group.backoff = read_interval(reader, "retry.backoff.ms", 100);
  group.metadata_age_max = reader.milliseconds("metadata.max.age.ms", 300'000);
  group.rack = reader.text("client.rack", "");
  const std::string protocol = lower_case(reader.word("group.protocol", "classic"));
  const auto warn_if_set = [&](std::string_view key) {
    if (reader.has(key))
      warnings.push_back(fmt::format("The setting {} has no effect with group.protocol={}", key, protocol));
  };
  if (protocol == "consumer") {
    group.protocol = GroupOptions::Protocol::consumer;
    group.remote_assignor = reader.word("group.remote.assignor", "");
    for (const char* key : {"partition.assignment.strategy", "session.timeout.ms", "heartbeat.interval.ms"})
      warn_if_set(key);
    if (!custom.empty())
      reader.refuse({.key = "group.protocol",
                     .value = protocol,
                     .why = WrongSetting::Why::invalid,
                     .reason = "custom assignors need the classic protocol"});
  } else if (protocol == "classic") {
    if (Assignors assignors = read_assignors(reader, custom, warnings); !assignors.empty())
      group.assignors = std::move(assignors);
    warn_if_set("group.remote.assignor");
  } else {
    reader.refuse({.key = "group.protocol", .value = protocol, .choices = "CLASSIC, CONSUMER"});
  }
  return group;
}

}  // namespace

std::vector<std::string> read_consumer(SettingReader& reader, ConsumerOptions& consumer, const Assignors& custom) {
  FetchOptions& fetch = consumer.fetch;
  read_reset(reader, fetch);
  fetch.isolation = reader.choice("isolation.level", isolation_levels, "read_uncommitted");
  fetch.rack = reader.text("client.rack", "");
  fetch.min_bytes = reader.int32("fetch.min.bytes", 1);
  fetch.wait_ms_max = reader.int32("fetch.max.wait.ms", 500);
  if (fetch.min_bytes == 1 && !reader.has("fetch.max.wait.ms")) {
    const std::int64_t request_timeout_ms = reader.milliseconds("request.timeout.ms", 30'000).ms();
    fetch.wait_ms_max = first_wait_ms;
    fetch.idle_wait_ms_max = static_cast<std::int32_t>(std::min(request_timeout_ms / 2, idle_wait_ms_max));
  }
  fetch.max_bytes = reader.int32("fetch.max.bytes", 50 << 20);
  fetch.partition_bytes_max = reader.int32("max.partition.fetch.bytes", 1 << 20);
  fetch.backoff = read_interval(reader, "retry.backoff.ms", 100);
  fetch.check_crcs = reader.flag("check.crcs", "true");
  consumer.auto_commit = reader.flag("enable.auto.commit", "true");
  consumer.auto_commit_interval = read_interval(reader, "auto.commit.interval.ms", 5'000);
  consumer.call_timeout = reader.milliseconds("default.api.timeout.ms", 60'000);
  consumer.poll_records_max = static_cast<std::size_t>(reader.int32("max.poll.records", 500, 1));
  consumer.exclude_internal_topics = reader.flag("exclude.internal.topics", "true");
  consumer.allow_auto_create = reader.flag("allow.auto.create.topics", "true");
  std::vector<std::string> warnings;
  if (!reader.text("group.id", "").empty()) {
    consumer.group = read_group(reader, custom, warnings);
    // Heartbeats are most of an idle consumer's work. The session still outlasts several lost ones.
    const GroupOptions& group = *consumer.group;
    if (group.protocol == GroupOptions::Protocol::classic && !reader.has("heartbeat.interval.ms") &&
        group.session_timeout >= group.heartbeat_interval * 10)
      consumer.idle_heartbeat_delay = group.heartbeat_interval;
  } else if (consumer.auto_commit && reader.has("enable.auto.commit")) {
    warnings.emplace_back("The setting enable.auto.commit has no effect without group.id");
  }
  return warnings;
}

}  // namespace highwater::client
