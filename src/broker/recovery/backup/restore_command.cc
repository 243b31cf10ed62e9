// `highwater restore`: copies a backup into a folder inside each empty directory of the node, and moves the files up
// only when all are checked and synced. meta.properties comes last, so no node starts on a part of a backup.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/recovery/backup/commands.h"
#include "broker/recovery/backup/expired_records.h"
#include "broker/recovery/backup/folder_copy.h"
#include "broker/recovery/backup/node_directories.h"
#include "broker/recovery/backup/partial_transactions.h"
#include "broker/recovery/backup/restored_state.h"
#include "broker/recovery/backup/stored_backup.h"
#include "common/foundation/base/print.h"
#include "common/foundation/base/try.h"
#include "common/machines/configs/values.h"

namespace highwater::node::backup {

namespace {

constexpr std::string_view staging_name = "highwater-restore-unfinished";

std::string layout_text(const Layout& layout) {
  const std::string metadata = layout.metadata_dir == layout.log_dirs
                                   ? "a separate metadata.log.dir"
                                   : fmt::format("the metadata log in entry {}", layout.metadata_dir + 1);
  return fmt::format("{} in log.dirs and {}",
                     layout.log_dirs == 1 ? "1 entry" : fmt::format("{} entries", layout.log_dirs), metadata);
}

Result<void> check_empty(io::Host& host, const std::string& directory) {
  HW_ASSIGN(const auto entries, host.list(directory));
  for (const io::DirectoryEntry& entry : entries.value_or(std::vector<io::DirectoryEntry>{}))
    if (is_content(entry.name) && entry.name != staging_name)
      return failure(
          fmt::format("{} is not empty: it holds {}. A restore overwrites nothing; move the content away first",
                      directory, entry.name));
  return {};
}

std::unexpected<Failure> in_use(const std::string& directory) {
  return failure(fmt::format("{} is in use. Stop the node first", directory));
}

// A dry run takes the same steps without their writes.
class Restore {
 public:
  Restore(StoredBackup& stored, const RestoreArguments& arguments, std::vector<std::string> directories)
      : stored_(stored), arguments_(arguments), directories_(std::move(directories)) {}
  Restore(const Restore&) = delete;
  Restore& operator=(const Restore&) = delete;

  // Leaves the directories as they were, unless commit() has begun.
  ~Restore() {
    if (is_committing_) return;
    for (const std::string& path : staging_) (void)host_.remove_tree(path);
    for (const std::string& path : new_locks_) (void)host_.remove_tree(path);
    for (const std::string& path : new_directories_) host_.remove_if_empty(path);
  }

  // For what the operator does only after a dry run: stop the node, move its data away, confirm.
  Result<void> require(Result<void> condition) const {
    if (condition.has_value() || !arguments_.is_dry_run) return condition;
    print_to(stdout, "Before the restore: {}.\n", condition.error().text);
    return {};
  }

  Result<void> begin(UserCheck check_user) {
    for (const std::string& directory : directories_) {
      HW_TRY(check_user(host_, directory, stored_.manifest().owner));
      HW_ASSIGN(const bool is_used, is_in_use(host_, directory));
      if (is_used) HW_TRY(require(in_use(directory)));
      HW_TRY(require(check_empty(host_, directory)));
    }
    if (arguments_.is_dry_run) return {};
    for (const std::string& directory : directories_) HW_TRY(take(directory));
    return {};
  }

  Result<void> copy() {
    Progress progress(host_, arguments_.is_dry_run ? "Checked" : "Restored");
    for (const StoredFile& file : stored_.manifest().files) {
      if (arguments_.is_dry_run) {
        HW_TRY(stored_.read(file, nullptr, progress));
        continue;
      }
      const std::string path = engine::join_path(staging_[file.directory], file.path);
      if (std::string folder = parent_path(path); folder != last_folder_) {
        HW_TRY(host_.make_directories(folder));
        last_folder_ = std::move(folder);
      }
      HW_ASSIGN(const auto target, host_.open_to_write(path));
      HW_TRY(stored_.read(file, target.get(), progress));
      HW_TRY(target->set_modified(file.modified_ns));
    }
    return {};
  }

