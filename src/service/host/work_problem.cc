#include "service/host/work_problem.h"

#include <fmt/core.h>

#include "service/host/owner_grants.h"

namespace highwater::services {

Json work_problem(std::string_view kind, std::string_view cause, std::string_view remedy) {
  return Json::object({{"kind", kind}, {"cause", cause.substr(0, cause.find('\n'))}, {"remedy", remedy}});
}

Json held_problem(std::string_view cause, const Json& grants, std::string_view command, std::string_view name) {
  const bool has_left = OwnerGrants::from_json(grants).has_left();
  return work_problem(
      "held", cause,
      fmt::format("{} it over to another owner: highwater {} hand-over {} --to Group:NAME",
                  has_left ? "Hand" : "Restore the owner's permission, or hand", command, name_in_command(name)));
}

std::string name_in_command(std::string_view name) {
  constexpr std::string_view plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  if (name.find_first_not_of(plain) == std::string_view::npos) return std::string(name);
  std::string word = "'";
  for (const char c : name) word += c == '\'' ? R"('\'')" : std::string(1, c);
  return word + "'";
}

}  // namespace highwater::services
