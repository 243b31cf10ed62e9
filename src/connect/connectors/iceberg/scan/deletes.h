// The deletes of a snapshot, and the rules for which data files they apply to (table specification, "Scan Planning").
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "connect/connectors/iceberg/scan/projection.h"

namespace highwater::connect::iceberg_scan {

// Position deletes and deletion vectors: a bit for each row of the data files that have any.
class PositionDeletes {
 public:
  static constexpr std::int64_t max_rows = std::int64_t{1} << 32;  // of those data files

  // `contents` outlive the result.
  static Result<PositionDeletes> read(TableFiles& files, std::span<const ContentFile> contents);
  // Empty if it has none.
  const std::vector<bool>& of(const ContentFile& data) const { return files_.at(data.path).deleted; }

 private:
  struct DataFile {
    const ContentFile* file = nullptr;
    bool has_vector = false;
    std::vector<bool> deleted;
  };

  // Null if the deletes do not apply to a file with that path.
  Result<DataFile*> find(std::string_view path, const ContentFile& deletes);
  Result<void> add_vector(TableFiles& files, const ContentFile& deletes);
  Result<void> add_positions(TableFiles& files, const ContentFile& deletes);

  std::unordered_map<std::string_view, DataFile> files_;
  std::int64_t rows_ = 0;
};

// Equality deletes: 24 bytes for each deleted key, which is known by a hash of 128 bits.
class EqualityDeletes {
 public:
  static constexpr std::size_t max_keys = 20'000'000;

  // The delete files with the same columns and partition.
  struct Group {
    std::uint64_t number = 0;
    std::vector<const Column*> columns;  // each has only the structs that lead to one equality column
    std::int64_t last_sequence_number = 0;
  };

  static Result<EqualityDeletes> read(TableFiles& files, std::span<const ContentFile> contents, const Json& metadata,
                                      const NameMapping& names);
  // Those that may delete rows of the file.
  std::vector<const Group*> groups_of(const ContentFile& data) const;
  // `key` has the values of the group's columns.
  bool is_deleted(const Group& group, std::span<const Value> key, const ContentFile& data) const;

 private:
  using Hash = std::array<std::uint64_t, 2>;
  struct Key {
    Hash hash = {};
    std::int64_t sequence_number = 0;
  };

  static Hash hash_of(const Group& group, std::span<const Value> key);
  Result<Group*> group_of(const ContentFile& deletes, const Json& metadata);
  // Sorts the keys, and keeps the last delete of each.
  Result<void> compact();

  std::map<std::int32_t, Column> columns_;
  // By partition, which is nothing for deletes that apply to all, and by column ids.
  std::map<std::optional<std::size_t>, std::map<std::vector<std::int32_t>, Group>> groups_;
  std::uint64_t group_count_ = 0;
  std::vector<Key> keys_;
  std::size_t sorted_ = 0;  // the first keys
};

}  // namespace highwater::connect::iceberg_scan
