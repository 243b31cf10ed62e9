#include "toolkit/framework/table.h"

#include <algorithm>

#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"

namespace highwater::tools {

void print_table(const std::vector<TableRow>& rows) {
  std::vector<TableRow> clean = rows;
  std::vector<std::size_t> widths(rows.empty() ? 0 : rows.front().size());
  for (TableRow& row : clean)
    for (std::size_t column = 0; column < row.size(); ++column) {
      row[column] = shown(row[column]);
      widths[column] = std::max(widths[column], row[column].size());
    }
  for (const TableRow& row : clean) {
    for (std::size_t column = 0; column < row.size(); ++column) say("{:<{}}\t", row[column], widths[column]);
    say("\n");
  }
}

}  // namespace highwater::tools
