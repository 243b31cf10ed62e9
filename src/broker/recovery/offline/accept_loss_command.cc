#include "broker/recovery/offline/accept_loss_command.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <set>
#include <system_error>
#include <utility>

#include "broker/engine/log/dirs/directory_manifest.h"
#include "broker/engine/log/dirs/partial_stop.h"
#include "broker/engine/log/dirs/replica_list.h"
#include "broker/engine/log/dirs/suspect_files.h"
#include "broker/engine/log/journal/journal_format.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/log/storage/segments/segment_extents.h"
#include "broker/node/config/load.h"
#include "broker/node/directory_locks.h"
#include "broker/recovery/integrity/accepted_loss.h"
#include "broker/recovery/offline/accept_metadata_loss.h"
#include "broker/recovery/offline/journal_command.h"
#include "broker/recovery/offline/log_files.h"
#include "broker/recovery/offline/stopped_node.h"
#include "common/foundation/base/print.h"
#include "common/foundation/base/try.h"

namespace highwater::node {
namespace {

// `highwater dev` has no configuration file, and keeps all its logs beside the metadata log.
bool is_dev_directory(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_directory(engine::join_path(path, metadata_partition_name), ignored);
}

constexpr std::array end_checkpoint_names{engine::recovery_point_checkpoint_name,
                                          engine::high_watermark_checkpoint_name};

struct Log {
  std::string root;
  std::string name;
  engine::OffsetsByName::key_type key;  // topic and partition
  bool is_marked = false;
  bool was_refused = false;
  bool is_damaged = false;  // as the broker has found while it ran
  TopicPartition id = {};
  Offset marked_end = 0;  // of a missing folder, as its suspect marker has it
  bool had_extents = false;
  engine::DamagedLog files = {};
};

class AcceptLoss {
 public:
  AcceptLoss(io::Host& host, const AcceptLossArguments& arguments, std::vector<std::string> roots, LogPlanner& planner,
             LogRefill* refill)
      : host_(host),
        reactor_(host.reactor()),
        files_(reactor_.files()),
        arguments_(arguments),
        planner_(planner),
        refill_(refill),
        roots_(std::move(roots)) {}

  io::Task<Result<void>> run() {
    const auto existing = co_await lock_log_directories(files_, locks_, roots_);
    if (!existing.has_value()) co_return std::unexpected(existing.error());
    Result<void> done = co_await find_logs(*existing);
    if (done.has_value()) done = co_await replay_journals(*existing);
    if (done.has_value()) co_await select_logs();
    for (std::size_t i = 0; i < logs_.size() && done.has_value(); ++i) done = co_await accept(logs_[i]);
    if (done.has_value() && logs_.empty())
      print_to(stdout, "No log is suspect (marked as possibly missing records); nothing was changed.\n");
    if (done.has_value() && !logs_.empty() && arguments_.is_dry_run)
      print_to(stdout, "This was a dry run; nothing was changed.\n");
    co_return done;
  }

 private:
  bool is_named(const std::string& name) const {
    return std::ranges::find(arguments_.partitions, name) != arguments_.partitions.end();
  }

  // A segment that is short only until the replay has lost nothing.
  io::Task<Result<void>> replay_journals(std::vector<std::string> roots) {
    for (const std::string& root : roots) {
      if (arguments_.is_dry_run) {
        const auto journal = co_await files_.list(engine::join_path(root, engine::journal_directory_name));
        if (journal.has_value() && !journal->empty())
          print_to(stdout,
                   "{} has a journal, which a dry run does not replay. It may hold records that count as lost below; "
                   "`highwater journal replay` restores them\n",
                   root);
        continue;
      }
      const auto report = co_await replay_and_print(reactor_, root, engine::OnLoss::remove_journal, roots);
      if (!report.has_value()) co_return std::unexpected(report.error());
      for (const engine::JournalLoss& loss : report->losses) short_folders_.insert(loss.folder);
    }
    co_return Result<void>{};
  }

