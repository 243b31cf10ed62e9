#include "broker/machines/group/consumer_protocol.h"

#include <algorithm>

#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"

namespace highwater::group {

namespace {

template <class Message>
std::optional<std::int16_t> version_of(ByteView bytes) {
  wire::Reader reader(bytes);
  const std::int16_t version = reader.i16();
  if (!reader.ok() || version < Message::lowest_version) return {};
  return std::min(version, Message::highest_version);
}

template <class Message>
std::optional<Message> read(ByteView bytes) {
  const auto version = version_of<Message>(bytes);
  if (!version) return {};
  wire::Reader reader(bytes.subspan(2));
  Message message;
  if (!decode(reader, *version, message)) return {};
  return message;
}

}  // namespace

std::optional<messages::ConsumerProtocolSubscription> read_subscription(ByteView bytes) {
  return read<messages::ConsumerProtocolSubscription>(bytes);
}

std::optional<messages::ConsumerProtocolAssignment> read_assignment(ByteView bytes) {
  return read<messages::ConsumerProtocolAssignment>(bytes);
}

std::optional<std::vector<std::uint8_t>> assignment_bytes(const Partitions& partitions, ByteView subscription,
                                                          const metadata::MetadataImage& image) {
  const auto version = version_of<messages::ConsumerProtocolAssignment>(subscription);
  if (!version) return {};
  messages::ConsumerProtocolAssignment assignment;
  for (const auto& [topic_id, indexes] : partitions) {
    const metadata::TopicImage* topic = image.find_topic(topic_id);
    if (topic != nullptr) assignment.assigned_partitions.push_back({wire::Text::borrow(topic->name), indexes});
  }
  wire::Writer writer;
  writer.i16(*version);
  encode(writer, assignment, *version);
  return writer.flatten();
}

}  // namespace highwater::group
