// A restored topic has a new id, so a reader that stores ids would take it for a recreated one. Its lineage says which
// topics it continues, and up to which offsets (docs/dev/formats/backup.md#the-lineage-of-a-restored-topic). Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace highwater::api {

inline constexpr std::string_view lineage_key = "highwater.continues";
// Its value until the restore has finished.
inline constexpr std::string_view unfinished_lineage = "(restoring)";

struct Lineage {
  struct Ends {
    std::int64_t restored = 0;  // follows the original's records
    std::int64_t next = 0;      // of the first new one
  };
  struct Original {
    std::string id;
    std::vector<Ends> partitions = {};
  };

  std::vector<Original> originals = {};  // each was restored from the one before it, and the topic from the last
  bool is_unfinished = false;

  // An invalid value has no originals.
  static Lineage parse(std::string_view value);
  // Without the oldest originals if it gets too long for a setting. Nothing if not even the last one fits.
  std::optional<std::string> text() const;
};

struct Continuation {
  std::optional<std::int64_t> offset = {};  // nothing: the reader has read none of the originals
  std::int64_t restored_end = 0;
  std::int64_t shared_end = 0;  // below it, the topic has the records of the one that the reader leaves
  std::string earlier = {};     // the reader stores it with its position, and passes it to the next call
};

// For a reader that meets a partition under another id than `left_id`, which it has read up to `left_offset`. That id
// is empty for its first topic. `earlier` covers the topics before that one: a producer may have created the topic
// again before the restore, or the same original is restored a second time.
Continuation continue_reading(const Lineage& lineage, std::int32_t partition, std::string_view left_id,
                              std::int64_t left_offset, std::string_view earlier);

}  // namespace highwater::api