  // Another replica may still repair a damaged log, so --all takes it only to refill it.
  io::Task<void> select_logs() {
    std::map<std::string, engine::DirectoryManifest> manifests;
    for (const std::string& root : roots_) {
      const std::string text = co_await read_text(root, engine::replica_list_name);
      manifests[root] = engine::parse_directory_manifest(text);
      resume_notes_.merge(manifests[root].replicas.resume_notes);
    }
    for (Log& log : logs_) {
      const engine::DirectoryManifest& manifest = manifests[log.root];
      log.is_damaged = manifest.damaged.contains(log.key);
      const std::string folder = engine::join_path(log.root, log.name);
      const std::string metadata = co_await read_text(folder, engine::partition_metadata_name);
      const Uuid own = engine::parse_partition_metadata(metadata).value_or(Uuid{});
      const Uuid listed = manifest.replicas.find(log.key.first, log.key.second).value_or(own);
      log.id = {own.is_zero() || engine::is_same_topic(own, listed) ? listed : own, log.key.second};
      const auto opened =
          co_await files_.open(engine::join_path(folder, engine::suspect_marker_name), io::OpenMode::read);
      const auto note = co_await files_.open(engine::join_path(folder, engine::refusal_note_name), io::OpenMode::read);
      log.was_refused = note.has_value();
      const std::string marker = co_await read_text(folder, engine::suspect_marker_name);
      log.marked_end = engine::parse_next_offset(marker);
      log.is_marked = opened.has_value() || short_folders_.contains(folder);
    }
    std::erase_if(logs_, [this](const Log& log) {
      if (log.is_marked || log.was_refused || is_named(log.name) || (log.is_damaged && refill_ != nullptr))
        return false;
      if (log.is_damaged)
        print_to(
            stdout,
            "{}: the log is damaged, but was skipped because it is not marked as suspect (possibly missing records). "
            "Name the partition in the command to discard the damaged "
            "records, or add --backup to restore them\n",
            log.name);
      return true;
    });
  }

  // Nothing is changed unless all named logs are found.
  io::Task<Result<void>> find_logs(std::vector<std::string> roots) {
    for (const std::string& root : roots) {
      HW_CO_ASSIGN(const auto entries, io::with_path(root, co_await files_.list(root)));
      for (const io::DirectoryEntry& entry : entries) {
        const auto name = engine::parse_partition_directory(entry.name);
        if (!entry.is_directory || !name.has_value() || name->topic == "__cluster_metadata") continue;
        if (arguments_.all || is_named(entry.name)) logs_.push_back({root, entry.name, {name->topic, name->index}});
      }
    }
    for (const std::string& name : arguments_.partitions)
      if (std::ranges::find(logs_, name, &Log::name) == logs_.end())
        co_return failure(
            fmt::format("There is no partition directory {} in {}. Specify it as TOPIC-PARTITION; if it is missing, "
                        "start the broker once, which creates it",
                        name, fmt::join(roots_, ", ")));
    co_return Result<void>{};
  }

  // A broker ignores a checkpoint that cannot be read.
  io::Task<engine::OffsetsByName> read_checkpoint(std::string path) {
    const auto text = co_await files_.read_file(std::move(path), engine::checkpoint_bytes_max);
    if (!text.has_value()) co_return engine::OffsetsByName{};
    co_return engine::parse_offset_checkpoint(as_text(text->view())).value_or(engine::OffsetsByName{});
  }

  io::Task<Result<void>> write_checkpoint(std::string path, engine::OffsetsByName offsets) {
    Slice text = Slice::copy_of(as_bytes(engine::offset_checkpoint_text(offsets)));
    const auto written = co_await files_.replace_file(path, std::move(text));
    co_return io::with_path(path, written);
  }

  // Empty if it cannot be read.
  io::Task<std::string> read_text(std::string folder, std::string_view name) {
    const auto text = co_await files_.read_file(engine::join_path(folder, name), engine::checkpoint_bytes_max);
    co_return text.has_value() ? std::string(as_text(text->view())) : std::string();
  }

