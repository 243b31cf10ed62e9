#include "cli/service_client/confirmation.h"

#include <fmt/core.h>
#include <unistd.h>

#include <iostream>
#include <string>

#include "cli/framework/console.h"
#include "cli/framework/words.h"
#include "common/foundation/base/utf8.h"

namespace highwater::services {

Result<void> confirm(const tools::Arguments& arguments, std::string_view consequence) {
  if (arguments.has("--yes")) return {};
  if (isatty(STDIN_FILENO) != 1) return failure(fmt::format("{} Add --yes to go ahead.", consequence));
  tools::complain("{}\nGo ahead? [y/N] ", printable(consequence));
  std::string answer;
  std::getline(std::cin, answer);
  answer = lower_case(std::string(trimmed(answer)));
  if (answer == "y" || answer == "yes") return {};
  return failure("Nothing was changed.");
}

}  // namespace highwater::services
