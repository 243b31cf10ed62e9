// A catalog and the files of its tables, as the sink uses them. Calls block. An outage is a repeatable error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/json/json.h"
#include "connect/api/record.h"

namespace highwater::connect::iceberg {

enum class Snapshots : std::uint8_t { heads, all };

struct CommitOutcome {
  enum class Kind : std::uint8_t {
    committed,
    conflict,  // a requirement failed, or the table is gone
    invalid,   // the catalog calls the request wrong, which a concurrent commit may also cause
  };
  Kind kind = Kind::committed;
  std::string text;
};

// The table with one name, which need not exist.
class CatalogTable {
 public:
  virtual ~CatalogTable() = default;

  // Its metadata, with at least the given snapshots. Nothing if it does not exist.
  virtual TaskResult<std::optional<Json>> load(Snapshots snapshots) = 0;
  // Also creates the namespace. `request` is a CreateTableRequest without the name. Its properties get the
  // catalog's defaults and overrides, and by default format version 2. Succeeds if the table exists.
  virtual TaskResult<> create(Json request) = 0;
  // After an error, the commit may have happened, or may still happen.
  virtual TaskResult<CommitOutcome> commit(Json requirements, Json updates) = 0;

  // These follow a load(), and take full locations such as s3://bucket/key.
  virtual TaskResult<std::string> read_file(const std::string& location) = 0;
  // Shorter at the end of the file. At most 64 MiB.
  virtual TaskResult<std::string> read_range(const std::string& location, std::int64_t offset, std::size_t size) = 0;
  // Durable. It may be repeated with the same content.
  virtual TaskResult<> write_file(const std::string& location, std::string_view content) = 0;
  // A failure only leaves an orphan file.
  virtual void remove_file(const std::string& location) = 0;
};

class Catalog {
 public:
  virtual ~Catalog() = default;
  // `name` is valid by check_table_name(). Sends nothing. The catalog outlives the result.
  virtual std::unique_ptr<CatalogTable> table(const std::string& name) = 0;
  // Keeps the login valid while nothing else is sent. It must be called again within idle_limit().
  virtual void keep_alive() {}
  virtual Milliseconds idle_limit() const { return Milliseconds::max(); }
};

}  // namespace highwater::connect::iceberg
