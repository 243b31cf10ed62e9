#include "toolkit/service_client/table.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/print.h"
#include "common/foundation/base/utf8.h"

namespace highwater::services {

void print_table(const std::vector<Row>& rows) {
  std::vector<std::size_t> widths(rows.front().size());
  for (const Row& row : rows)
    for (std::size_t column = 0; column < row.size(); ++column)
      widths[column] = std::max(widths[column], printable(row[column]).size());
  for (const Row& row : rows) {
    std::string line;
    for (std::size_t column = 0; column < row.size(); ++column)
      line += fmt::format("{:{}}  ", printable(row[column]), widths[column]);
    print_to(stdout, "{}\n", line.substr(0, line.find_last_not_of(' ') + 1));
  }
}

}  // namespace highwater::services
