#include "broker/engine/log/dirs/journal_replay.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "broker/engine/log/dirs/replica_list.h"
#include "broker/engine/log/dirs/segment_replay.h"
#include "broker/engine/log/dirs/suspect_files.h"
#include "broker/engine/log/journal/journal_scan.h"
#include "broker/engine/log/journal/journal_spares.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/machines/recovery/verdict.h"

namespace highwater::engine {

using io::IoError;

namespace {

static_assert(journal_guard_name == clean_shutdown_name);

constexpr std::size_t logs_at_once = 128;   // so that their syncs are combined
constexpr std::size_t reads_at_once = 256;  // so that their waits for the disk overlap
constexpr std::size_t small_text_bytes_max = 4096;
constexpr std::size_t read_bytes_max = std::size_t{8} << 20;
constexpr std::uint64_t file_bytes_max = std::uint64_t{2} << 30;  // half of the largest highwater.journal.bytes

using Listing = std::vector<io::DirectoryEntry>;

std::unexpected<Failure> failed(const std::string& path, IoError error) {
  return failure(fmt::format("{}: {}", path, io::io_error_text(error)));
}

bool has_name(const Listing& listing, std::string_view name) {
  return std::ranges::find(listing, name, &io::DirectoryEntry::name) != listing.end();
}

// Pages that the disk cannot read are left as zeros, and so count as damaged.
io::Task<io::IoStatus> read_into(io::File& file, std::size_t position, MutableBytes to, std::size_t step) {
  for (std::size_t at = 0; at < to.size(); at += step) {
    const MutableBytes part = to.subspan(at, std::min(step, to.size() - at));
    const auto bytes = co_await file.read(position + at, part.size());
    if (bytes.has_value()) {
      std::fill(std::ranges::copy(bytes->view(), part.begin()).out, part.end(), 0);
    } else if (bytes.error() != IoError::media) {
      co_return std::unexpected(bytes.error());
    } else if (step == journal_page_bytes) {
      std::ranges::fill(part, 0);
    } else {
      const auto pages = co_await read_into(file, position + at, part, journal_page_bytes);
      if (!pages.has_value()) co_return pages;
    }
  }
  co_return io::IoStatus{};
}

io::Task<io::IoResult<Slice>> read_journal_file(io::FileSystem& files, std::string path) {
  const auto file = co_await files.open(std::move(path), io::OpenMode::read);
  if (!file.has_value() && file.error() == IoError::not_found) co_return Slice();
  if (!file.has_value()) co_return std::unexpected(file.error());
  const auto size = co_await (*file)->size();
  if (!size.has_value()) co_return std::unexpected(size.error());
  const std::size_t length = std::min(*size, file_bytes_max);
  auto whole = co_await (*file)->read(0, length);
  if (whole.has_value() || whole.error() != IoError::media) co_return whole;
  Slice content = Slice::allocate(length);
  const auto read = co_await read_into(**file, 0, content.writable(), read_bytes_max);
  if (!read.has_value()) co_return std::unexpected(read.error());
  co_return content;
}

// Of an end file. The other slot may then be torn.
bool has_unwritten_slot(ByteView file) {
  const auto is_zero = [](ByteView slot) {
    return std::ranges::all_of(slot, [](std::uint8_t byte) { return byte == 0; });
  };
  return file.size() < 2 * journal_end_bytes || is_zero(file.first(journal_end_bytes)) ||
         is_zero(file.last(journal_end_bytes));
}

// The end files of a log directory.
io::Task<io::IoResult<std::set<std::size_t>>> list_ends(io::FileSystem& files, std::string root) {
  const auto listing = co_await files.list(std::move(root));
  if (!listing.has_value()) co_return std::unexpected(listing.error());
  std::set<std::size_t> cores;
  for (const io::DirectoryEntry& entry : *listing)
    if (const auto core = parse_journal_end_name(entry.name)) cores.insert(*core);
  co_return cores;
}

// Any part of it. Beside a clean-shutdown marker, end files are what an older release has left.
io::Task<io::IoResult<bool>> has_journal(io::FileSystem& files, std::string root) {
  for (const std::string_view name : {journal_directory_name, journal_guard_name}) {
    const auto listing = co_await files.list(join_path(root, name));
    if (listing.has_value()) co_return true;
  }
  const bool is_clean = co_await has_clean_marker(files, root);
  if (is_clean) co_return false;
  const auto ends = co_await list_ends(files, root);
  if (!ends.has_value()) co_return std::unexpected(ends.error());
  co_return !ends->empty();
}

enum class Guard : std::uint8_t { absent, present };

class Replay {
 public:
  Replay(io::Reactor& reactor, std::string root, std::vector<std::string> all_roots)
      : reactor_(reactor), files_(reactor.files()), root_(std::move(root)), unsearched_roots_(std::move(all_roots)) {
    std::erase(unsearched_roots_, root_);
  }

