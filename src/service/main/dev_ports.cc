#include "service/main/dev_ports.h"

#include <fmt/core.h>

#include <vector>

#include "common/foundation/base/text.h"
#include "common/foundation/base/whole_number.h"
#include "common/io/linux/paths.h"
#include "common/program/text_file.h"

namespace highwater::services {

DevPorts::DevPorts(const std::string& directory) {
  if (directory.empty()) return;
  path_ = directory + "/ports.properties";
  ports_ = saved_ = parse_properties(program::read_text_file(path_).value_or("")).value_or(Properties());
}

DevPort DevPorts::reserve(std::string_view name, std::uint16_t standard) {
  if (path_.empty()) return {program::PortReservation(0), ""};
  std::string& known = ports_[std::string(name)];
  std::vector<std::uint16_t> wanted;
  for (const std::string& item : list_items(known))
    if (const auto port = whole_number<std::uint16_t>(item); port > 0) wanted.push_back(*port);
  wanted.push_back(standard);
  program::PortReservation chosen(wanted[0]);
  std::string note = chosen.note();
  for (std::size_t next = 1; next < wanted.size() && chosen.port() != wanted[next - 1]; ++next)
    chosen = program::PortReservation(wanted[next]);
  if (wanted.size() == 1) {
    known = std::to_string(chosen.port());
  } else if (chosen.port() != wanted[0]) {
    known = fmt::format("{},{}", wanted[0], chosen.port());
  } else if (chosen.port() != standard) {
    note = fmt::format(" (same port as in the previous run; the default is {})", standard);
  }
  return {std::move(chosen), note};
}

Result<void> DevPorts::save() const {
  if (ports_ == saved_) return {};
  std::string text = "# The ports that `highwater dev` tries first. Delete this file to return to the defaults.\n";
  for (const auto& [name, ports] : ports_) text += fmt::format("{}={}\n", name, ports);
  if (io::paths::make_directories(io::paths::parent_of(path_)) &&
      io::paths::replace_file(path_, Slice::copy_of(as_bytes(text))))
    return {};
  return failure(fmt::format("cannot write {}, so a restart may choose other ports", path_));
}

}  // namespace highwater::services
