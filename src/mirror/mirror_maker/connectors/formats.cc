#include "mirror/mirror_maker/connectors/formats.h"

#include <fmt/core.h>

#include <utility>

#include "common/foundation/crypto/crc32c.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"

namespace highwater::connect::mirror_maker {
namespace {

void write_string(wire::Writer& out, std::string_view text) {
  text = text.substr(0, INT16_MAX);
  out.i16(static_cast<std::int16_t>(text.size()));
  out.bytes(as_bytes(text));
}

std::string read_string(wire::Reader& in) { return std::string(as_text(in.bytes(in.u16()))); }

void write_partition(wire::Writer& out, const kafka::Partition& partition) {
  write_string(out, partition.topic);
  out.i32(partition.index);
}

void write_pair(wire::Writer& out, OffsetPair offsets) {
  out.i64(offsets.upstream);
  out.i64(offsets.downstream);
}

bool is_offset(std::int64_t offset) { return offset >= 0 && offset < INT64_MAX; }
bool are_offsets(OffsetPair offsets) { return is_offset(offsets.upstream) && is_offset(offsets.downstream); }

KeyAndValue contents_of(const wire::Writer& key, const wire::Writer& value) {
  return {std::string(as_text(key.flatten())), std::string(as_text(value.flatten()))};
}

}  // namespace

KeyAndValue encode_heartbeat(std::string_view source, std::string_view target, std::int64_t time_ms) {
  wire::Writer key, value;
  write_string(key, source);
  write_string(key, target);
  value.i16(0);
  value.i64(time_ms);
  return contents_of(key, value);
}

KeyAndValue encode_sync(const OffsetSync& sync) {
  wire::Writer key, value;
  write_partition(key, sync.partition);
  write_pair(value, sync.offsets);
  return contents_of(key, value);
}

KeyAndValue encode_checkpoint(const Checkpoint& checkpoint) {
  wire::Writer key, value;
  write_string(key, checkpoint.group);
  write_partition(key, checkpoint.partition);
  value.i16(0);
  write_pair(value, checkpoint.offsets);
  write_string(value, checkpoint.metadata);
  return contents_of(key, value);
}

std::optional<OffsetSync> decode_sync(std::string_view key, std::string_view value) {
  wire::Reader names(as_bytes(key)), numbers(as_bytes(value));
  OffsetSync sync{{read_string(names), names.i32()}, {numbers.i64(), numbers.i64()}};
  if (!names.ok() || !numbers.ok() || !are_offsets(sync.offsets)) return std::nullopt;
  return sync;
}

std::optional<Checkpoint> decode_checkpoint(std::string_view key, std::string_view value) {
  wire::Reader names(as_bytes(key)), numbers(as_bytes(value));
  if (numbers.i16() != 0) return std::nullopt;
  Checkpoint checkpoint{
      read_string(names), {read_string(names), names.i32()}, {numbers.i64(), numbers.i64()}, read_string(numbers)};
  if (!names.ok() || !numbers.ok() || !are_offsets(checkpoint.offsets)) return std::nullopt;
  return checkpoint;
}

Record to_record(std::string topic, const KeyAndValue& bytes, std::int64_t time_ms) {
  const Schema schema(Type::bytes);
  return {std::move(topic), {schema, Value::bytes(bytes.key)}, {schema, Value::bytes(bytes.value)}, 0, time_ms};
}

CopyPosition::LastRecord CopyPosition::LastRecord::of(const kafka::Received& record) {
  std::uint32_t checksum = crypto::crc32c(as_bytes(std::to_string(record.timestamp)));
  for (const auto& part : {record.key, record.value}) checksum = crypto::crc32c(as_bytes(part.value_or("")), checksum);
  return {record.offset, checksum};
}

CopyPosition CopyPosition::from_json(const Json& offset) {
  CopyPosition position{.topic_id = offset["topic_id"].text(), .copy_id = offset["copy_id"].text()};
  if (offset["complete_ms"].as_int() >= 0) position.complete_ms = offset["complete_ms"].as_int();
  position.needs_audit = offset["needs_audit"].as_bool().value_or(false);
  position.audit_from = offset["audit_from"].as_int().value_or(0);
  const std::int64_t last = offset["offset"].as_int().value_or(-2);
  // For Apache, -1 means that nothing is known.
  if (is_offset(last) || (last == -1 && !position.topic_id.empty())) position.next = last + 1;
  // A user who has changed `offset` may have kept this field.
  const Json record = Json::parse(offset["last_record"].text()).value_or(Json());
  const std::int64_t at = record.at(0).as_int().value_or(-1);
  if (position.next && record.at(2).as_int() == last && at >= 0 && at <= last)
    position.last_record = {at, static_cast<std::uint32_t>(record.at(1).as_int().value_or(0))};
  return position;
}

Json CopyPosition::to_json() const {
  const std::int64_t last = next.value_or(0) - 1;
  Json offset = Json::object({{"offset", last}});
  if (next && !topic_id.empty()) offset.add("topic_id", topic_id);
  if (!copy_id.empty()) offset.add("copy_id", copy_id);
  if (complete_ms) offset.add("complete_ms", *complete_ms);
  if (needs_audit) offset.add("needs_audit", true);
  if (audit_from > 0) offset.add("audit_from", audit_from);
  if (last_record)
    offset.add("last_record", fmt::format("[{},{},{}]", last_record->offset, last_record->checksum, last));
  return offset;
}

// Apache's workers compare the bytes of this key, so the order of its members matters.
Json source_partition(std::string_view alias, const kafka::Partition& partition) {
  return Json::object({{"cluster", alias}, {"partition", partition.index}, {"topic", partition.topic}});
}

Result<void> check_source_offset(const SourceOffset& offset) {
  if (offset.offset.is_null()) return {};
  const std::int64_t index = offset.partition["partition"].as_int().value_or(-1);
  if (!offset.partition["cluster"].is_string() || !offset.partition["topic"].is_string() || index < 0 ||
      index > INT32_MAX || offset.partition.size() != 3)
    return failure(R"(A partition has the form {"cluster": ALIAS, "partition": NUMBER, "topic": NAME})");
  const std::int64_t last = offset.offset["offset"].as_int().value_or(-2);
  if (last != -1 && !is_offset(last)) return failure(R"(An offset has the form {"offset": LAST COPIED OFFSET})");
  return {};
}

}  // namespace highwater::connect::mirror_maker
