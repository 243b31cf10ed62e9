#include "broker/machines/liveness/lease_request.h"

#include <algorithm>

#include "common/foundation/wire/reader.h"

namespace highwater::liveness {

namespace {

constexpr std::uint32_t lease_tag = 0x4858;
constexpr std::size_t fixed_field_bytes = sizeof(std::int64_t) + sizeof(std::int32_t);
constexpr std::size_t topic_id_bytes = 16;
constexpr std::size_t heartbeat_flag_bytes = 2;  // WantFence, WantShutDown

bool read_lease_field(wire::Reader& field, LeaseRequest& request) {
  if (field.remaining() < fixed_field_bytes) return false;
  request.version = field.i64();
  request.valid_for = Duration::from_ms(field.i32());
  if (field.remaining() % topic_id_bytes != 0 || field.remaining() > AcksOneTopics::ids_max * topic_id_bytes)
    return false;
  while (field.remaining() > 0) request.topics.ids.push_back(field.uuid());
  return std::ranges::is_sorted(request.topics.ids);
}

}  // namespace

bool AcksOneTopics::contains(const Uuid& topic) const {
  return std::ranges::binary_search(ids, all) || std::ranges::binary_search(ids, topic);
}

void encode_lease_request(wire::Writer& writer, const LeaseRequest& request) {
  writer.i32(request.sender.node);
  writer.i64(request.sender.epoch);
  writer.i64(request.metadata_offset);
  for (std::size_t i = 0; i < heartbeat_flag_bytes; ++i) writer.u8(0);
  writer.uvarint(1);
  writer.uvarint(lease_tag);
  writer.uvarint(static_cast<std::uint32_t>(fixed_field_bytes + request.topics.ids.size() * topic_id_bytes));
  writer.i64(request.version);
  writer.i32(static_cast<std::int32_t>(std::min<std::int64_t>(request.valid_for.ms(), INT32_MAX)));
  for (const Uuid& topic : request.topics.ids) writer.uuid(topic);
}

std::optional<LeaseRequest> decode_lease_request(ByteView body) {
  wire::Reader reader(body);
  LeaseRequest request;
  request.sender.node = reader.i32();
  request.sender.epoch = reader.i64();
  request.metadata_offset = reader.i64();
  reader.skip(heartbeat_flag_bytes);
  bool has_field = false;
  wire::TagCursor tags(reader);
  while (tags.next()) {
    if (tags.tag() != lease_tag) continue;
    if (!read_lease_field(tags.field(), request)) return std::nullopt;
    has_field = true;
  }
  if (!reader.ok() || !has_field) return std::nullopt;
  return request;
}

}  // namespace highwater::liveness
