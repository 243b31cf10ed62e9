#include "broker/recovery/backup/node_backup.h"

#include <fmt/format.h>

#include <cstdint>
#include <cstdlib>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/recovery/backup/transaction_states.h"
#include "common/foundation/base/try.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::node::backup {

using engine::join_path;

namespace {

constexpr int bulk_rounds_max = 4;
constexpr std::uint64_t little_bytes = std::uint64_t{64} << 20;
constexpr int attempts_max = 40;
constexpr Duration attempt_pause = Duration::from_ms(5);  // times the number of the attempt
constexpr std::int64_t clock_step_ms_max = 2;             // rounding

std::string folder_name(const RootFiles::LogName& log) {
  return engine::partition_directory_name(log.first, log.second);
}

// Changes when the clock is set.
std::int64_t clock_base_ms(io::Host& host) { return host.wall_now().ms - Duration{host.now().nanoseconds}.ms(); }

// Whatever is stamped after the return has a later time.
WallTime choose_moment(io::Host& host) {
  const WallTime moment = host.wall_now();
  while (host.wall_now() == moment) host.pause(Duration::from_us(100));
  return moment;
}

}  // namespace

NodeBackup::NodeBackup(NodeDirectories source, std::string target, Copier& copier)
    : source_(std::move(source)),
      target_(std::move(target)),
      copier_(copier),
      metadata_(copier.host, join_path(source_.paths[source_.layout.metadata_dir], metadata_folder_name),
                join_path(target_of(source_.layout.metadata_dir), metadata_folder_name)) {
  for (const std::string& path : source_.paths) roots_.emplace_back(copier.host, path);
}

std::string NodeBackup::source_of(std::size_t directory, const RootFiles::LogName& log) const {
  return join_path(source_.paths[directory], folder_name(log));
}

std::string NodeBackup::target_of(std::size_t directory) const { return join_path(target_, directory_name(directory)); }

LogBackup& NodeBackup::backup_of(const Key& key) {
  return logs_
      .try_emplace(key, copier_.host, source_of(key.directory, key.log),
                   join_path(target_of(key.directory), folder_name(key.log)))
      .first->second;
}

// Several directories are listed twice, or a log that moves from one to an earlier one could be missed.
CopyResult<std::set<NodeBackup::Key>> NodeBackup::list_logs() const {
  std::set<Key> keys;
  const std::size_t count = source_.layout.log_dirs;
  for (std::size_t i = 0; i + 1 < 2 * count; ++i) {
    const std::string& path = source_.paths[i % count];
    HW_ASSIGN(const auto entries, copier_.host.list(path));
    if (!entries.has_value()) return failure(fmt::format("{} was removed", path));
    for (const io::DirectoryEntry& entry : *entries) {
      const auto name = engine::parse_partition_directory(entry.name);
      if (entry.is_directory && name.has_value() && entry.name != metadata_folder_name)
        keys.insert({i % count, {name->topic, name->index}});
    }
  }
  return keys;
}

CopyResult<void> NodeBackup::check_not_moving(const Key& key) const {
  for (std::size_t other = 0; other < source_.layout.log_dirs; ++other) {
    if (other == key.directory) continue;
    HW_ASSIGN(const auto facts, copier_.host.status(source_of(other, key.log)));
    if (facts.has_value() || logs_.contains({other, key.log}))
      return changed(fmt::format("{} is being moved between log directories", folder_name(key.log)));
  }
  return {};
}

CopyResult<void> NodeBackup::forget(const Key& key) {
  logs_.erase(key);
  HW_TRY(copier_.host.remove_tree(join_path(target_of(key.directory), folder_name(key.log))));
  return check_not_moving(key);
}

// Goes on after a log that changed, so that the next round has less to do.
CopyResult<void> NodeBackup::refresh_logs() {
  HW_ASSIGN(std::set<Key> keys, list_logs());
  for (const auto& [key, log] : logs_) keys.insert(key);
  CopyResult<void> outcome;
  for (const Key& key : keys) {
    auto exists = backup_of(key).refresh(copier_);
    if (exists.has_value() && *exists) continue;
    CopyResult<void> step = exists.has_value() ? forget(key) : std::unexpected(std::move(exists.error()));
    if (step.has_value()) continue;
    if (!step.error().may_pass) return step;
    outcome = std::move(step);
  }
  return outcome;
}

// A node that never ran may have none.
CopyResult<void> NodeBackup::refresh_metadata() {
  HW_ASSIGN(const bool exists, metadata_.refresh(copier_));
  if (!exists && metadata_.has_segments()) return failure("the node's metadata log was removed");
  return {};
}

