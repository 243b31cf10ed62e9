// Notices that the ids of a serial column have begun again, so that new rows would lie below the offset. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "common/foundation/base/result.h"

namespace highwater::connect::jdbc_source {

// PostgreSQL gives a table or sequence a new file when it is created, truncated, restarted or rewritten.
struct IdStorage {
  std::int64_t table_file = 0;     // the lowest of a partitioned table
  std::int64_t sequence_file = 0;  // 0 if the column owns no sequence
  std::string type;

  // Empty for any text that to_text() does not give.
  static IdStorage from_text(const std::string& text);
  std::string to_text() const;

  bool operator==(const IdStorage&) const = default;
};

struct IdRange {
  std::int64_t lowest = 0;
  std::int64_t highest = 0;
  std::optional<std::int64_t> issued;  // the sequence's last number, if the user may read it
  IdStorage storage;
};

class Numbering {
 public:
  explicit Numbering(IdStorage stored = {}) : storage_(std::move(stored)) {}

  const IdStorage& storage() const { return storage_; }
  // The error says why `ids` do not continue those up to `offset`.
  Result<void> follow(const IdRange& ids, std::optional<std::int64_t> offset);

 private:
  IdStorage storage_;                   // in which the offset is valid
  std::optional<std::int64_t> issued_;  // at the last call
};

}  // namespace highwater::connect::jdbc_source
