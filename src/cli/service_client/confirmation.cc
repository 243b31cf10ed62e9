#include "services/cli/confirmation.h"

#include <fmt/core.h>
#include <unistd.h>

#include <iostream>
#include <string>

#include "foundation/base/utf8.h"
#include "tools/frame/console.h"
#include "tools/frame/words.h"

namespace highwater::services {

Result<void> confirm(const tools::Arguments& arguments, std::string_view consequence) {
  if (arguments.has("--yes")) return {};
  if (isatty(STDIN_FILENO) != 1) return failure(fmt::format("{} Add --yes to go ahead.", consequence));
  tools::complain("{}\nGo ahead? [y/N] ", printable(consequence));
  std::string answer;
  std::getline(std::cin, answer);
  answer = tools::lower_case(std::string(tools::trimmed(answer)));
  if (answer == "y" || answer == "yes") return {};
  return failure("Nothing was changed.");
}

}  // namespace highwater::services
