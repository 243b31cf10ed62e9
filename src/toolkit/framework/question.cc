#include "toolkit/framework/question.h"

#include <unistd.h>

#include <iostream>
#include <string>

#include "common/foundation/base/text.h"
#include "common/foundation/base/utf8.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {

Outcome<void> ask_to_go_ahead(std::string_view consequence) {
  flush_out();
  complain("{}\nContinue? [y/N] ", printable(consequence));
  std::string answer;
  std::getline(std::cin, answer);
  answer = lower_case(trimmed(answer));
  if (answer == "y" || answer == "yes") return {};
  return terse("Nothing was changed.");
}

Outcome<void> ask_or_warn(const Arguments& arguments, std::string_view consequence) {
  if (!arguments.has("--yes") && isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1 && isatty(STDERR_FILENO) == 1)
    return ask_to_go_ahead(consequence);
  complain("Warning: {}\n", printable(consequence));
  return {};
}

}  // namespace highwater::tools
