#include "toolkit/framework/question.h"

#include <unistd.h>

#include <iostream>
#include <string>

#include "common/foundation/base/text.h"
#include "common/foundation/base/utf8.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {

Outcome<void> require_consent(const Arguments& arguments, std::string_view consequence) {
  if (arguments.has("--yes")) return {};
  // A question that goes into a file would look like a hang.
  if (isatty(STDIN_FILENO) != 1 || isatty(STDERR_FILENO) != 1)
    return terse(printable(consequence) + " Nothing was changed. Add --yes to confirm.");
  flush_out();
  complain("{}\nContinue? [y/N] ", printable(consequence));
  std::string answer;
  std::getline(std::cin, answer);
  answer = lower_case(trimmed(answer));
  if (answer == "y" || answer == "yes") return {};
  return terse("Nothing was changed.");
}

}  // namespace highwater::tools