  Result<void> commit() {
    HW_TRY(sync_all());
    is_committing_ = true;
    for (std::size_t i = 0; i < directories_.size(); ++i) {
      HW_ASSIGN(const auto entries, host_.list(staging_[i]));
      for (const io::DirectoryEntry& entry : entries.value_or(std::vector<io::DirectoryEntry>{}))
        if (entry.name != meta_properties_name) HW_TRY(move_up(i, entry.name));
    }
    HW_TRY(sync_all());
    for (std::size_t i = 0; i < directories_.size(); ++i) {
      HW_TRY(move_up(i, meta_properties_name));
      HW_TRY(host_.remove_tree(staging_[i]));
    }
    return sync_all();
  }

  // Where the checked files are, by number.
  std::vector<std::string> copies() const {
    std::vector<std::string> paths = staging_;
    for (std::size_t i = 0; arguments_.is_dry_run && i < directories_.size(); ++i)
      paths.push_back(engine::join_path(arguments_.directory, directory_name(i)));
    return paths;
  }

 private:
  Result<void> take(const std::string& directory) {
    const std::string lock_path = engine::join_path(directory, lock_name);
    HW_ASSIGN(const auto old_directory, host_.status(directory));
    HW_ASSIGN(const auto old_lock, host_.status(lock_path));
    HW_TRY(host_.make_directories(directory));
    if (!old_directory.has_value()) new_directories_.push_back(directory);
    HW_ASSIGN(auto lock, host_.open_to_write(lock_path));
    if (!lock->try_lock()) return in_use(directory);
    locks_.push_back(std::move(lock));
    if (!old_lock.has_value()) new_locks_.push_back(lock_path);
    HW_TRY(check_empty(host_, directory));
    staging_.push_back(engine::join_path(directory, staging_name));
    HW_TRY(host_.remove_tree(staging_.back()));
    return host_.make_directories(staging_.back());
  }

  Result<void> move_up(std::size_t number, std::string_view name) {
    return host_.rename(engine::join_path(staging_[number], name), engine::join_path(directories_[number], name));
  }

  Result<void> sync_all() {
    for (const std::string& directory : directories_) HW_TRY(host_.sync_file_system(directory));
    return {};
  }

