// Aligned columns on standard output.
#pragma once

#include <string>
#include <vector>

namespace highwater::services {

using Row = std::vector<std::string>;

// The first row is the heading, and no other is longer.
void print_table(const std::vector<Row>& rows);

}  // namespace highwater::services
