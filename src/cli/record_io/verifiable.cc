#include "cli/record_io/verifiable.h"

#include <fmt/format.h>

namespace highwater::tools {

std::unexpected<Misread> misread(std::string text) {
  return std::unexpected(Misread{.text = std::move(text), .usage = {}});
}

std::expected<Properties, Misread> read_command_config(const Arguments& arguments, const std::string& former_name) {
  const bool by_former_name = arguments.has(former_name);
  if (by_former_name && arguments.has("--command-config"))
    return misread(fmt::format("Options {} and --command-config are mutually exclusive.", former_name));
  if (by_former_name)
    say("Option {} has been deprecated and will be removed in a future version. Use --command-config instead.\n",
        former_name);
  Outcome<Properties> properties =
      read_command_config(arguments.text(by_former_name ? former_name : "--command-config"));
  if (!properties) return misread(properties.error().text);
  return std::move(*properties);
}

}  // namespace highwater::tools
