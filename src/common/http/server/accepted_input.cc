#include "common/http/server/accepted_input.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/check.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/http/server/json_body.h"

namespace highwater::http {
namespace {

constexpr std::string_view any_name = "*";
constexpr std::string_view white_space = " \t\r\n";
constexpr std::size_t quoted_name_bytes = 100;

template <typename Rule>
const Rule* rule_for(const std::vector<Rule>& rules, std::string_view name) {
  auto found = std::ranges::find(rules, name, &Rule::name);
  if (found == rules.end()) found = std::ranges::find(rules, any_name, &Rule::name);
  return found == rules.end() ? nullptr : &*found;
}

template <typename Rule>
std::string unknown_name(std::string_view kind, std::string_view name, std::string_view place,
                         const std::vector<Rule>& rules) {
  std::string accepted;
  for (const Rule& rule : rules) accepted += (accepted.empty() ? "" : ", ") + rule.name;
  return fmt::format("Unknown {} '{}'{}. {}.", kind, printable(name.substr(0, quoted_name_bytes)), place,
                     rules.empty() ? fmt::format("This request takes no {}s", kind)
                                   : fmt::format("The accepted {}s are: {}", kind, accepted));
}

// HTTP libraries send these when a method such as POST is called without a body.
bool is_placeholder(std::string_view body) {
  return body == "null" || body.find_first_not_of(" \t\r\n{}[]\"") == std::string_view::npos;
}

std::string unquoted(std::string_view literal) {
  if (literal.contains('\\'))
    if (const auto decoded = Json::parse(literal)) return decoded->text();
  return std::string(literal.substr(1, literal.size() - 2));
}

bool starts_with_colon(std::string_view text) {
  const std::size_t first = text.find_first_not_of(white_space);
  return first != std::string_view::npos && text[first] == ':';
}

}  // namespace

ParameterRules::ParameterRules(std::string_view declaration) {
  for (const std::string_view entry : split_list(declaration, ' ')) {
    const std::string_view name = entry.substr(0, entry.find(':')), type = entry.substr(name.size());
    HW_CHECK(type.empty() || type == ":list" || type == ":bool");
    Kind kind = type == ":bool" ? Kind::boolean : Kind::single;
    if (type == ":list" || name == any_name) kind = Kind::list;
    rules_.push_back({std::string(name), kind});
  }
}

Result<void> ParameterRules::check(const std::vector<Field>& query) const {
  for (const Field& field : query) {
    const Rule* rule = rule_for(rules_, field.name);
    if (rule == nullptr) return failure(unknown_name("parameter", field.name, "", rules_));
    if (rule->kind == Kind::list) continue;
    if (std::ranges::find(query, field.name, &Field::name)->value != field.value)
      return failure(fmt::format("The parameter '{}' takes only one value.", rule->name));
    if (rule->kind == Kind::boolean && !equals_ignoring_case(field.value, "true") &&
        !equals_ignoring_case(field.value, "false"))
      return failure(fmt::format("The parameter '{}' must be true or false.", rule->name));
  }
  return {};
}

MemberRules::MemberRules(std::string_view declaration) {
  HW_CHECK(std::ranges::count(declaration, '{') == std::ranges::count(declaration, '}'));
  root_.members = parse(declaration);
  HW_CHECK(declaration.empty());
}

// Consumes the declaration up to and including the brace that closes this level.
std::vector<MemberRules::Rule> MemberRules::parse(std::string_view& declaration) {
  std::vector<Rule> rules;
  while (!declaration.empty()) {
    const std::size_t end = std::min(declaration.find_first_of(" {}"), declaration.size());
    if (end > 0) rules.push_back({std::string(declaration.substr(0, end)), {}});
    const std::string_view delimiter = declaration.substr(end, 1);
    declaration.remove_prefix(end + delimiter.size());
    if (delimiter == "}") break;
    if (delimiter != "{") continue;
    HW_CHECK(end > 0);
    rules.back().members = parse(declaration);
  }
  return rules;
}

Result<const MemberRules::Rule*> MemberRules::find(const std::vector<const Rule*>& path, std::string_view name) {
  if (const Rule* rule = rule_for(path.back()->members, name)) return rule;
  std::string place;
  for (std::size_t i = 1; i < path.size(); ++i) place += (i == 1 ? "" : ".") + path[i]->name;
  return failure(unknown_name("member", name, place.empty() ? "" : " in '" + place + "'", path.back()->members));
}

Result<void> MemberRules::check(std::string_view body) const {
  const std::vector<Rule>& top = root_.members;
  if (top.size() == 1 && top[0].name == any_name && top[0].members.empty()) return {};
  std::vector<const Rule*> path;    // the open objects that are checked, so no deeper than the declaration
  std::size_t unchecked_depth = 0;  // the open objects inside them
  const Rule* next = &root_;        // for an object that opens now. Arrays are transparent.
  for (std::size_t at = 0; at < body.size(); ++at) {
    if (body[at] == '"') {
      const std::size_t start = std::exchange(at, json_string_end(body, at));
      if (unchecked_depth > 0 || path.empty() || at == body.size() || !starts_with_colon(body.substr(at + 1))) continue;
      HW_ASSIGN(const Rule* member, find(path, unquoted(body.substr(start, at + 1 - start))));
      next = member->members.empty() ? nullptr : member;
    } else if (body[at] == '{' && next != nullptr) {
      path.push_back(std::exchange(next, nullptr));
    } else if (body[at] == '{') {
      ++unchecked_depth;
    } else if (body[at] == '}' && unchecked_depth > 0) {
      --unchecked_depth;
    } else if (body[at] == '}' && !path.empty()) {
      next = path.back();
      path.pop_back();
    }
  }
  if (top.empty() && !is_placeholder(body)) return failure("This request takes no body.");
  return {};
}

}  // namespace highwater::http
