#include "broker/machines/liveness/report.h"

#include <algorithm>
#include <span>

#include "common/foundation/wire/reader.h"

namespace highwater::liveness {

namespace {

constexpr std::uint32_t silent_brokers_tag = 0x4857;  // "HW"; Kafka numbers its tags from 0
constexpr std::uint32_t full_disks_tag = 0x486C;
constexpr std::uint32_t reach_tag = 0x4890;
constexpr std::size_t broker_bytes = sizeof(std::int32_t) + sizeof(std::int64_t);
constexpr std::size_t unused_bytes = sizeof(std::int64_t) + 2;  // CurrentMetadataOffset, WantFence, WantShutDown

void write_broker(wire::Writer& writer, const BrokerId& broker) {
  writer.i32(broker.node);
  writer.i64(broker.epoch);
}

BrokerId read_broker(wire::Reader& reader) {
  const NodeId node = reader.i32();
  return {node, reader.i64()};
}

void write_reach(wire::Writer& writer, const Reach& reach) {
  writer.uvarint(reach_tag);
  writer.uvarint(static_cast<std::uint32_t>(sizeof(std::int64_t) + reach.except.size() * sizeof(std::int32_t)));
  writer.i64(reach.newest_epoch);
  for (const NodeId node : reach.except) writer.i32(node);
}

std::optional<Reach> read_reach(wire::Reader& field) {
  Reach reach{field.i64(), {}};
  const std::size_t count = field.remaining() / sizeof(std::int32_t);
  if (!field.ok() || field.remaining() % sizeof(std::int32_t) != 0 || count > reported_brokers_max) return std::nullopt;
  for (std::size_t i = 0; i < count; ++i) reach.except.push_back(field.i32());
  if (!std::ranges::is_sorted(reach.except)) return std::nullopt;
  return reach;
}

}  // namespace

bool Reach::includes(const BrokerId& broker) const {
  return broker.epoch <= newest_epoch && !std::ranges::binary_search(except, broker.node);
}

void encode_report(wire::Writer& writer, const Report& report) {
  write_broker(writer, report.sender);
  for (std::size_t i = 0; i < unused_bytes; ++i) writer.u8(0);
  const auto silent = std::span(report.silent).first(std::min(report.silent.size(), reported_brokers_max));
  const bool has_reach = report.reach.has_value() && report.reach->except.size() <= reported_brokers_max;
  writer.uvarint(1U + (report.is_full ? 1U : 0U) + (has_reach ? 1U : 0U));
  writer.uvarint(silent_brokers_tag);
  writer.uvarint(static_cast<std::uint32_t>(silent.size() * broker_bytes));
  for (const BrokerId& broker : silent) write_broker(writer, broker);
  if (report.is_full) {
    writer.uvarint(full_disks_tag);
    writer.uvarint(0);
  }
  if (has_reach) write_reach(writer, *report.reach);
}

std::optional<Report> decode_report(ByteView body) {
  wire::Reader reader(body);
  Report report{read_broker(reader), {}};
  reader.skip(unused_bytes);
  bool has_list = false;
  wire::TagCursor tags(reader);
  while (tags.next()) {
    if (tags.tag() == full_disks_tag) report.is_full = true;
    if (tags.tag() == reach_tag) report.reach = read_reach(tags.field());
    if (tags.tag() != silent_brokers_tag) continue;
    wire::Reader& field = tags.field();
    if (field.remaining() % broker_bytes != 0 || field.remaining() > reported_brokers_max * broker_bytes)
      return std::nullopt;
    while (field.remaining() > 0) report.silent.push_back(read_broker(field));
    has_list = true;
  }
  if (!reader.ok() || !has_list) return std::nullopt;
  return report;
}

}  // namespace highwater::liveness
