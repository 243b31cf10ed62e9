#include "services/connectors/mysql_source/unlogged_rows.h"

#include <algorithm>
#include <array>
#include <cctype>

namespace highwater::connect::mysql_source {

void warn_of_unlogged_rows(std::string ddl, const mysql_schema::Effect& effect, const Options& options,
                           const Logger& log) {
  for (const TableId& id : effect.unlogged_rows)
    if (options.captures(id))
      log.warn("{} has changed the rows of {}, and the binlog has no events for that", effect.unlogged_by,
               id.to_string());
  for (char& letter : ddl) letter = static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
  const bool cascades =
      std::ranges::any_of(std::array{"ON DELETE CASCADE", "ON DELETE SET", "ON UPDATE CASCADE", "ON UPDATE SET"},
                          [&](const char* action) { return ddl.contains(action); });
  for (const mysql_schema::TableChange& change : effect.changes) {
    if (!options.captures(change.id)) continue;
    if (cascades)
      log.warn("A foreign key of {} changes its rows, and the server does not write those changes to the binlog",
               change.id.to_string());
    if (change.previous_id && !options.captures(*change.previous_id))
      log.warn("{} became {}. Its existing rows have no events; an incremental snapshot sends them",
               change.previous_id->to_string(), change.id.to_string());
  }
}

}  // namespace highwater::connect::mysql_source