CopyResult<void> NodeBackup::read_ends() {
  std::vector<Key> gone;
  for (auto& [key, log] : logs_) {
    // A folder that was being created is copied again as a new one.
    HW_ASSIGN(const bool exists, log.has_segments() ? log.read_end() : CopyResult<bool>(false));
    if (!exists) gone.push_back(key);
  }
  for (const Key& key : gone) HW_TRY(forget(key));
  return {};
}

CopyResult<void> NodeBackup::copy_new_logs() {
  HW_ASSIGN(const std::set<Key> keys, list_logs());
  for (const Key& key : keys) {
    if (logs_.contains(key)) continue;
    HW_TRY(check_not_moving(key));
    HW_ASSIGN(const bool exists, backup_of(key).copy_new(copier_));
    if (!exists) HW_TRY(forget(key));
    if (exists && backup_of(key).has_segments()) roots_[key.directory].note_new(key.log);
  }
  return {};
}

CopyResult<NodeBackup::Ends> NodeBackup::choose_ends(WallTime moment) const {
  std::map<Key, LogCut> cuts;
  std::set<ProducerId> producers;
  std::vector<TransactionLog> transaction_logs;
  for (const auto& [key, log] : logs_) {
    LogPlace end{log.kept_segment(), UINT64_MAX};
    if (log.has_grown()) {
      HW_ASSIGN(LogCut cut, log.scan(key.log.first, key.log.second, moment));
      for (const auto& [producer, batches] : cut.open()) producers.insert(producer);
      if (cut.open().empty()) end = *cut.decide({});
      cuts.emplace(key, std::move(cut));
    }
    if (key.log.first == api::transaction_state_topic) transaction_logs.push_back({&log, end});
  }
  HW_ASSIGN(const Transactions transactions, read_transactions(transaction_logs, std::move(producers)));
  Ends ends;
  for (const auto& [key, cut] : cuts) {
    const auto end = cut.decide(transactions);
    if (!end.has_value())
      return changed(
          fmt::format("the transactions of {} follow each other too closely: the backup found no end offset that is "
                      "consistent with the transaction state",
                      folder_name(key.log)));
    ends[key] = *end;
  }
  return ends;
}

CopyResult<NodeBackup::Ends> NodeBackup::attempt() {
  const std::int64_t clock_base = clock_base_ms(copier_.host);
  for (RootFiles& root : roots_) HW_TRY(root.read_before_logs());
  HW_TRY(refresh_logs());
  for (RootFiles& root : roots_) HW_TRY(root.read_after_logs());
  const WallTime moment = choose_moment(copier_.host);
  HW_TRY(read_ends());
  for (auto& [key, log] : logs_)
    if (log.has_grown()) HW_TRY(log.extend(copier_));
  HW_TRY(copy_new_logs());
  if (std::abs(clock_base_ms(copier_.host) - clock_base) > clock_step_ms_max)
    return changed("the system clock was changed");
  HW_TRY(refresh_metadata());
  return choose_ends(moment);
}

Result<std::vector<StoredFile>> NodeBackup::finish(const Ends& ends) {
  std::vector<StoredFile> files;
  for (auto& [key, log] : logs_) {
    RootFiles& root = roots_[key.directory];
    if (log.topic_id().has_value()) root.note_log(key.log, *log.topic_id());
    if (const auto end = ends.find(key); end != ends.end()) {
      HW_TRY(log.cut(end->second));
      root.note_cut(key.log, log.kept_segment(), end->second.offset);
    }
    HW_TRY(log.list_files(key.directory, folder_name(key.log), copier_, files));
  }
  HW_TRY(metadata_.list_files(source_.layout.metadata_dir, std::string(metadata_folder_name), copier_, files));
  for (std::size_t i = 0; i < roots_.size(); ++i) HW_TRY(roots_[i].write(target_of(i), i, files));
  return files;
}

Result<std::vector<StoredFile>> NodeBackup::run() {
  for (std::size_t i = 0; i < roots_.size(); ++i) HW_TRY(copier_.host.make_directories(target_of(i)));
  for (int round = 0; round < bulk_rounds_max; ++round) {
    const std::uint64_t before = copier_.progress.bytes();
    CopyResult<void> copied = refresh_metadata();
    if (copied.has_value()) copied = refresh_logs();
    if (!copied.has_value() && !copied.error().may_pass) return failure(std::move(copied.error().text));
    if (copier_.progress.bytes() - before < little_bytes) break;
  }
  for (int number = 1;; ++number) {
    CopyResult<Ends> ends = attempt();
    if (ends.has_value()) return finish(*ends);
    if (!ends.error().may_pass) return failure(std::move(ends.error().text));
    if (number == attempts_max)
      return failure(fmt::format("none of {} attempts gave a consistent copy; the last attempt failed because {}",
                                 attempts_max, ends.error().text));
    copier_.host.pause(attempt_pause * number);
  }
}

}  // namespace highwater::node::backup
