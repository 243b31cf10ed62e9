#include "broker/machines/group/topic_hashes.h"

#include <xxhash.h>

#include <algorithm>
#include <bit>
#include <string_view>
#include <vector>

#include "common/foundation/base/unicode.h"

namespace highwater::group {

namespace {

static_assert(std::endian::native == std::endian::little);

// The bytes that Kafka's hash library (hash4j) makes of values: numbers from their low byte on, a text as its UTF-16
// units and their number.
template <class Number>
void put(std::string& bytes, Number number) {
  bytes.append(reinterpret_cast<const char*>(&number), sizeof number);
}

std::int32_t put_units(std::string& bytes, std::string_view text) {
  const std::u16string units = unicode::to_utf16(text);
  for (const char16_t unit : units) put(bytes, unit);
  return static_cast<std::int32_t>(units.size());
}

void put_text(std::string& bytes, std::string_view text) { put(bytes, put_units(bytes, text)); }

std::uint64_t half(const Uuid& id, std::size_t from) {
  std::uint64_t value = 0;
  for (std::size_t i = from; i < from + 8; ++i) value = value << 8 | id.bytes[i];
  return value;
}

std::vector<std::string_view> racks_of(const metadata::PartitionImage& partition,
                                       const metadata::MetadataImage& image) {
  std::vector<std::string_view> racks;
  for (const NodeId replica : partition.replicas) {
    const metadata::BrokerImage* broker = image.find_broker(replica);
    if (broker != nullptr && broker->rack) racks.emplace_back(*broker->rack);
  }
  std::ranges::sort(racks);
  return racks;
}

std::int64_t hash_of(std::string_view bytes) {
  return static_cast<std::int64_t>(XXH3_64bits(bytes.data(), bytes.size()));
}

}  // namespace

std::int64_t topic_hash(const metadata::TopicImage& topic, const metadata::MetadataImage& image) {
  std::string bytes;
  put(bytes, std::uint8_t{0});  // which way of hashing
  put(bytes, half(topic.id, 0));
  put(bytes, half(topic.id, 8));
  put_text(bytes, topic.name);
  put(bytes, static_cast<std::int32_t>(topic.partitions.size()));
  for (const auto& [index, partition] : topic.partitions) {
    put(bytes, index);
    for (const std::string_view rack : racks_of(partition, image)) {
      std::string units;
      put(bytes, put_units(units, rack));
      put_text(bytes, rack);
    }
  }
  return hash_of(bytes);
}

void TopicHashes::Sum::add(const Known* topic) {
  if (topic != nullptr) put(bytes_, topic->hash);
}

std::int64_t TopicHashes::Sum::result() const { return bytes_.empty() ? 0 : hash_of(bytes_); }

const TopicHashes::Known* TopicHashes::find(const std::string& name, const metadata::ImageHandle& image) {
  const metadata::TopicImage* topic = image->find_topic(name);
  if (topic == nullptr) {
    known_.erase(name);
    return nullptr;
  }
  if (known_.size() >= topics_known_max) known_.clear();  // those that nobody asks for any more go, too
  Known& known = known_[name];
  if (known.topic != topic) known = {image, topic, topic_hash(*topic, *image)};
  return &known;
}

}  // namespace highwater::group
