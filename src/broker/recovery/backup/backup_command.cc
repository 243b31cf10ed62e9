// `highwater backup`: checks the node and the target, has NodeBackup copy the files, and writes the manifest last.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/journal/journal_format.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/quorum/metadata_log/meta_properties.h"
#include "broker/recovery/backup/backup_check.h"
#include "broker/recovery/backup/commands.h"
#include "broker/recovery/backup/node_backup.h"
#include "broker/recovery/backup/stored_backup.h"
#include "broker/recovery/offline/stopped_node.h"
#include "common/foundation/base/print.h"
#include "common/foundation/base/try.h"

namespace highwater::node::backup {

namespace {

// The guard and the end files count too: beside them, a missing journal is a loss, which only its replay reports.
Result<bool> has_journal_traces(io::Host& host, const std::string& directory) {
  HW_ASSIGN(const auto entries, host.list(directory));
  bool is_clean = false;
  bool has_end_file = false;
  for (const io::DirectoryEntry& entry : entries.value_or(std::vector<io::DirectoryEntry>{})) {
    if (entry.is_directory &&
        (entry.name == engine::journal_directory_name || entry.name == engine::journal_guard_name))
      return true;
    is_clean = is_clean || entry.name == engine::clean_shutdown_name;
    has_end_file = has_end_file || engine::parse_journal_end_name(entry.name).has_value();
  }
  return has_end_file && !is_clean;
}

// After a power cut, segments are complete only once the journal is replayed.
Result<void> check_replayed(io::Host& host, const std::string& directory, const std::string& config) {
  HW_ASSIGN(const bool has_journal, has_journal_traces(host, directory));
  if (!has_journal) return {};
  const std::string journal = engine::join_path(directory, engine::journal_directory_name);
  HW_ASSIGN(const bool is_running, is_in_use(host, directory));
  if (!is_running)
    return failure(
        fmt::format("The node has crashed, and {} may hold records that its segments lack. Start the node, or run: "
                    "highwater journal replay -c {}",
                    journal, config));
  HW_ASSIGN(const auto entries, host.list(journal));
  if (!entries.has_value() || entries->empty()) return {};
  for (const io::DirectoryEntry& entry : *entries) {
    HW_ASSIGN(const auto facts, host.status(engine::join_path(journal, entry.name)));
    if (!facts.has_value() || Duration{facts->modified_ns}.ms() >= host.boot_time().ms) return {};
  }
  return failure(fmt::format("The node has not replayed {} yet. Wait until it has started", journal));
}

// Returns the owner of the node's files.
Result<std::uint32_t> check_source(io::Host& host, const NodeDirectories& source, NodeId node_id,
                                   const std::string& config) {
  std::uint32_t owner = 0;
  for (const std::string& directory : source.paths) {
    const std::string path = engine::join_path(directory, meta_properties_name);
    const auto text = host.read_file(path);
    if (!text.has_value()) return failure(fmt::format("{}. Run the backup as the node's user", text.error().text));
    if (!text->has_value()) return failure(fmt::format("{} is not a log directory: {} is missing", directory, path));
    const auto properties = engine::parse_meta_properties(**text);
    if (!properties.has_value()) return failure(fmt::format("{}: {}", path, properties.error().text));
    if (properties->node_id.value_or(node_id) != node_id)
      return failure(fmt::format("{} belongs to node {}, but {} has node.id={}", directory, *properties->node_id,
                                 config, node_id));
    HW_TRY(check_replayed(host, directory, config));
    HW_ASSIGN(const auto facts, host.status(path));
    if (facts.has_value()) owner = facts->owner;
  }
  return owner;
}

// Returns whether it exists.
Result<bool> check_backup_target(io::Host& host, const std::string& target, const NodeDirectories& source) {
  for (const std::string& directory : source.paths)
    if (target == directory || target.starts_with(directory + "/"))
      return failure(fmt::format("{} is inside the log directory {}. Choose a path outside it", target, directory));
  HW_ASSIGN(const auto entries, host.list(target));
  if (entries.has_value() && std::ranges::any_of(*entries, is_content, &io::DirectoryEntry::name))
    return failure(fmt::format("{} is not empty. Each backup needs a new or empty directory", target));
  return entries.has_value();
}

Result<void> write_backup(io::Host& host, const NodeDirectories& source, const std::string& target, Copier& copier,
                          Manifest& manifest) {
  HW_ASSIGN(const auto own, host.status(target));
  for (const std::string& directory : source.paths) {
    HW_ASSIGN(const auto facts, host.status(directory));
    if (own.has_value() && facts.has_value() && own->device == facts->device) copier.shared_disk = target;
  }
  HW_ASSIGN(manifest.files, NodeBackup(source, target, copier).run());
  const std::string text = manifest_text(manifest);
  if (!parse_manifest(text).has_value()) return failure("the name of a partition directory contains a line break");
  const std::string path = engine::join_path(target, manifest_name);
  HW_TRY(host.write_file(path + ".tmp", text));
  HW_TRY(host.sync_file_system(target));
  HW_TRY(host.rename(path + ".tmp", path));
  return host.sync_file_system(target);
}

void print_summary(const Manifest& manifest, const std::string& target, std::uint64_t linked) {
  std::uint64_t total = 0;
  for (const StoredFile& file : manifest.files) total += file.size;
  print_to(stdout, "Wrote {} to {}: {} files, {} copied, {} linked\n", describe(manifest), target,
           manifest.files.size(), size_text(total - linked), size_text(linked));
  if (linked > 0)
    print_to(
        stdout,
        "The backup shares files with the node through hard links. To protect it against the loss of this disk, copy "
        "it to another disk.\n");
}

Result<void> take_backup(io::Host& host, const BackupArguments& arguments, const configs::BrokerSettings& settings) {
  const NodeDirectories source = directories_of(host, settings);
  Manifest manifest{.node_id = settings.node_id, .time = host.wall_now(), .layout = source.layout, .files = {}};
  HW_ASSIGN(manifest.owner, check_source(host, source, manifest.node_id, arguments.config));
  const std::string target = host.real_path(arguments.directory);
  HW_ASSIGN(const bool existed, check_backup_target(host, target, source));
  HW_TRY(host.make_directories(target));
  // The metadata log holds credentials. Of two backups to one place, only one creates the first directory.
  for (std::size_t i = 0; i < source.paths.size(); ++i)
    HW_TRY(host.make_private_directory(engine::join_path(target, directory_name(i))));
  Copier copier{.host = host, .may_link = !arguments.copies_all};
  const Result<void> written = write_backup(host, source, target, copier, manifest);
  if (written.has_value()) {
    print_summary(manifest, target, copier.linked_bytes);
    return {};
  }
  for (std::size_t i = 0; i < source.paths.size(); ++i)
    (void)host.remove_tree(engine::join_path(target, directory_name(i)));
  for (const char* ending : {"", ".tmp"}) (void)host.remove_tree(engine::join_path(target, manifest_name) + ending);
  if (!existed) host.remove_if_empty(target);
  return failure(fmt::format("No backup was taken: {}", written.error().text));
}

// A backup with losses stays, because it may have the only copy of the other partitions.
ExitStatus report_check(io::Host& host, const std::string& directory, CheckDepth depth) {
  auto stored = StoredBackup::open(host, directory);
  if (!stored.has_value()) return refuse_with(stored.error().text);
  Progress progress(host, "Checked");
  const auto found = check_backup(*stored, depth, progress);
  if (!found.has_value()) return refuse_with(found.error().text);
  const auto& partitions = found->losses;
  for (const auto& [partition, losses] : partitions)
    for (const std::string& loss : losses) print_to(stdout, "{}: {}\n", partition, loss);
  const Manifest& manifest = stored->manifest();
  if (depth == CheckDepth::content && partitions.empty())
    print_to(stdout, "Verified {}: {} files, {}\n", describe(manifest), manifest.files.size(),
             size_text(progress.bytes()));
  if (depth == CheckDepth::content && found->tiered_partitions > 0)
    print_to(stdout,
             "{} partition(s) have older records only in the remote store. Check those with: highwater tiered verify\n",
             found->tiered_partitions);
  if (partitions.empty()) return ExitStatus::clean;
  (void)std::fflush(stdout);
  refuse_with(fmt::format(
      "{} partition(s) are incomplete in {}, such as {}, because the node had lost or damaged them. Keep the older "
      "backups, and run: highwater status",
      partitions.size(), describe(manifest), partitions.begin()->first));
  return depth == CheckDepth::content ? ExitStatus::error : ExitStatus::incomplete;
}

}  // namespace

ExitStatus back_up(io::Host& host, const BackupArguments& arguments, const configs::BrokerSettings& settings) {
  const Result<void> taken = take_backup(host, arguments, settings);
  return taken ? report_check(host, arguments.directory, CheckDepth::known) : exit_status_of(taken);
}

ExitStatus verify(io::Host& host, const std::string& directory) {
  return report_check(host, directory, CheckDepth::content);
}

}  // namespace highwater::node::backup
