#include "broker/node/process/first_start.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "broker/engine/quorum/metadata_log/format.h"
#include "broker/engine/quorum/metadata_log/meta_properties.h"
#include "broker/node/format/format_verb.h"
#include "common/io/reactor.h"

namespace highwater::node {
namespace {

io::Task<bool> are_all_empty(io::Reactor& reactor, const configs::BrokerSettings& settings) {
  auto directories = co_await engine::read_log_directories(reactor.files(), all_directories(settings));
  co_return std::ranges::all_of(directories, [](const engine::LogDirectory& directory) {
    return directory.state == engine::DirectoryState::empty;
  });
}

// The file has one path per line.
io::Task<Result<std::string>> read_used_directories(io::FileSystem& files, std::string path) {
  constexpr std::size_t bytes_max = std::size_t{1} << 20;
  auto content = co_await files.read_file(path, bytes_max);
  if (content) co_return std::string(as_text(content->view()));
  if (content.error() == io::IoError::not_found) co_return std::string();
  co_return failure(fmt::format("{} cannot be read: {}", path, io::io_error_text(content.error())));
}

}  // namespace

bool is_whole_cluster(const configs::BrokerSettings& settings) {
  if (!settings.is_controller) return false;
  const std::vector<configs::QuorumVoter>& voters = settings.quorum.voters;
  const std::vector<configs::QuorumVoter>& controllers = settings.quorum.bootstrap_servers;
  if (!voters.empty()) return voters.size() == 1 && voters.front().id == settings.node_id;
  if (controllers.size() != 1) return controllers.empty();
  return std::ranges::any_of(settings.advertised_listeners, [&](const configs::Endpoint& endpoint) {
    const bool same_host = endpoint.host == controllers.front().host || controllers.front().host == "localhost";
    return settings.is_controller_listener(endpoint.name) && same_host && endpoint.port == controllers.front().port;
  });
}

io::Task<Result<void>> format_when_empty(io::Reactor& reactor, const configs::BrokerSettings& settings,
                                         FirstStart first, Logger log) {
  const bool all_empty = co_await are_all_empty(reactor, settings);
  if (!all_empty) co_return Result<void>();
  if (first.cluster_id.empty()) first.cluster_id = random_uuid(reactor.random());
  auto options = standalone_format(settings, std::move(first.cluster_id));
  options.dynamic_quorum = settings.quorum.voters.empty();
  options.metadata_directory_id = first.directory_id;
  if (first.voters) {
    options.standalone_voter.reset();
    if (settings.is_controller) options.initial_voters = std::move(*first.voters);
  }
  options.replicates_by_default = true;
  auto lines = co_await engine::format_directories(reactor, std::move(options));
  if (!lines) co_return std::unexpected(lines.error());
  for (const std::string& line : *lines) log.info("{}", line);
  co_return Result<void>();
}

io::Task<Result<void>> format_on_first_start(io::Reactor& reactor, const configs::BrokerSettings& settings,
                                             std::string state_directory, Logger log) {
  const std::string path = state_directory + "/used-log-dirs";
  Result<std::string> used;
  if (!state_directory.empty()) used = co_await read_used_directories(reactor.files(), path);
  if (!used) co_return std::unexpected(used.error());
  const bool all_empty = co_await are_all_empty(reactor, settings);
  const std::vector<std::string> directories = all_directories(settings);
  std::string added;
  for (const std::string& directory : directories) {
    if (directory.starts_with("/tmp/") || directory.starts_with("/var/tmp/"))
      log.warn("The system may delete the temporary directory {} with all records: change log.dirs", directory);
    if (!("\n" + *used).contains("\n" + directory + "\n")) {
      added += directory + "\n";
    } else if (all_empty) {
      co_return failure(
          fmt::format("{} is empty, but this service has stored data there before: mount its disk, or remove {} to "
                      "start a new, empty cluster",
                      directory, path));
    }
  }
  if (all_empty) log.warn("No data in {}: creating a new, empty cluster", fmt::join(directories, ", "));
  auto formatted = co_await format_when_empty(reactor, settings, FirstStart(), log);
  if (!formatted || state_directory.empty() || added.empty()) co_return formatted;
  const std::string text = *used + added;
  auto written = co_await reactor.files().replace_file(path, Slice::copy_of(as_bytes(text)));
  if (!written) log.warn("{} cannot be written: {}", path, io::io_error_text(written.error()));
  co_return formatted;
}

}  // namespace highwater::node
