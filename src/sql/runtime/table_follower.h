// Appends the command that gives a captured table the definition which its source has stated, and renews its readers.
// Any server may do so, since the command is prepared from the latest state. For one thread.
#pragma once

#include <map>
#include <string>

#include "sql/runtime/replacements.h"

namespace highwater::sql {

class TableFollower {
 public:
  TableFollower(CommandLog& commands, Replacements& replacements, Logger log)
      : commands_(commands), replacements_(replacements), log_(std::move(log)) {}

  // Blocks. After an error, the table lacks the definition, and must not get the later events.
  SqlResult<void> follow(const std::string& table, const DefinitionPtr& definition);
  // Forgets the tables that were dropped.
  void keep_only(const Catalog& catalog);

 private:
  struct Followed {
    SourcePtr table;  // it needs no command for `definition`
    DefinitionPtr definition;
    std::string failure;  // of the last attempt
  };

  SqlResult<void> submit(const SourcePtr& table, const StatedDefinition& definition);

  CommandLog& commands_;
  Replacements& replacements_;
  Logger log_;
  std::map<std::string, Followed> followed_;  // by name
};

}  // namespace highwater::sql
