// Rows that a client inserts or deletes, as records for the source's topic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sql/catalog/catalog.h"
#include "sql/formats/topic_format.h"

namespace highwater::sql {

struct InsertedRecord {
  std::string topic;
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::optional<std::int64_t> timestamp;  // nothing: now
};

// For one thread at a time.
class RowInserter {
 public:
  // Refuses a source that takes no inserts.
  static SqlResult<RowInserter> open(const SourcePtr& target, const RegistryPtr& registry);

  // `row` has a value of the right type, or NULL, for each of Source::columns.
  SqlResult<InsertedRecord> encode(const Row& row);

 private:
  SourcePtr target_;
  std::unique_ptr<streams::Codec> keys_;
  std::unique_ptr<streams::Codec> values_;
};

struct InsertedRow {
  SourcePtr target;
  Row row;
  std::optional<std::int64_t> timestamp;
};

// Evaluates INSERT ... VALUES without the registry, which suffices to validate it.
SqlResult<std::vector<InsertedRow>> evaluate_insert(const Statement& statement, const Catalog& catalog);
SqlResult<std::vector<InsertedRecord>> encode_insert(const Statement& statement, const Catalog& catalog,
                                                     const RegistryPtr& registry);

inline constexpr std::size_t max_deleted_keys = 10'000;

struct DeletedKeys {
  SourcePtr table;
  std::vector<Row> keys;  // distinct, and without NULL
};

// The same for DELETE. The records are tombstones.
SqlResult<DeletedKeys> evaluate_delete(const Statement& statement, const Catalog& catalog);
SqlResult<std::vector<InsertedRecord>> encode_delete(const DeletedKeys& deleted, const RegistryPtr& registry);

}  // namespace highwater::sql
