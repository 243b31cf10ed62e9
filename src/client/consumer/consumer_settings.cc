#include "client/consumer/consumer_settings.h"

#include <algorithm>

namespace highwater::client {
namespace {

using Why = WrongSetting::Why;

using Reset = ConsumerOptions::Reset;
constexpr std::array<std::pair<std::string_view, Reset>, 3> resets = {
    {{"earliest", Reset::earliest}, {"latest", Reset::latest}, {"none", Reset::none}}};
constexpr std::array<std::pair<std::string_view, Isolation>, 2> levels = {
    {{"read_committed", Isolation::read_committed}, {"read_uncommitted", Isolation::read_uncommitted}}};

GroupOptions::Protocol read_protocol(SettingReader& reader) {
  using Protocol = GroupOptions::Protocol;
  const std::string protocol = lower_case(reader.text("group.protocol", "classic"));
  if (protocol == "consumer") return Protocol::consumer;
  if (protocol != "classic")
    reader.refuse({.key = "group.protocol", .value = protocol, .why = Why::no_choice, .choices = "CLASSIC, CONSUMER"});
  const std::string assignor = reader.text("partition.assignment.strategy", "");
  return assignor.ends_with("CooperativeStickyAssignor") ? Protocol::cooperative : Protocol::range;
}

}  // namespace

void read_consumer(SettingReader& reader, ConsumerOptions& consumer) {
  consumer.reset = reader.choice("auto.offset.reset", resets, "latest");
  consumer.isolation = reader.choice("isolation.level", levels, "read_uncommitted");
  consumer.rack = reader.text("client.rack", "");
  consumer.min_bytes = reader.int32("fetch.min.bytes", 1);
  consumer.wait_ms_max = reader.int32("fetch.max.wait.ms", 500);
  consumer.max_bytes = reader.int32("fetch.max.bytes", 50 << 20);
  consumer.partition_bytes_max = reader.int32("max.partition.fetch.bytes", 1 << 20);
  consumer.backoff = reader.milliseconds("retry.backoff.ms", 100);
}

std::optional<GroupOptions> read_group(SettingReader& reader) {
  const std::string group = reader.text("group.id", "");
  if (group.empty()) return std::nullopt;
  GroupOptions member;
  member.group = group;
  member.protocol = read_protocol(reader);
  member.session_timeout = reader.milliseconds("session.timeout.ms", 45'000);
  member.heartbeat_interval = reader.milliseconds("heartbeat.interval.ms", 3'000);
  member.rebalance_timeout = reader.milliseconds("max.poll.interval.ms", 300'000);
  member.backoff = reader.milliseconds("retry.backoff.ms", 100);
  member.metadata_age_max = reader.milliseconds("metadata.max.age.ms", 300'000);
  if (const std::string id = reader.text("group.instance.id", ""); !id.empty()) member.instance_id = id;
  return member;
}

}  // namespace highwater::client