  StoredBackup& stored_;
  const RestoreArguments& arguments_;
  io::Host& host_ = stored_.host();
  std::vector<std::string> directories_;
  std::vector<std::unique_ptr<io::BlockingFile>> locks_;
  std::vector<std::string> staging_;  // by number
  std::vector<std::string> new_locks_;
  std::vector<std::string> new_directories_;
  std::string last_folder_;
  bool is_committing_ = false;
};

void print_next_steps(const RestorePlan& plan, const configs::BrokerSettings& settings, const std::string& config) {
  if (!plan.are_logs_suspect) {
    if (plan.metadata == RestorePlan::Metadata::keep)
      print_to(
          stdout,
          "First start the controller that was restored from the newest backup, and just enough other controllers for "
          "a majority. Otherwise topics that were created between the backups may be missing.\n");
    print_to(stdout,
             "Start the node. Restart the clients, since they may have seen records that the restored node does not "
             "have.\n");
    return;
  }
  if (plan.metadata == RestorePlan::Metadata::fetch_before_voting) {
    print_to(stdout, "The node does not vote until it has the metadata log of the active controller.\n");
  } else if (settings.is_controller) {
    print_to(
        stdout,
        "This node is the only controller: any broker whose metadata is newer than the backup will shut down instead "
        "of using the restored metadata.\n");
  }
  if (settings.is_broker)
    print_to(
        stdout,
        "This node's replicas do not lead until they have caught up. If some partitions have no other replica, wait "
        "until the rest are in sync, then stop the node and run: highwater accept-loss -c {} --all\n",
        config);
  print_to(stdout,
           "If all nodes of the cluster are being restored, empty this node's directories and repeat the restore with "
           "--whole-cluster.\n");
}

// A copy has the cluster id and the topic ids of the original, so it takes the original's objects for its own.
bool may_use_remote_storage(const Manifest& manifest, const configs::BrokerSettings& settings) {
  const auto lists_objects = [](const StoredFile& file) { return file.path.starts_with("__remote_log_metadata-"); };
  return configs::ConfigReader(configs::Scope::broker, settings.text).boolean("remote.log.storage.system.enable") ||
         std::ranges::any_of(manifest.files, lists_objects);
}

// What the node will make of each partition and the bucket.
Result<void> print_plans(const StoredBackup& stored, const configs::BrokerSettings& settings, StoreOpener open_store) {
  io::Host& host = stored.host();
  HW_ASSIGN(const std::vector<FolderCopy> folders, describe_folders(stored));
  LogPlanner planner(host.reactor(), settings.text, open_store);
  for (const FolderCopy& one : folders) HW_TRY(host.wait(planner.print(one.folder, one.copy, one.copy.known_end)));
  (void)std::fflush(stdout);
  return {};
}

}  // namespace

Result<void> restore_backup(io::Host& host, const RestoreArguments& arguments, const configs::BrokerSettings& settings,
                            StoreOpener open_store, UserCheck check_user) {
  HW_ASSIGN(StoredBackup stored, StoredBackup::open(host, arguments.directory));
  const Manifest& manifest = stored.manifest();
  NodeDirectories target = directories_of(host, settings);
  if (manifest.node_id != settings.node_id)
    return failure(fmt::format("{} is {}, but {} has node.id={}", arguments.directory, describe(manifest),
                               arguments.config, settings.node_id));
  if (manifest.layout != target.layout)
    return failure(fmt::format("The directory layout differs: the backup needs {}, but {} has {}",
                               layout_text(manifest.layout), arguments.config, layout_text(target.layout)));
  const bool takes_later_records = settings.is_broker && may_use_remote_storage(manifest, settings);
  const auto warn = [&] {
    const Result<void> named = takes_later_records ? warn_of_partial_transactions(stored) : Result<void>();
    if (!named.has_value()) print_to(stdout, "The affected transactions cannot be listed: {}.\n", named.error().text);
  };
  if (arguments.is_dry_run) {
    warn();
    HW_TRY(print_plans(stored, settings, open_store));
  }
  Restore restore(stored, arguments, std::move(target.paths));
  if (!arguments.owns_remote_storage && may_use_remote_storage(manifest, settings))
    HW_TRY(restore.require(
        failure("The restored node would delete objects in remote storage, by retention and when topics are deleted. "
                "If the original cluster still needs them, configure a copy of the store. To confirm that the "
                "configured store may be modified by this node, add --own-remote-storage")));
  HW_TRY(restore.begin(check_user));
  if (!arguments.accepts_expiry) {
    const RestoredLogs logs = arguments.is_whole_cluster ? RestoredLogs::all : RestoredLogs::unreplicated;
    HW_TRY(restore.require(check_expiry(stored, settings, logs)));
  }
  HW_TRY(restore.copy());
  HW_ASSIGN(const RestorePlan plan, prepare_restored(host, restore.copies(), manifest, settings, arguments));
  if (arguments.is_dry_run) {
    print_to(
        stdout,
        "This was a dry run of {}; nothing was changed. A restore loses the records written after the backup, unless "
        "other replicas have them.\n",
        describe(manifest));
    return {};
  }
  if (const Result<void> done = restore.commit(); !done.has_value())
    return failure(fmt::format("{}. Empty the log directories and restore again", done.error().text));
  print_to(stdout, "Restored {}.\n", describe(manifest));
  print_next_steps(plan, settings, arguments.config);
  if (!plan.are_logs_suspect) warn();
  if (!plan.are_logs_suspect && takes_later_records)
    print_to(
        stdout,
        "Tiered partitions also recover the records that were uploaded to remote storage after the backup. If the "
        "original cluster is permanently gone, start this cluster, then make it the owner of the remote data with: "
        "highwater tiered restore -c {} --take-over --all\n",
        arguments.config);
  return {};
}

}  // namespace highwater::node::backup
