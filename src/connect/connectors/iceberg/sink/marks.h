// How far the tables had a partition's records. The worker stores that with the group's offsets, outside the catalog,
// so a task can tell that a table has lost commits; see docs/dev/formats/connectors.md.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::connect::iceberg {

struct TableMark {
  std::string uuid;
  std::string property;   // the key of the table's offsets, which names branch and connector
  std::int64_t next = 0;  // the highest offset that the table has had
  // It is from before a PATCH, and the table was not compared with it yet. Records from `next` on come again.
  bool is_former = false;
};

struct Marks {
  std::map<std::string, TableMark> tables;  // by name; at most max_tables, with the highest offsets

  static Result<Marks> parse(std::string_view text);
  std::string text() const;
  // A mark is never lowered: the records may not have been read again yet.
  void raise(const std::string& table, TableMark mark);
};

}  // namespace highwater::connect::iceberg
