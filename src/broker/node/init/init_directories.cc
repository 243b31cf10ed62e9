#include "broker/node/init/init_directories.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "broker/engine/log/journal/journal_format.h"

namespace highwater::node {
namespace {

constexpr std::string_view metadata_log = "__cluster_metadata-0";

bool holds(const std::vector<io::DirectoryEntry>& entries, std::string_view name) {
  return std::ranges::find(entries, name, &io::DirectoryEntry::name) != entries.end();
}

std::size_t count_partitions(const std::vector<io::DirectoryEntry>& entries) {
  return static_cast<std::size_t>(std::ranges::count_if(entries, [](const io::DirectoryEntry& entry) {
    return entry.is_directory && entry.name != metadata_log && entry.name != engine::journal_directory_name &&
           entry.name != engine::journal_guard_name;
  }));
}

std::string_view last_stop(const std::vector<io::DirectoryEntry>& entries) {
  const auto guard = std::ranges::find(entries, engine::journal_guard_name, &io::DirectoryEntry::name);
  if (holds(entries, engine::journal_directory_name) || (guard != entries.end() && guard->is_directory))
    return "not stopped cleanly: it has a journal, which Highwater replays at startup; Apache Kafka needs `highwater "
           "journal replay` first";
  return holds(entries, ".kafka_cleanshutdown") ? "stopped cleanly"
                                                : "not stopped cleanly: its logs will be recovered at startup";
}

// Opens what is there already and lets go again at once.
io::Task<bool> is_locked(io::FileSystem& files, std::string directory) {
  auto file = co_await files.open(directory + "/.lock", io::OpenMode::read_write);
  if (!file) co_return false;
  const io::IoStatus locked = (*file)->try_lock();
  co_return !locked && locked.error() == io::IoError::locked;
}

// Formatting may leave the snapshot at offset 0 in the metadata log's folder; a node adds a segment.
io::Task<bool> has_metadata_segment(io::FileSystem& files, std::string directory) {
  auto entries = co_await files.list(fmt::format("{}/{}", directory, metadata_log));
  if (!entries) co_return entries.error() != io::IoError::not_found;
  co_return std::ranges::any_of(*entries, [](const io::DirectoryEntry& entry) { return entry.name.ends_with(".log"); });
}

DirectoryVerdict judge_unformatted(const std::string& path,
                                   const io::IoResult<std::vector<io::DirectoryEntry>>& listed) {
  if (!listed && listed.error() == io::IoError::not_found)
    return {path, DirectoryFate::to_format, "does not exist; formatting creates it"};
  if (!listed) return {path, DirectoryFate::refused, std::string(io::io_error_text(listed.error()))};
  const std::size_t partitions = count_partitions(*listed);
  if (partitions > 0)
    return {path, DirectoryFate::refused,
            fmt::format(
                "has no meta.properties, but {} subdirectories: it is not a Kafka log directory, or has lost that file",
                partitions)};
  return {path, DirectoryFate::to_format, "empty"};
}

DirectoryVerdict judge_formatted(const engine::LogDirectory& directory, const DirectoryQuestion& question,
                                 const std::vector<io::DirectoryEntry>& entries,
                                 const std::vector<engine::LogDirectory>& all, bool has_segment) {
  const engine::MetaProperties& own = directory.properties;
  const bool metadata_here = holds(entries, metadata_log);
  // Kafka's migration leaves version 0 and adds a metadata log.
  if (!own.version_is_current() && std::ranges::none_of(all, &engine::LogDirectory::holds_metadata_log))
    return {directory.path, DirectoryFate::refused,
            "belongs to a broker in ZooKeeper mode (version=0 in meta.properties): migrate the cluster to KRaft with "
            "Apache Kafka 3.9 first"};
  // Formatting may make no metadata log where controller.quorum.voters names the voters: the first start does.
  const std::size_t partitions = count_partitions(entries);
  if (directory.path == question.metadata_directory && !metadata_here && partitions > 0)
    return {directory.path, DirectoryFate::refused,
            fmt::format("has {} partitions and no {}: metadata.log.dir is wrong, or that log is lost", partitions,
                        metadata_log)};
  if (question.node_id != no_node && own.node_id && *own.node_id != question.node_id)
    return {directory.path, DirectoryFate::refused,
            fmt::format("belongs to node {} (meta.properties), but node.id is {}", *own.node_id, question.node_id)};
  return {directory.path, DirectoryFate::taken_over,
          fmt::format("cluster {}, node {}, {} partitions{}, {}", own.cluster_id.value_or("unknown"),
                      own.node_id ? std::to_string(*own.node_id) : "unknown", partitions,
                      metadata_here ? " and the metadata log" : "",
                      partitions == 0 && !has_segment ? "formatted and not started yet" : last_stop(entries))};
}

// One node has one cluster: later directories of another one are refused.
void check_clusters(const std::vector<engine::LogDirectory>& directories, std::vector<DirectoryVerdict>& verdicts) {
  const engine::LogDirectory* first = nullptr;
  for (std::size_t at = 0; at < directories.size(); ++at) {
    const engine::LogDirectory& directory = directories[at];
    if (directory.state != engine::DirectoryState::formatted) continue;
    if (first == nullptr) first = &directory;
    if (directory.properties.cluster_id != first->properties.cluster_id)
      verdicts[at] = {directory.path, DirectoryFate::refused,
                      fmt::format("belongs to cluster {}, but {} belongs to cluster {}",
                                  directory.properties.cluster_id.value_or("unknown"), first->path,
                                  first->properties.cluster_id.value_or("unknown"))};
  }
}

}  // namespace

std::string_view fate_name(DirectoryFate fate) {
  switch (fate) {
    case DirectoryFate::taken_over:
      return "opens";
    case DirectoryFate::to_format:
      return "empty";
    case DirectoryFate::in_use:
      return "in use";
    case DirectoryFate::refused:
      return "refused";
  }
  return "?";
}

io::Task<std::vector<DirectoryVerdict>> judge_directories(io::FileSystem& files, DirectoryQuestion question) {
  auto directories = co_await engine::read_log_directories(files, question.directories);
  std::vector<DirectoryVerdict> verdicts;
  for (const engine::LogDirectory& directory : directories) {
    if (directory.state == engine::DirectoryState::unreadable) {
      verdicts.push_back({directory.path, DirectoryFate::refused, directory.problem});
      continue;
    }
    auto entries = co_await files.list(directory.path);
    const bool formatted = directory.state == engine::DirectoryState::formatted && entries.has_value();
    const bool has_segment = co_await has_metadata_segment(files, directory.path);
    verdicts.push_back(formatted ? judge_formatted(directory, question, *entries, directories, has_segment)
                                 : judge_unformatted(directory.path, entries));
    const bool locked = co_await is_locked(files, directory.path);
    if (!locked || verdicts.back().fate == DirectoryFate::refused) continue;
    verdicts.back().fate = DirectoryFate::in_use;
    verdicts.back().why =
        fmt::format("a process holds {}/.lock: stop it first; {}", directory.path, verdicts.back().why);
  }
  check_clusters(directories, verdicts);
  co_return verdicts;
}

}  // namespace highwater::node
