#include "broker/node/process/host_facts.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <fstream>
#include <string>

#include "common/io/linux/resource_limits.h"

namespace highwater::node {
namespace {

// The rest of the first line that begins with the prefix; empty if there is none.
std::string line_after(const std::string& path, const std::string& prefix) {
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);)
    if (line.starts_with(prefix)) return line.substr(prefix.size());
  return {};
}

// Empty if unknown. The mount id also finds the file system behind a symbolic link or a bind mount; see proc(5).
std::string file_system_of(const std::string& directory) {
  const int fd = ::open(directory.c_str(), O_PATH | O_CLOEXEC);
  if (fd < 0) return {};
  const std::string id = line_after(fmt::format("/proc/self/fdinfo/{}", fd), "mnt_id:\t");
  ::close(fd);
  const std::string mount = line_after("/proc/self/mountinfo", id + ' ');
  const std::size_t separator = mount.find(" - ");
  if (separator == std::string::npos) return {};
  const std::string rest = mount.substr(separator + 3);
  return rest.substr(0, rest.find(' '));
}

}  // namespace

server::HostFacts read_host_facts(const configs::BrokerSettings& settings, std::size_t descriptors) {
  server::HostFacts host{.open_files_max = static_cast<std::int64_t>(descriptors),
                         .memory_bytes = static_cast<std::int64_t>(io::usable_memory_bytes())};
  for (const std::string& directory : settings.log_dirs) host.file_systems[directory] = file_system_of(directory);
  return host;
}

}  // namespace highwater::node
