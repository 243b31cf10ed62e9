// PostgreSQL's run-time parameters, by their names in lower case. A value that the server would not honour is refused.
#pragma once

#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "sql/pgwire/error.h"

namespace highwater::sql::pg {

// All settings of a new session. `database` and `session_authorization` have the names that the client gave.
// Appends to `notices`, if given, a NoticeResponse for one that is not applied.
PgResult<Properties> initial_settings(Properties startup, std::string* notices = nullptr);
// Returns the value as pg_settings has it.
PgResult<std::string> check_setting(std::string_view name, std::string_view value);
// Not for `database`, `session_authorization` and `backend_pid`, which a session keeps with its settings.
bool is_setting(std::string_view name);
bool is_duration_setting(std::string_view name);
// "TimeZone" for "timezone".
std::string_view setting_spelling(std::string_view name);
// A time gets its unit.
std::string shown_setting(std::string_view name, const std::string& value);
// A ParameterStatus for each setting that clients follow, and that differs from `before`.
void append_setting_changes(std::string& out, const Properties& before, const Properties& now);

}  // namespace highwater::sql::pg
