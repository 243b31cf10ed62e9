// The parts of ConnectorClass::check_server that the sources of change events share. Each names the setting at fault.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "connect/api/config.h"
#include "connect/api/results.h"

namespace highwater::connect::capture {

// Rejects an item of table.include.list that cannot match a full name. `qualifier` is SCHEMA or DATABASE.
void require_qualified_tables(Config& config, std::string_view qualifier);
// `captured` has the full names of the tables that the lists admit. A missing one may still be created.
void warn_of_unmatched_tables(Config& config, std::span<const std::string> captured);
// If the error is that of a failed connection or login, which its SQLSTATE tells.
void warn_of_failed_login(Config& config, const TaskError& error);

}  // namespace highwater::connect::capture