  // How far the log once reached, at least to `end`.
  io::Task<Offset> find_former_end(const Log& log, Offset end) {
    std::vector<Offset> ends;
    for (const std::string_view name : end_checkpoint_names) {
      engine::OffsetsByName offsets = co_await read_checkpoint(engine::join_path(log.root, name));
      ends.push_back(offsets[log.key]);
    }
    ends.push_back(log.marked_end);
    ends.push_back(resume_notes_[log.id].next_offset);
    if (refill_ != nullptr) ends.push_back(refill_->lost_end());
    std::erase_if(ends, [end](Offset former) { return former <= end || former - end > engine::skipped_offsets_max; });
    co_return ends.empty() ? end : std::ranges::max(ends);
  }

  io::Task<std::string> read_text(const Log& log, std::string_view name) {
    const bool is_previewed = log.files.only_files.contains(std::string(name));
    return read_text(is_previewed ? log.files.folder : engine::join_path(log.root, log.name), name);
  }

  io::Task<restore::Copy> read_copy(const Log& log, const engine::AcceptedLoss& loss) {
    engine::OffsetsByName starts =
        co_await read_checkpoint(engine::join_path(log.root, engine::log_start_checkpoint_name));
    LogFiles files{loss.bases, loss.end, std::min(starts[log.key], loss.end)};
    files.partition_metadata = co_await read_text(log, engine::partition_metadata_name);
    files.epochs = co_await read_text(log, engine::epoch_checkpoint_name);
    files.local_start = co_await read_text(log, engine::local_start_name);
    restore::Copy copy = copy_of(files);
    copy.name = "this replica";
    // The lost ranges take the place of the segments' borders.
    Offset at = loss.bases.empty() ? loss.end : loss.bases.front();
    copy.extents.clear();
    for (const engine::AcceptedLoss::Range& range : loss.lost)
      if (range.past != no_offset) copy.extents.push_back({std::exchange(at, range.past), range.first});
    copy.extents.push_back({at, loss.end});
    co_return copy;
  }

  // Returns the offsets that have come back, or in a dry run would.
  io::Task<Result<std::vector<restore::Extent>>> refill(Log& log) {
    engine::DamagedLog damaged = log.files;
    damaged.is_dry_run = true;
    HW_CO_ASSIGN(const auto found, co_await engine::accept_loss(reactor_, damaged));
    restore::Copy copy = co_await read_copy(log, found);
    HW_CO_ASSIGN(const auto refilled,
                 refill_->plan({log.root, log.name, found, std::move(copy), damaged.is_compacted}));
    if (refilled.empty()) co_return refilled;
    const Offset former_end = co_await find_former_end(log, found.end);
    HW_CO_TRY(co_await write_resume_note(log, former_end));
    if (arguments_.is_dry_run) {
      refill_->preview(log.files);
      co_return refilled;
    }
    // The next start makes the indexes, snapshots and epochs of what lies above the recovery point.
    HW_CO_TRY(co_await void_clean_stop(log.root));
    if (refill_->brings_gaps()) HW_CO_TRY(co_await note_compacted(log.root, log.key));
    HW_CO_TRY(co_await lower_checkpoints(log.root, log.key, std::min(refilled.front().begin, found.end)));
    HW_CO_TRY(co_await refill_->put_back());
    co_return refilled;
  }

  // The recorded sizes of compacted segments are the evidence of a loss there, so they stay until it is accepted.
  io::Task<Result<void>> remove_extents(Log& log) {
    const std::string path = engine::join_path(log.files.folder, engine::extents_name);
    const auto removed = co_await files_.remove(path);
    if (removed == std::unexpected(io::IoError::not_found)) co_return Result<void>{};
    log.had_extents = true;
    HW_CO_TRY(io::with_path(path, removed));
    co_return io::with_path(path, co_await files_.sync_directory(log.files.folder));
  }

