#include "toolkit/formats/acl_names.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <string>

#include "common/protocol/api/acl_names.h"

namespace highwater::tools {
namespace {

using namespace api::acl_names;

std::string upper_case(std::string_view text) { return absl::AsciiStrToUpper({text.data(), text.size()}); }

}  // namespace

std::string_view acl_resource_name(std::int8_t resource) { return name_of(resources, resource); }
std::string_view acl_pattern_name(std::int8_t pattern) { return name_of(patterns, pattern); }
std::string_view acl_operation_name(std::int8_t operation) { return name_of(operations, operation); }
std::string_view acl_permission_name(std::int8_t permission) { return name_of(permissions, permission); }

std::optional<AclPattern> find_acl_pattern(std::string_view name) {
  const auto found = std::ranges::find(patterns, upper_case(name));
  if (found == patterns.begin() || found == patterns.end()) return std::nullopt;
  return static_cast<AclPattern>(found - patterns.begin());
}

AclOperation find_acl_operation(std::string_view name) {
  const std::string wanted = upper_case(name);
  const auto found = std::ranges::find_if(operations, [&wanted](std::string_view each) {
    std::string joined(each);
    std::erase(joined, '_');
    return joined == wanted;
  });
  return found == operations.end() ? AclOperation::unknown : static_cast<AclOperation>(found - operations.begin());
}

}  // namespace highwater::tools
