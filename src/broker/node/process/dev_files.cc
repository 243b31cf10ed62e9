#include "broker/node/process/dev_files.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "common/foundation/base/print.h"
#include "common/foundation/base/properties.h"
#include "common/foundation/base/whole_number.h"
#include "common/io/linux/descriptor.h"
#include "common/program/text_file.h"

namespace highwater::node {
namespace {

std::string cluster_file_path(const std::string& data) { return data + "-cluster.properties"; }

}  // namespace

Result<void> replace_text_file(const std::string& path, const std::string& content) {
  std::string temporary = path + ".tmpXXXXXX";
  const io::Descriptor file(::mkostemp(temporary.data(), O_CLOEXEC));
  if (file.valid() && ::write(file.get(), content.data(), content.size()) == std::ssize(content) &&
      ::fsync(file.get()) == 0 && std::rename(temporary.c_str(), path.c_str()) == 0)
    return {};
  const std::string cause = std::strerror(errno);
  if (file.valid()) ::unlink(temporary.c_str());
  return failure(fmt::format("cannot write {}: {}", path, cause));
}

std::optional<DevClusterFile> DevClusterFile::read(const std::string& data, const std::string& cluster_id) {
  Properties values =
      parse_properties(program::read_text_file(cluster_file_path(data)).value_or("")).value_or(Properties());
  const auto port = whole_number<std::uint16_t>(values["port"]);
  const int nodes = whole_number<std::uint8_t>(values["nodes"]).value_or(0);
  if (!port || nodes < 3 || values["cluster.id"] != cluster_id) return std::nullopt;
  return DevClusterFile{cluster_id, *port, nodes, values["growing"] == "true"};
}

Result<void> DevClusterFile::write(const std::string& data) const {
  const std::filesystem::path path = cluster_file_path(data);
  std::error_code ignored;  // the write reports it
  std::filesystem::create_directories(path.parent_path(), ignored);
  return replace_text_file(
      path, fmt::format("cluster.id={}\nport={}\nnodes={}\ngrowing={}\n", cluster_id, port, nodes, is_growing));
}

AddressFile::AddressFile(const DevOptions& options)
    : path_(options.addresses_file), services_(options.no_services ? Json::object() : Json()) {}

AddressFile::~AddressFile() {
  if (is_written_) ::unlink(path_.c_str());
}

Result<void> AddressFile::prepare() const {
  if (!is_wanted()) return {};
  if (struct stat status{}; ::lstat(path_.c_str(), &status) == 0 && !S_ISREG(status.st_mode))
    return failure(fmt::format("--addresses-file: {} is not a regular file", path_));
  const std::filesystem::path directory = std::filesystem::path(path_).parent_path() / ".";
  if (::access(directory.c_str(), W_OK) != 0 || (::unlink(path_.c_str()) != 0 && errno != ENOENT))
    return failure(fmt::format("--addresses-file: cannot write {}: {}", path_, std::strerror(errno)));
  return {};
}

void AddressFile::set_nodes(std::vector<NodeEntry> nodes) {
  nodes_ = std::move(nodes);
  write_if_complete();
}

void AddressFile::set_services(Json urls) {
  services_ = std::move(urls);
  write_if_complete();
}

void AddressFile::write_if_complete() {
  if (!is_wanted() || nodes_.empty() || services_.is_null()) return;
  std::string servers;
  Json nodes = Json::array();
  for (const NodeEntry& node : nodes_) {
    servers += (servers.empty() ? "" : ",") + node.address;
    nodes.push(Json::object({{"id", node.id},
                             {"pid", node.process},
                             {"address", node.address},
                             {"metrics", node.metrics_url.empty() ? Json() : Json(node.metrics_url + "/metrics")}}));
  }
  Json all = Json::object({{"bootstrap_servers", servers}, {"nodes", nodes}, {"services", services_}});
  // Scripts take each of the services for an HTTP server.
  if (all.find("services")->erase("postgres")) all.add("postgres", services_["postgres"]);
  if (!security_directory_.empty()) all.add("command_config", security_directory_ + "/client.properties");
  const Result<void> written = replace_text_file(path_, all.dump() + "\n");
  if (!written) print_to(stderr, "highwater: {}\n", written.error().text);
  is_written_ = is_written_ || written.has_value();
}

}  // namespace highwater::node