  io::Task<Result<ReplayReport>> run(Listing listing, Guard guard);

 private:
  struct Folder {
    std::string path;
    PartitionDirectoryName name;
    std::optional<Uuid> topic_id;
    bool may_be_later_replica = false;  // a folder of that name was deleted here
    std::optional<Offset> recovery_point;
    recovery::JournalEvidence evidence;
  };

  io::Task<Result<void>> find_folders(std::string root);
  io::Task<Result<void>> load_folders(std::optional<std::string> unknown_loss);
  io::Task<void> find_moved_folders(const JournalScan& scan);
  io::Task<Result<void>> read_ends();
  io::Task<Result<void>> replay_core(std::size_t core, Guard guard);
  io::Task<void> replay_logs(JournalScan& scan, std::size_t workers);
  io::Task<Result<void>> carry_out_verdicts();
  io::Task<Result<void>> raise_recovery_points(OffsetsByName raised, bool has_hole);

  io::Reactor& reactor_;
  io::FileSystem& files_;
  std::string root_;
  std::vector<std::string> unsearched_roots_;
  bool has_folders_ = false;  // they are read when the first entry or loss is found
  bool has_only_ends_ = false;
  std::deque<Folder> folders_;
  std::set<std::string> deleted_;  // the former names of the folders that wait for their removal
  std::size_t conflicts_ = 0;
  std::map<std::size_t, JournalEnd> ends_;  // by core
  std::set<std::size_t> unwritten_ends_;    // the cores whose end file may never have had a valid slot
  std::string without_folder_;              // lines for the list of replicas
  std::map<TopicPartition, Folder*> by_id_;
  Result<void> status_;  // the first failure of replay_logs()
  ReplayReport report_{.had_journal = true, .losses = {}};
};

// A topic id counts as LogDirs and LogOpener would take it.
io::Task<Result<void>> Replay::find_folders(std::string root) {
  const auto listing = co_await files_.list(root);
  if (!listing.has_value()) co_return failed(root, listing.error());
  const auto text = co_await files_.read_file(join_path(root, replica_list_name), replica_list_bytes_max);
  const ReplicaList list = text.has_value() ? parse_replica_list(as_text(text->view())) : ReplicaList{};
  const auto name_of_log = [](const io::DirectoryEntry& entry) {
    auto name = parse_partition_directory(entry.name);
    if (!entry.is_directory || (name.has_value() && name->topic == "__cluster_metadata")) name.reset();
    return name;
  };
  std::deque<io::Future<io::IoResult<Slice>>> reads;  // of the next logs' partition.metadata
  auto ahead = listing->begin();
  for (const io::DirectoryEntry& entry : *listing) {
    if (root == root_ && is_deleted_directory(entry.name)) deleted_.emplace(*set_aside_name(entry.name));
    const auto name = name_of_log(entry);
    if (!name.has_value()) continue;
    for (; ahead != listing->end() && reads.size() < reads_at_once; ++ahead) {
      if (!name_of_log(*ahead).has_value()) continue;
      reads.push_back(
          files_.read_file(join_path(join_path(root, ahead->name), partition_metadata_name), small_text_bytes_max));
    }
    Folder& folder = folders_.emplace_back();
    folder.path = join_path(root, entry.name);
    folder.name = *name;
    folder.evidence.is_elsewhere = root != root_;
    folder.may_be_later_replica = folder.evidence.is_elsewhere && deleted_.contains(entry.name);
    folder.topic_id = list.find(name->topic, name->index);
    const std::string path = join_path(folder.path, partition_metadata_name);
    const auto metadata = co_await std::move(reads.front());
    reads.pop_front();
    if (!metadata.has_value()) {
      // A folder that was being created has no entries, whatever the list says of its name.
      const auto files = co_await files_.list(folder.path);
      const auto is_segment = [](const io::DirectoryEntry& file) { return file.name.ends_with(suffix::log); };
      if (files.has_value() && std::ranges::none_of(*files, is_segment)) folders_.pop_back();
      if (metadata.error() == IoError::not_found || metadata.error() == IoError::other) continue;
      co_return failed(path, metadata.error());
    }
    const Result<Uuid> id = parse_partition_metadata(as_text(metadata->view()));
    if (id.has_value() && !(folder.topic_id.has_value() && is_same_topic(*id, *folder.topic_id))) folder.topic_id = *id;
  }
  for (Folder& folder : folders_)
    if (folder.topic_id.has_value()) by_id_.try_emplace({*folder.topic_id, folder.name.index}, &folder);
  co_return Result<void>{};
}

io::Task<Result<void>> Replay::load_folders(std::optional<std::string> unknown_loss) {
  Result<void> found;
  if (!std::exchange(has_folders_, true)) found = co_await find_folders(root_);
  if (!unknown_loss.has_value()) co_return found;
  for (Folder& folder : folders_) folder.evidence.unknown_loss = unknown_loss;
  co_return found;
}

io::Task<void> Replay::find_moved_folders(const JournalScan& scan) {
  if (std::ranges::all_of(scan.logs, [this](const auto& log) { return by_id_.contains(log.first); })) co_return;
  const std::vector<std::string> roots = std::exchange(unsearched_roots_, {});
  // A directory that cannot be read is reported when it is opened itself.
  for (const std::string& root : roots) (void)co_await find_folders(root);
}

io::Task<Result<void>> Replay::read_ends() {
  const auto cores = co_await list_ends(files_, root_);
  if (!cores.has_value()) co_return failed(root_, cores.error());
  for (const std::size_t core : *cores) {
    const std::string path = join_path(root_, journal_end_name(core));
    const auto content = co_await files_.read_file(path, 2 * journal_end_bytes);
    if (!content.has_value() && content.error() == IoError::too_many_files) co_return failed(path, content.error());
    if (!content.has_value()) continue;
    if (const auto end = decode_journal_end(content->view())) ends_.emplace(core, *end);
    if (has_unwritten_slot(content->view())) unwritten_ends_.insert(core);
  }
  co_return Result<void>{};
}

io::Task<Result<void>> Replay::replay_core(std::size_t core, Guard guard) {
  std::array<JournalFile, 2> pair;
  for (std::size_t number = 0; number < pair.size(); ++number) {
    JournalFile& file = pair[number];
    file.path = join_path(join_path(root_, journal_directory_name), journal_file_name(core, number));
    auto content = co_await read_journal_file(files_, file.path);
    if (!content.has_value()) co_return failed(file.path, content.error());
    file.content = std::move(*content);
  }
  const auto end = ends_.find(core);
  auto scan = scan_journal(pair, end != ends_.end() ? std::optional(end->second) : std::nullopt);
  if (!scan.has_value()) co_return std::unexpected(scan.error());
  // End files are created before the guard, and removed after it.
  const bool has_end_file = end != ends_.end() || unwritten_ends_.contains(core);
  if (scan->keeps_end_file && !has_end_file && guard == Guard::present && !scan->unknown_loss.has_value())
    scan->unknown_loss =
        fmt::format("{}, which shows where the journal (the write-ahead log) ended, is missing or damaged",
                    join_path(root_, journal_end_name(core)));
  // The files cannot tell an earlier release's replay from a removal by hand.
  if (has_only_ends_)
    scan->unknown_loss = fmt::format(
        "the write-ahead journal {} is missing, although the files that record its end position still exist, so "
        "records may be lost (if you downgraded and the earlier release has replayed the journal without an error, "
        "nothing is lost, and `highwater accept-loss --all` opens the logs)",
        join_path(root_, journal_directory_name));
  if (scan->logs.empty() && !scan->unknown_loss.has_value()) co_return Result<void>{};
  status_ = co_await load_folders(scan->unknown_loss);
  if (!status_.has_value()) co_return status_;
  co_await find_moved_folders(*scan);
  const std::size_t conflicts = conflicts_;
  for (const std::size_t count : {logs_at_once, std::size_t{1}}) {
    io::TaskGroup workers(reactor_.ready());
    for (std::size_t i = 0; i < count; ++i) workers.spawn(replay_logs(*scan, count));
    co_await workers.drained();
  }
  // Entries that were not replayed may be the only copy. Without space for them, the start still goes on.
  for (std::size_t number = 0; number < pair.size() && conflicts_ != conflicts; ++number) {
    std::string path = join_path(root_, journal_file_name(core, number) + ".damaged");
    (void)co_await files_.replace_file(std::move(path), pair[number].content);
  }
  co_return status_;
}

io::Task<void> Replay::replay_logs(JournalScan& scan, std::size_t workers) {
  while (!scan.logs.empty() && status_.has_value()) {
    auto log = scan.logs.extract(scan.logs.begin());
    const auto found = by_id_.find(log.key());
    if (found == by_id_.end()) {
      // Its topic may be deleted. If it is still assigned, the broker finds the loss in the list of replicas.
      without_folder_ += journaled_replica_line(log.key());
      for (Folder& folder : folders_)
        if (!folder.topic_id.has_value() && folder.name.index == log.key().index)
          folder.evidence.unassigned =
              "the journal has entries that may belong to this log, but its topic id is unknown";
      continue;
    }
    Folder& folder = *found->second;
    if (folder.may_be_later_replica) {
      folder.evidence.unassigned = fmt::format("the journal in {} has entries that may belong to this log", root_);
      ++conflicts_;
      continue;
    }
    auto replayed = co_await replay_segment(files_, folder.path, log.mapped());
    if (!replayed.has_value()) {
      // File descriptors may be short, so a failure is final only for a single worker.
      if (workers > 1) {
        scan.logs.insert(std::move(log));
      } else {
        status_ = std::unexpected(std::move(replayed.error()));
      }
      break;
    }
    ++report_.logs;
    report_.bytes += replayed->bytes;
    folder.recovery_point = std::max(folder.recovery_point, replayed->recovery_point);
    folder.evidence.has_entries = folder.recovery_point.has_value();
    if (replayed->hole.has_value()) folder.evidence.hole = std::move(replayed->hole);
    if (replayed->conflict.has_value()) {
      folder.evidence.conflict = std::move(replayed->conflict);
      ++conflicts_;
    }
  }
}

// Without a hole this only saves work. So a full disk does not stop the start, and a checkpoint that is missing or
// damaged stays so: that is evidence too.
io::Task<Result<void>> Replay::raise_recovery_points(OffsetsByName raised, bool has_hole) {
  const std::string path = join_path(root_, recovery_point_checkpoint_name);
  const auto text = co_await files_.read_file(path, checkpoint_bytes_max);
  if (!text.has_value() && text.error() != IoError::not_found) co_return failed(path, text.error());
  Result<OffsetsByName> offsets = failure("it is missing");
  if (text.has_value()) offsets = parse_offset_checkpoint(as_text(text->view()));
  if (!offsets.has_value() && !has_hole) co_return Result<void>{};
  for (const auto& [name, offset] : offsets.value_or(OffsetsByName{})) raised[name] = std::max(raised[name], offset);
  Slice content = Slice::copy_of(as_bytes(offset_checkpoint_text(raised)));
  const auto written = co_await files_.replace_file(path, std::move(content));
  if (!written.has_value() && (has_hole || written.error() != IoError::no_space))
    co_return failed(path, written.error());
  co_return Result<void>{};
}

// All folders share each write.
io::Task<Result<void>> Replay::carry_out_verdicts() {
  using Kind = recovery::Verdict::Kind;
  std::vector<io::NewFile> markers;
  OffsetsByName raised;
  bool has_hole = false;
  for (const Folder& folder : folders_) {
    const recovery::LogEvidence evidence{.journal = folder.evidence};
    const recovery::Verdict verdict = recovery::decide(evidence);
    const std::string reason = describe(evidence, verdict, folder.path);
    if (verdict.kind != Kind::sound) report_.losses.push_back({folder.path, reason});
    has_hole = has_hole || verdict.kind == Kind::refused;
    for (const recovery::Action action : verdict.actions) {
      if (action == recovery::Action::write_marker) markers.push_back(suspect_marker(folder.path, reason));
      if (action == recovery::Action::raise_recovery_point)
        raised[{folder.name.topic, folder.name.index}] = *folder.recovery_point;
    }
  }
  io::IoStatus written;
  if (!markers.empty()) written = co_await files_.replace_files(std::move(markers));
  if (written.has_value() && !without_folder_.empty())
    written = co_await append_to_replica_list(files_, root_, without_folder_);
  if (!written.has_value()) co_return failed(root_, written.error());
  auto done = co_await raise_recovery_points(std::move(raised), has_hole);
  co_return done;
}

io::Task<Result<ReplayReport>> Replay::run(Listing listing, Guard guard) {
  if (has_name(listing, journal_replayed_name)) co_return report_;
  has_only_ends_ = listing.empty() && guard == Guard::absent;
  std::set<std::size_t> cores;
  for (const io::DirectoryEntry& entry : listing)
    if (const auto core = parse_journal_file_name(entry.name)) cores.insert(*core);
  Result<void> done = co_await read_ends();
  for (const auto& [core, end] : ends_) cores.insert(core);
  // The guard is created after the first files, and removed before them.
  if (done.has_value() && cores.empty() && guard == Guard::present)
    done = co_await load_folders(join_path(root_, journal_directory_name) + " is missing or empty");
  for (const std::size_t core : cores)
    if (done.has_value()) done = co_await replay_core(core, guard);
  if (done.has_value() && has_folders_) done = co_await carry_out_verdicts();
  if (!done.has_value()) co_return std::unexpected(done.error());
  co_return report_;
}

std::optional<std::string> spare_name_of(const io::DirectoryEntry& entry) {
  const auto journal = parse_journal_file_name(entry.name);
  if (entry.is_directory || !journal.has_value() || *journal >= journals_max) return std::nullopt;
  for (std::size_t number = 0; number < 2; ++number)
    if (entry.name == journal_file_name(*journal, number)) return journal_spare_name(*journal, number);
  return std::nullopt;
}

// A journal that lacks some of its files would look damaged, so it is marked as replayed first. A rename does that also
// on a full disk.
io::Task<io::IoStatus> remove_journal_directory(io::FileSystem& files, std::string root, Listing listing,
                                                Spares spares) {
  const std::string directory = join_path(root, journal_directory_name);
  io::IoStatus done;
  if (!listing.empty() && !has_name(listing, journal_replayed_name)) {
    std::string last = join_path(directory, listing.back().name);  // a notice, unless the creation was interrupted
    listing.pop_back();
    done = co_await files.rename(std::move(last), join_path(directory, journal_replayed_name));
  }
  if (done.has_value()) done = co_await files.sync_directory(directory);
  for (const io::DirectoryEntry& entry : listing) {
    if (!done.has_value() || entry.name == journal_replayed_name) continue;
    const std::string path = join_path(directory, entry.name);
    const auto spare = spare_name_of(entry);
    if (spares == Spares::keep && spare.has_value()) (void)co_await files.rename(path, join_path(root, *spare));
    done = co_await files.remove_tree(path);
    if (!done.has_value() && done.error() == IoError::not_found) done = {};
  }
  if (done.has_value()) done = co_await files.sync_directory(directory);
  if (done.has_value()) done = co_await files.remove_tree(directory);
  co_return done;
}

}  // namespace

io::Task<Result<ReplayReport>> replay_journal(io::Reactor& reactor, Logger logger, std::string root, OnLoss on_loss,
                                              std::vector<std::string> all_roots) {
  const Instant started = reactor.now();
  const bool has_room = co_await has_room_for_spares(reactor.files(), root);
  if (!has_room) co_await remove_spares(reactor.files(), root, 0);
  const std::string directory = join_path(root, journal_directory_name);
  const auto listing = co_await reactor.files().list(directory);
  if (!listing.has_value() && listing.error() != IoError::not_found) co_return failed(directory, listing.error());
  Result<ReplayReport> report;
  const auto guard = co_await reactor.files().list(join_path(root, journal_guard_name));
  const auto exists = co_await has_journal(reactor.files(), root);
  if (!exists.has_value()) co_return failed(root, exists.error());
  if (*exists) {
    Replay replay(reactor, root, std::move(all_roots));
    Listing names = listing.value_or(Listing{});
    const Guard guarded = guard.has_value() ? Guard::present : Guard::absent;
    report = co_await replay.run(std::move(names), guarded);
    if (!report.has_value())
      co_return failure(
          fmt::format("{}. Do not remove {}, which holds acknowledged records", report.error().text, directory));
    logger.info("Replayed the journal in {}: {} bytes for {} logs in {} ms", root, report->bytes, report->logs,
                (reactor.now() - started).ms());
  }
  for (const JournalLoss& loss : report->losses) logger.error("{} may lack records: {}", loss.folder, loss.reason);
  if (on_loss == OnLoss::keep_journal && !report->losses.empty()) co_return report;
  // A damaged file may lie on bad sectors.
  const Spares spares = report->losses.empty() ? Spares::keep : Spares::remove;
  const auto removed = co_await remove_journal(reactor.files(), root, spares);
  if (!removed.has_value()) co_return std::unexpected(removed.error());
  co_return report;
}

io::Task<bool> has_clean_marker(io::FileSystem& files, std::string root) {
  const auto marker = co_await files.read_file(join_path(root, clean_shutdown_name), small_text_bytes_max);
  co_return marker.has_value();
}

io::Task<Result<void>> remove_journal(io::FileSystem& files, std::string root, Spares spares) {
  const std::string directory = join_path(root, journal_directory_name);
  const std::string guard = join_path(root, journal_guard_name);
  const auto listing = co_await files.list(directory);
  if (!listing.has_value() && listing.error() != IoError::not_found) co_return failed(directory, listing.error());
  // Beside a journal, a real marker goes too: the logs must be recovered after a replay.
  const auto exists = co_await has_journal(files, root);
  if (!exists.has_value()) co_return failed(root, exists.error());
  if (!*exists) co_return Result<void>{};
  const auto ends = co_await list_ends(files, root);
  if (!ends.has_value()) co_return failed(root, ends.error());
  auto done = co_await files.remove(guard);
  if (!done.has_value() && done.error() != IoError::not_found) co_return failed(guard, done.error());
  done = co_await files.sync_directory(root);
  for (const std::size_t core : *ends)
    if (done.has_value()) done = co_await files.remove(join_path(root, journal_end_name(core)));
  if (done.has_value() && !ends->empty()) done = co_await files.sync_directory(root);
  if (done.has_value() && listing.has_value()) {
    const bool has_room = co_await has_room_for_spares(files, root);
    if (!has_room) spares = Spares::remove;
    done = co_await remove_journal_directory(files, root, *listing, spares);
    if (done.has_value()) done = co_await files.sync_directory(root);
  }
  if (!done.has_value())
    co_return failure(
        fmt::format("{} cannot be removed: {}; it must be a directory that the broker owns, and not a mount point",
                    directory, io::io_error_text(done.error())));
  co_return Result<void>{};
}

}  // namespace highwater::engine
