#include "mirror/cli/listing.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "toolkit/command/remedy.h"
#include "toolkit/framework/console.h"

namespace highwater::mirror_cli {
namespace {

// The first import of a large registry takes longer.
constexpr Duration listing_time = Duration::from_seconds(20);

}  // namespace

std::vector<std::string> inventory_lines(const Json& report, std::initializer_list<mirroring::ItemState> states,
                                         const mirroring::TopicNames& selection) {
  std::vector<std::string> lines;
  for (mirroring::InventoryLine& line : describe_inventory(inventory_of(report), selection))
    if (std::ranges::count(states, line.state) > 0 &&
        (line.kind != mirroring::ItemKind::topic || line.state == mirroring::ItemState::left_out))
      lines.push_back(std::move(line.text));
  return lines;
}

std::vector<std::string> copy_errors(const Json& report) {
  std::vector<std::string> lines;
  for (const std::string_view kind : {"groups", "connectors", "schemas", "acls", "settings"})
    if (const Json& error = report[kind]["error"]; !error.is_null())
      lines.push_back(fmt::format("{}: {}", kind, error.text()));
  return lines;
}

void tell_left_out(const Mirror& mirror, const tools::Arguments& arguments) {
  const auto view =
      mirror.wait_for(listing_time, [](const Json& report) { return report["listed"].as_bool() != false; });
  std::vector<std::string> lines{fmt::format(
      "The mirror is still reading the source. highwater mirror status {} lists what is not copied.", mirror.name())};
  if (view && *view) {
    lines = inventory_lines((*view)->report, {mirroring::ItemState::left_out, mirroring::ItemState::conflict});
    for (std::string& error : copy_errors((*view)->report)) lines.push_back(std::move(error));
  }
  for (const std::string& line : lines) tools::complain("{}\n", printable(tools::with_cluster_named(line, arguments)));
}

}  // namespace highwater::mirror_cli
