// Tables as Apache's tools lay them out: a tab behind each column, blanks up to its width. Kafka:
// ToolsUtils.prettyPrintTable.
#pragma once

#include <string>
#include <vector>

namespace highwater::tools {

using TableRow = std::vector<std::string>;

// The first row has the titles; all rows are as long. What a terminal would obey is printed as text.
void print_table(const std::vector<TableRow>& rows);

}  // namespace highwater::tools
