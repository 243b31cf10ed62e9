// For tests: a command as an earlier release would have stored it.
#pragma once

#include "sql/engine/engine.h"
#include "sql/migration/commands.h"

namespace highwater::sql {

inline Command stored_in_format(const Command& command, int format) {
  Json json = command.to_json();
  json.set("format", format);
  return Command::from_json(migrated_command(json)).value();
}

}  // namespace highwater::sql
