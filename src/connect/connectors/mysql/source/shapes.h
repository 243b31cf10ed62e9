// The shapes of the captured tables at the stream's position. The binlog has each change of a table, and the stream
// asks for the rows that it needs at once, so none is ever in doubt.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "connect/api/capture_task.h"
#include "connect/connectors/mysql/source/schemas.h"

namespace highwater::connect::mysql_source {

class Shapes {
 public:
  // Between transactions. It asks the server only about tables that have changed.
  void update(Schemas& schemas, const Position& position);
  // Null before the first update().
  const TableShapes& get() const { return shapes_; }

 private:
  std::string history_head_;
  std::int64_t tables_made_ = 0;
  std::map<std::string, std::shared_ptr<const Table>> tables_;  // that the shapes were made from
  TableShapes shapes_;
};

}  // namespace highwater::connect::mysql_source
