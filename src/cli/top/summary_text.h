// Lays out the document of toolkit/activity/summary.h for a terminal. Pure.
#pragma once

#include <cstddef>
#include <string>

#include "common/foundation/json/json.h"

namespace highwater::tools {

struct ScreenSize {
  std::size_t rows = 0;
  std::size_t columns = 0;
};

// Neither result has a control character other than line ends.
std::string summary_text(const highwater::Json& summary, std::size_t clients_max);
// Wraps sentences, cuts tables, and lists only as many clients as fit.
std::string summary_screen(const highwater::Json& summary, std::size_t clients_max, ScreenSize size);

}  // namespace highwater::tools
