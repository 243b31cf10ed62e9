#include "mirror/cli/reverse_options.h"

#include <algorithm>
#include <array>
#include <string_view>

namespace highwater::mirror_cli {
namespace {

constexpr std::array<std::string_view, 7> control_prefixes{"source.cluster.",    "mirror.state",    "mirror.request",
                                                           "mirror.accept.loss", "mirror.continue", "mirror.restart",
                                                           "mirror.set.aside"};
constexpr std::array<std::string_view, 7> one_sided_prefixes{
    "source.", "target.", "consumer.", "producer.", "admin.", "mirror.start", "replication.factor"};

}  // namespace

ReverseOptions reverse_options(const Properties& forward) {
  constexpr std::string_view source = "source.schema.registry.", target = "target.schema.registry.";
  ReverseOptions reverse;
  for (const auto& [key, value] : forward) {
    const auto begins_key = [&key](std::string_view prefix) { return key.starts_with(prefix); };
    if (key == "name" || std::ranges::any_of(control_prefixes, begins_key)) continue;
    if (key.starts_with(source)) {
      reverse.target_registry[std::string(target) + key.substr(source.size())] = value;
    } else if (key.starts_with(target)) {
      reverse.source_registry[std::string(source) + key.substr(target.size())] = value;
    } else if (key != "admin.timeout.ms" && std::ranges::any_of(one_sided_prefixes, begins_key)) {
      reverse.dropped.push_back(key);
    } else {
      reverse.kept[key] = value;
    }
  }
  return reverse;
}

}  // namespace highwater::mirror_cli
