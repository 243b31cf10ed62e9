// Saved state in a bucket that refuses to replace an object. Beside KEY.json it then has versions, KEY/NUMBER.json,
// and the object with the latest time counts (docs/dev/formats/tiered-recovery.md). Keys have their prefix.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/io/object_store.h"
#include "common/io/task.h"

namespace highwater::engine {

std::string saved_version_key(std::string_view key, std::int64_t saved_ms);
// The key of which `key` is a version; otherwise `key` itself.
std::string without_saved_version(std::string_view key);

struct SavedObject {
  std::string key;
  std::string text;
  std::int64_t saved_ms = 0;  // 0 if the text has none
};
// The object or its version, whichever was saved last. Nothing if neither exists.
io::Task<io::ObjectResult<std::optional<SavedObject>>> read_saved_object(io::ObjectStore& store, std::string key);

// Removes the oldest versions from before `saved_ms`, at most 1,000, until the store refuses one.
io::Task<io::ObjectResult<>> remove_saved_versions(io::ObjectStore& store, std::string key, std::int64_t saved_ms);
// With all versions.
io::Task<io::ObjectResult<>> remove_saved_object(io::ObjectStore& store, std::string key);

}  // namespace highwater::engine
