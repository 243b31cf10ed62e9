// Registers the schema of a captured table, which follows the table whether or not the change is backward compatible.
// Every registry over HTTP is also a TableSchemas. Thread-safe; calls block.
#pragma once

#include <highwater/serde/registry.h>

#include <string_view>

namespace highwater::serde {

class TableSchemas {
 public:
  virtual ~TableSchemas() = default;

  // For a schema that Registry::add() has refused, and finds afterwards. Fails unless the subject has the untouched
  // default level, and its latest version has the same format and name: any other level is somebody's decision.
  // It needs the right to change that level. In another product's registry, the subject has NONE for one request.
  virtual Result<void> add_changed_table(std::string_view subject, const SchemaText& schema) = 0;
};

}  // namespace highwater::serde
