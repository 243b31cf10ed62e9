// The verbs of `highwater` that run in the program highwater-services, which is installed beside it.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace highwater::program {

struct ServiceVerb {
  std::string_view name;
  std::string_view summary;
};

std::span<const ServiceVerb> service_verbs();
// The verb behind a script name such as connect-standalone; any other word is returned unchanged.
std::string_view resolve_service_alias(std::string_view word);
std::string services_program_path();

// Replaces this process if the program's name or its first argument selects such a verb. Returns the exit status if
// that fails, and nothing for other command lines.
std::optional<int> exec_service_verb(std::string_view program, std::span<const std::string> arguments);
// Replaces this process with `highwater-services VERB ARGUMENTS`. Returns the exit status if that fails.
int exec_services(std::string_view verb, std::span<const std::string> arguments);

}  // namespace highwater::program
