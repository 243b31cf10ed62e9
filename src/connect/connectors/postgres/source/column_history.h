// The ids of the captured tables' columns. A column is known by its number while its table exists, and by its name
// once another table has taken that table's name. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "connect/connectors/postgres/source/catalog.h"
#include "serde/cdc/column_ids.h"

namespace highwater::connect::postgres_source {

class ColumnHistory {
 public:
  // For a table that has this name now.
  cdc::OtherIds follow(const Relation& table, const Attributes& attributes);
  // For a table as the stream describes it. It may have had other columns than `attributes`, and its name may have
  // passed on.
  cdc::OtherIds follow_streamed(const Relation& relation, const Attributes& attributes);
  // Those that follow are of another server.
  void forget_numbers();
  void forget(const std::function<bool(const std::string& table)>& is_unknown);

  void load(const std::string& table, const Json& stored);
  // For a table that the offset lacks.
  void adopt(const std::string& table, const cdc::OtherIds& ids) { entries_[table] = {0, cdc::ColumnIds::with(ids)}; }
  Json to_json(const std::string& table) const;
  // Whether to_json() has changed for a table since the last call.
  bool take_changed() { return std::exchange(has_changed_, false); }

 private:
  struct Entry {
    std::uint32_t table = 0;  // whose numbers the columns have
    cdc::ColumnIds ids;
  };

  std::map<std::string, Entry> entries_;
  bool has_changed_ = false;
};

}  // namespace highwater::connect::postgres_source
