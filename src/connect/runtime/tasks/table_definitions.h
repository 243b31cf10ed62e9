// The definitions of a connector's tables at one point of its events.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

namespace highwater::connect {

struct DefinedTable {
  std::string schema_name, table_name;
  std::string text = {};  // of its cdc::TableDefinition
};

struct TableDefinitions {
  using ByTopic = std::map<std::string, std::shared_ptr<const DefinedTable>>;

  ByTopic tables;
  // The topics of the tables that may have changed. Their last definitions stay, and statements hold them. A final `*`
  // stands for any text.
  std::set<std::string> in_doubt;
};

// Null if they are not known. Another pointer means other definitions.
using SharedDefinitions = std::shared_ptr<const TableDefinitions>;

}  // namespace highwater::connect
