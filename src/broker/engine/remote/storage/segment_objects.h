// What uploads and reads share: the store, the keys of a segment's objects in it, and the size of a piece.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "broker/engine/remote/storage/key_pairs.h"
#include "broker/engine/remote/storage/object_keys.h"
#include "common/io/object_store.h"
#include "common/io/reactor.h"
#include "common/machines/configs/tiering_settings.h"

namespace highwater::engine {

// A piece is what is read, encoded or cached at once. Unless the object is plain, it consists of whole chunks.
inline constexpr std::uint64_t plain_piece_bytes = 1 << 20;
inline std::uint64_t chunks_per_piece(std::uint64_t chunk_bytes) {
  return std::max<std::uint64_t>(1, plain_piece_bytes / chunk_bytes);
}

struct SegmentObjects {
  io::Reactor& reactor;
  std::unique_ptr<io::ObjectStore> store;
  std::shared_ptr<const KeyPairs> key_pairs;  // null without encryption
  configs::ObjectFormatSettings settings;

  // By the configured prefix.
  std::string key(const RemoteSegmentKey& segment, SegmentObject object) const {
    return settings.key_prefix + main_path(segment).append(object_suffix(object));
  }
  // By the segment's custom metadata, as far as it has any that Aiven's plug-in wrote.
  std::string recorded_key(const RemoteSegmentKey& segment, SegmentObject object) const {
    const CustomMetadata fields = decode_custom_metadata(segment.custom_metadata).value_or(CustomMetadata{});
    return fields.object_prefix.value_or(settings.key_prefix) +
           std::string(fields.object_key ? *fields.object_key : main_path(segment)).append(object_suffix(object));
  }
  std::unexpected<io::ObjectError> error(io::ObjectError::Kind kind, std::string_view key,
                                         std::string_view cause) const {
    return std::unexpected(io::ObjectError{kind, store->name_of(key).append(": ").append(cause)});
  }
};

}  // namespace highwater::engine
