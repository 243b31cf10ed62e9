// What brokers and clients agree on for mirrors that keep offsets; see docs/dev/formats/wire.md#mirror-appends.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace highwater::api {

// The topic key that makes a topic read-only. Its value names the mirror that may append.
inline constexpr std::string_view mirror_topic_key = "highwater.mirror";
inline constexpr std::size_t mirror_name_bytes_max = 1024;

// `acks` of a Produce request whose batches state their offsets. Apache Kafka answers INVALID_REQUIRED_ACKS.
inline constexpr std::int16_t mirror_acks = -1001;

}  // namespace highwater::api
