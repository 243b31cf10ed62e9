#include "broker/machines/group/id_list.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>

namespace highwater::group {
namespace {

constexpr std::size_t listed_max = 20;

}  // namespace

std::string id_list(std::span<const std::string> ids) {
  const std::size_t listed = std::min(ids.size(), listed_max);
  std::string text = fmt::format("{}", fmt::join(ids.first(listed), ", "));
  if (listed < ids.size()) text += fmt::format(" and {} more", ids.size() - listed);
  return text;
}

}  // namespace highwater::group
