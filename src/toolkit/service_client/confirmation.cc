#include "toolkit/service_client/confirmation.h"

#include <fmt/core.h>
#include <unistd.h>

#include "toolkit/framework/question.h"

namespace highwater::services {

Result<void> confirm(const tools::Arguments& arguments, std::string_view consequence) {
  if (arguments.has("--yes")) return {};
  if (isatty(STDIN_FILENO) != 1) return failure(fmt::format("{} Add --yes to confirm.", consequence));
  if (const auto agreed = tools::ask_to_go_ahead(consequence); !agreed) return failure(agreed.error().text);
  return {};
}

}  // namespace highwater::services