  // Such a segment would count as lost, or the next start would replace the repaired one.
  io::Task<Result<void>> check_no_swap(std::string folder) {
    HW_CO_ASSIGN(const auto entries, io::with_path(folder, co_await files_.list(folder)));
    for (const io::DirectoryEntry& entry : entries) {
      const auto name = engine::parse_offset_file_name(entry.name);
      if (name.has_value() && (name->suffix == ".log.swap" || name->suffix == ".index.swap" ||
                               name->suffix == ".timeindex.swap" || name->suffix == ".txnindex.swap"))
        co_return failure(
            fmt::format("{} holds an unfinished compaction. Start the broker once, and repeat the command", folder));
    }
    co_return Result<void>{};
  }

  // Before the other evidence of the former end goes.
  io::Task<Result<void>> write_resume_note(const Log& log, Offset former_end) {
    engine::ResumeNote& note = resume_notes_[log.id];
    note.next_offset = former_end;
    if (arguments_.is_dry_run) co_return Result<void>{};
    const auto written = co_await engine::append_to_replica_list(files_, log.root, engine::resume_line(log.id, note));
    co_return io::with_path(engine::join_path(log.root, engine::replica_list_name), written);
  }

  io::Task<Result<void>> print_plan(const Log& log, const engine::AcceptedLoss& loss, Offset former_end,
                                    const std::vector<restore::Extent>& refilled) {
    restore::Copy copy = co_await read_copy(log, loss);
    copy.known_end = former_end;
    if (!refilled.empty()) copy.name += " after records are restored from the backup";
    const Offset end = std::max(loss.end, refilled.empty() ? 0 : refilled.back().end);
    co_return co_await planner_.print(log.name, std::move(copy), end);
  }

  // Returns whether one was above `end`.
  io::Task<Result<bool>> lower_checkpoints(std::string root, engine::OffsetsByName::key_type key, Offset end) {
    bool was_above = false;
    for (const std::string_view name : end_checkpoint_names) {
      const std::string path = engine::join_path(root, name);
      engine::OffsetsByName offsets = co_await read_checkpoint(path);
      const auto found = offsets.find(key);
      if (found == offsets.end() || found->second <= end) continue;
      was_above = true;
      found->second = end;
      HW_CO_TRY(co_await write_checkpoint(path, std::move(offsets)));
    }
    co_return was_above;
  }

  // Without an entry, a start takes the gaps for damage if the topic is no longer compacted.
  io::Task<Result<void>> note_compacted(std::string root, engine::OffsetsByName::key_type key) {
    const std::string path = engine::join_path(root, engine::compacted_checkpoint_name);
    engine::OffsetsByName offsets = co_await read_checkpoint(path);
    offsets[key] = 0;
    co_return co_await write_checkpoint(path, std::move(offsets));
  }

  // Recovery then rebuilds what the indexes and snapshots say about the lost end.
  io::Task<Result<void>> void_clean_stop(std::string root) {
    const std::string marker = engine::join_path(root, engine::clean_shutdown_name);
    auto done = co_await files_.remove(marker);
    if (done.has_value()) done = co_await files_.sync_directory(root);
    if (!done.has_value() && done.error() != io::IoError::not_found) co_return io::with_path(marker, done);
    const std::string list = engine::join_path(root, engine::replica_list_name);
    const auto text = co_await files_.read_file(list, engine::replica_list_bytes_max);
    if (!text.has_value() || !engine::parse_replica_list(as_text(text->view())).stop.has_value())
      co_return Result<void>{};
    done = co_await engine::append_to_replica_list(files_, root, engine::stop_line(std::nullopt));
    co_return io::with_path(list, done);
  }

  // Otherwise the next start takes the folder for another copy. Returns whether there was a note.
  io::Task<Result<bool>> remove_origin_notes(TopicPartition partition) {
    bool had_note = false;
    for (const std::string& root : roots_) {
      HW_CO_ASSIGN(const bool was_there,
                   io::with_path(root, co_await engine::remove_origin_note(files_, root, partition)));
      had_note = had_note || was_there;
    }
    co_return had_note;
  }

