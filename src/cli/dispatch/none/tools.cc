// tools.h without any tool, for the program that `make run` starts. It does not wait for the tools and the client to
// compile, which is a quarter of the build of `highwater`.
#include "cli/dispatch/tools.h"

namespace highwater::tools {

std::span<const Tool> short_verbs() { return {}; }

std::span<const Tool> kafka_tools() { return {}; }

std::optional<int> run_called(std::string_view, std::span<const std::string>) { return std::nullopt; }

std::optional<int> run_verb(std::string_view, std::span<const std::string>) { return std::nullopt; }

}  // namespace highwater::tools
