// The foreign keys of a statement by which a change of one table changes the rows of another.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/mysql/schema/catalog.h"

namespace highwater::connect::mysql_schema {

struct Cascade {
  enum class Action : std::uint8_t { none, remove, update };

  TableId parent = {};
  std::vector<std::string> columns = {};  // of the parent; empty for its primary key
  Action on_delete = Action::none;
  bool on_update = false;
  std::vector<std::string> own_columns = {};  // empty if the key is a part of a column's definition
  std::string name = {};                      // empty if it is unknown
};

// Of CREATE TABLE or ALTER TABLE. The session's database is that of the table.
std::vector<Cascade> read_cascades(std::string_view statement, const Server& server, const Session& session);

// The keys that the tables have after a sequence of statements. The server may have dropped them since.
class StatedCascades {
 public:
  // `effect` is that of applying the statement to the catalog.
  void follow(std::string_view statement, const Server& server, Session session, const Effect& effect);
  std::span<const Cascade> of(const TableId& table) const;

 private:
  void follow_moves(const std::map<TableId, TableId>& moved);

  std::map<TableId, std::vector<Cascade>> keys_;
};

}  // namespace highwater::connect::mysql_schema