  static void print_damage(const std::string& name, const engine::AcceptedLoss& loss) {
    for (const auto& range : loss.lost) {
      const std::string offsets = range.past == no_offset ? fmt::format("from {} on", range.first)
                                                          : fmt::format("{} to {}", range.first, range.past - 1);
      if (range.kept_as.empty()) {
        print_to(stdout, "{}: offsets {} are damaged or missing in {}\n", name, offsets, range.segment);
      } else {
        print_to(stdout, "{}: offsets {} are lost; the former {} is now {}\n", name, offsets, range.segment,
                 range.kept_as);
      }
    }
    for (const auto& txn : loss.undecided)
      print_to(
          stdout,
          "{}: the transaction of producer {} from offset {} on may have lost its commit or abort marker; it will be "
          "committed or aborted together with the producer's next transaction\n",
          name, txn.producer, txn.first);
    if (loss.has_confirmed_end)
      print_to(
          stdout,
          "{}: some offsets before the last batch of the log are missing; that batch is accepted as valid and keeps "
          "its offsets\n",
          name);
  }

  io::Task<Result<void>> accept(Log log) {
    const std::string folder = engine::join_path(log.root, log.name);
    HW_CO_TRY(co_await check_no_swap(folder));
    const auto compacted = co_await read_checkpoint(engine::join_path(log.root, engine::compacted_checkpoint_name));
    const std::string recorded = co_await read_text(folder, engine::extents_name);
    log.files = {folder,
                 compacted.contains(log.key),
                 log.was_refused,
                 arguments_.is_dry_run,
                 engine::SegmentExtents::decode(as_bytes(recorded)),
                 &host_};
    std::vector<restore::Extent> refilled;
    if (refill_ != nullptr) {
      HW_CO_ASSIGN(refilled, co_await refill(log));
      if (refill_->brings_gaps()) log.files.is_compacted = true;
    }
    if (!refilled.empty()) {
      // A backup's segments may have been compacted at another time.
      std::erase_if(log.files.extents, [&](const auto& entry) { return entry.second.next > refilled.front().begin; });
      // A whole folder may bring damage along that another backup lacks.
      if (log.files.rewritten.empty() && arguments_.backups.size() > 1) HW_CO_TRY(co_await refill(log));
    }
    HW_CO_ASSIGN(const auto loss, co_await engine::accept_loss(reactor_, log.files));
    print_damage(log.name, loss);
    const Offset former_end = co_await find_former_end(log, loss.end);
    const bool has_loss =
        log.is_marked || log.was_refused || !loss.lost.empty() || former_end > loss.end || !refilled.empty();
    if (has_loss || arguments_.is_dry_run) {
      Result<void> done = co_await print_plan(log, loss, former_end, refilled);
      if (log.is_marked && log.marked_end <= 0 && former_end <= loss.end && !log.name.starts_with("__"))
        print_to(stdout,
                 "{}: its previous end offset is unknown, so later offsets may be assigned again. A group that has "
                 "committed such an offset would skip new records: reset its offsets with kafka-consumer-groups before "
                 "producers write\n",
                 log.name);
      if (done.has_value()) done = co_await write_resume_note(log, former_end);
      if (!done.has_value() || arguments_.is_dry_run) co_return done;
    }
    HW_CO_TRY(co_await remove_extents(log));
    // The other logs of such a stop stay closed cleanly. It is void only while the checkpoints change.
    const bool keeps_stop = co_await engine::was_left_unopened(files_, log.root, log.name);
    if (keeps_stop) HW_CO_TRY(co_await void_clean_stop(log.root));
    const auto lowered = co_await lower_checkpoints(log.root, log.key, loss.end);
    if (!lowered.has_value()) co_return std::unexpected(lowered.error());
    const bool has_changed = !loss.lost.empty() || loss.has_confirmed_end || *lowered;
    if (has_changed) HW_CO_TRY(co_await void_clean_stop(log.root));
    if (keeps_stop) (void)co_await engine::restate_stop(files_, log.root);  // otherwise all logs are recovered
    // A note that stays is removed by the next start.
    if (log.was_refused) (void)co_await files_.remove(engine::join_path(folder, engine::refusal_note_name));
    const auto had_origin = co_await remove_origin_notes(log.id);
    if (!had_origin.has_value()) co_return std::unexpected(had_origin.error());
    HW_CO_TRY(io::with_path(folder, co_await engine::remove_suspect_marker(files_, folder)));
    if (!refilled.empty() && loss.lost.empty() && former_end <= loss.end && !log.is_marked) {
      print_to(stdout, "{}: it is repaired; the log ends at offset {}\n", log.name, loss.end);
    } else if (has_changed || has_loss || *had_origin) {
      print_to(stdout, "{}: the loss is accepted; the log ends at offset {}\n", log.name, loss.end);
    } else if (log.had_extents) {
      print_to(stdout,
               "{}: the compacted segments now on disk are accepted as complete, although records may be missing from "
               "them\n",
               log.name);
    } else {
      print_to(stdout, "{}: no loss was found; nothing was changed\n", log.name);
    }
    co_return Result<void>{};
  }

