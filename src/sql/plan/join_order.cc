#include "sql/plan/join_order.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <set>

namespace highwater::sql {
namespace {

// By the texts of their sides, so that a = b is b = a.
using Equalities = std::map<std::set<std::string>, ExprPtr>;

Equalities required_equalities(const ExprPtr& term) {
  if (term->kind == ExprKind::comparison && term->text == "=")
    return {{std::set{to_sql(*term->args[0]), to_sql(*term->args[1])}, term}};
  if (term->kind != ExprKind::logical_and && term->kind != ExprKind::logical_or) return {};
  Equalities left = required_equalities(term->args[0]);
  Equalities right = required_equalities(term->args[1]);
  if (term->kind == ExprKind::logical_and) {
    left.merge(right);
  } else {
    std::erase_if(left, [&](const auto& entry) { return !right.contains(entry.first); });
  }
  return left;
}

std::set<std::string> aliases_in(const ExprPtr& expr) {
  std::set<std::string> aliases;
  for (const ExprPtr& column : columns_in({expr})) aliases.insert(column->qualifier);
  return aliases;
}

}  // namespace

Exprs equalities_under_or(const Exprs& terms) {
  Exprs found;
  for (const ExprPtr& term : terms) {
    if (term->kind != ExprKind::logical_or) continue;
    for (const auto& [sides, equality] : required_equalities(term))
      if (found.size() < max_key_terms) found.push_back(equality);
  }
  return found;
}

std::vector<std::size_t> join_order(const std::vector<std::string>& aliases, const Exprs& terms) {
  std::map<std::string, std::set<std::set<std::string>>> links;  // an input can follow each of these sets
  for (const ExprPtr& term : terms) {
    for (const auto& [sides, equality] : required_equalities(term)) {
      const std::set<std::string> left = aliases_in(equality->args[0]);
      const std::set<std::string> right = aliases_in(equality->args[1]);
      if (left.size() == 1 && !right.empty()) links[*left.begin()].insert(right);
      if (right.size() == 1 && !left.empty()) links[*right.begin()].insert(left);
    }
  }
  std::vector<std::size_t> order(aliases.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::set<std::string> joined;
  const auto is_linked = [&](std::size_t input) {
    return std::ranges::any_of(links[aliases[input]],
                               [&](const auto& it) { return std::ranges::includes(joined, it); });
  };
  for (auto next = order.begin(); next != order.end(); ++next) {
    if (const auto found = std::find_if(next, order.end(), is_linked); found != order.end())
      std::rotate(next, found, found + 1);
    joined.insert(aliases[*next]);
  }
  return order;
}

}  // namespace highwater::sql