  io::Host& host_;
  io::Reactor& reactor_;
  io::FileSystem& files_;
  const AcceptLossArguments& arguments_;
  LogPlanner& planner_;
  LogRefill* refill_;
  std::vector<std::string> roots_;
  DirectoryLocks locks_;
  std::vector<Log> logs_;
  engine::ResumeNotes resume_notes_;
  std::set<std::string> short_folders_;  // for which the journal has lost entries
};

}  // namespace

io::Task<Result<void>> accept_losses(io::Host& host, const AcceptLossArguments& arguments,
                                     const configs::BrokerSettings& settings, StoreOpener open_store,
                                     LogRefill* refill) {
  LogPlanner planner(host.reactor(), settings.text, open_store);
  if (refill != nullptr && !arguments.accepts_expiry) co_await refill->refuse_expired(settings);
  AcceptLoss command(host, arguments, settings.log_dirs, planner, refill);
  co_return co_await command.run();
}

ExitStatus run_accept_loss(io::Host& host, const AcceptLossArguments& given, StoreOpener open_store,
                           LogRefill* refill) {
  AcceptLossArguments arguments = given;
  // A shell completes the name of a folder with a slash.
  for (std::string& name : arguments.partitions)
    if (name.ends_with('/')) name.pop_back();
  if (arguments.partitions.empty() && !arguments.all)
    return refuse_with("highwater accept-loss needs a partition, such as orders-0, or --all");
  const bool is_metadata =
      std::ranges::find(arguments.partitions, metadata_partition_name) != arguments.partitions.end();
  if (is_metadata && (arguments.all || arguments.partitions.size() > 1))
    return refuse_with(fmt::format(
        "Accept the loss of {} alone, in a separate command, before accepting the loss of any other partition",
        metadata_partition_name));
  if (!is_metadata && arguments.other_copy.has_value())
    return refuse_with(fmt::format("--from applies only to {}", metadata_partition_name));
  if (is_metadata && !arguments.backups.empty())
    return refuse_with(fmt::format("For {}, specify its directory in the backup with --from", metadata_partition_name));
  const bool is_dev = is_dev_directory(arguments.config);
  if (is_dev && is_metadata)
    return refuse_with(
        fmt::format("Accepting the loss of {} needs the node's server.properties; docs/storage/recovery.md has an "
                    "example for highwater dev",
                    metadata_partition_name));
  const auto loaded = load_config(is_dev ? ConfigSources{dev_preset(arguments.config, 0), "", {}}
                                         : ConfigSources{{}, arguments.config, {}});
  if (!loaded) return refuse_with(loaded.error().text);
  const std::vector<std::string> roots =
      is_metadata ? std::vector{loaded->settings.metadata_log_dir} : loaded->settings.log_dirs;
  if (const auto allowed = check_broker_user(roots); !allowed) return refuse_with(allowed.error().text);
  if (is_metadata) return exit_status_of(host.wait(accept_metadata_loss(host.reactor(), loaded->settings, arguments)));
  return exit_status_of(host.wait(accept_losses(host, arguments, loaded->settings, open_store, refill)));
}

}  // namespace highwater::node
