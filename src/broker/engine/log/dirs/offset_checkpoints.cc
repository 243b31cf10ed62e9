#include "broker/engine/log/dirs/offset_checkpoints.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <unordered_set>

#include "broker/engine/log/storage/file_names.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::engine {

using io::IoError;

namespace {

constexpr std::size_t entries_per_slice = 1000;  // between yields (rule L1)

Failure checkpoint_failure(const std::string& path, IoError error) {
  return {fmt::format("{}: {}", path, io::io_error_text(error))};
}

}  // namespace

std::uint32_t OffsetCheckpoint::checksum() const { return crypto::crc32c(as_bytes(offset_checkpoint_text(offsets))); }

OffsetCheckpoints::OffsetCheckpoints(io::Reactor& reactor, Logger logger, std::vector<std::string> roots,
                                     std::deque<ManifestWriter>& manifests, const std::vector<bool>& offline)
    : reactor_(reactor),
      logger_(std::move(logger)),
      roots_(std::move(roots)),
      manifests_(manifests),
      offline_(offline),
      files_(roots_.size()),
      tasks_(reactor.ready()) {}

io::Task<Result<void>> OffsetCheckpoints::read(std::size_t number, OffsetCopies copies) {
  Files& checkpoints = files_[number];
  for (const auto& [checkpoint, copy] : {std::pair(&checkpoints.protected_starts, &copies.log_starts),
                                         std::pair(&checkpoints.protected_compacted, &copies.compacted)}) {
    if (!copy->has_value()) continue;
    checkpoint->offsets = std::move(**copy);
    checkpoint->on_disk = OnDisk::current;
  }
  for (Checkpoint* checkpoint :
       {&checkpoints.recovery_points, &checkpoints.high_watermarks, &checkpoints.log_starts, &checkpoints.compacted,
        &checkpoints.protected_starts, &checkpoints.protected_compacted}) {
    if (checkpoint->on_disk == OnDisk::current) continue;
    const auto done = co_await read_offsets(number, *checkpoint);
    if (!done.has_value()) co_return done;
  }
  if (checkpoints.protected_starts.on_disk != OnDisk::current && !checkpoints.log_starts.offsets.empty()) {
    checkpoints.protected_starts.offsets = checkpoints.log_starts.offsets;
    checkpoints.protected_starts.on_disk = OnDisk::unknown;
  }
  // An offset that is too high would let the cleaner remove tombstones without the records that they delete.
  if (checkpoints.protected_compacted.on_disk == OnDisk::current) {
    const OffsetsByName& confirmed = checkpoints.protected_compacted.offsets;
    for (auto& [name, offset] : checkpoints.compacted.offsets) {
      const auto found = confirmed.find(name);
      const Offset limit = found == confirmed.end() ? 0 : found->second;
      if (offset > limit) checkpoints.compacted.on_disk = OnDisk::unknown;
      offset = std::min(offset, limit);
    }
  }
  co_return Result<void>{};
}

OffsetCopies OffsetCheckpoints::copies(std::size_t number) const {
  const auto copy_of = [](const Checkpoint& checkpoint) {
    return checkpoint.on_disk == OnDisk::current ? std::optional(checkpoint.offsets) : std::nullopt;
  };
  return {copy_of(files_[number].protected_starts), copy_of(files_[number].protected_compacted)};
}

io::Task<Result<void>> OffsetCheckpoints::read_offsets(std::size_t number, Checkpoint& checkpoint) {
  const std::string path = join_path(roots_[number], checkpoint.name);
  auto text = co_await reactor_.files().read_file(path, checkpoint_bytes_max);
  if (!text.has_value() && text.error() == IoError::not_found) {
    checkpoint.on_disk = OnDisk::absent;
    co_return Result<void>{};
  }
  if (!text.has_value()) co_return std::unexpected(checkpoint_failure(path, text.error()));
  const std::string_view content = as_text(text->view());
  auto parsed = checkpoint.copy.has_value() ? parse_protected_checkpoint(content) : parse_offset_checkpoint(content);
  // As Kafka: a checkpoint that cannot be read counts as absent, and its logs are recovered from their beginning.
  if (!parsed.has_value()) {
    logger_.warn("The checkpoint {} cannot be used: {}", path, parsed.error().text);
    co_return Result<void>{};
  }
  checkpoint.offsets = std::move(*parsed);
  checkpoint.on_disk = OnDisk::current;
  co_return Result<void>{};
}

io::Task<Result<void>> OffsetCheckpoints::restore_ends(std::size_t number) {
  for (Checkpoint* checkpoint : {&files_[number].recovery_points, &files_[number].high_watermarks}) {
    const std::string file = join_path(roots_[number], checkpoint->name);
    if (checkpoint->on_disk == OnDisk::absent) {
      const auto created = co_await reactor_.files().open(file, io::OpenMode::create);
      if (!created.has_value()) co_return std::unexpected(checkpoint_failure(file, created.error()));
    } else if (checkpoint->on_disk == OnDisk::unknown) {
      const auto written = co_await write_offsets(number, *checkpoint, checkpoint->offsets);
      if (!written.has_value()) co_return written;
    }
  }
  co_return Result<void>{};
}

io::Task<OffsetCheckpoints::Lock> OffsetCheckpoints::lock() {
  while (is_locked_) {
    auto [promise, future] = reactor_.make_future<io::Done>();
    lock_waiters_.push_back(std::move(promise));
    co_await std::move(future);
  }
  is_locked_ = true;
  co_return Lock(*this);
}

// Wakes all waiters, because some may have been cancelled.
void OffsetCheckpoints::unlock() {
  is_locked_ = false;
  for (io::Promise<io::Done>& waiter : std::exchange(lock_waiters_, {})) waiter.complete({});
}

io::Task<Result<void>> OffsetCheckpoints::write_offsets(std::size_t number, Checkpoint& checkpoint,
                                                        OffsetsByName offsets) {
  if (checkpoint.on_disk == OnDisk::current && checkpoint.offsets == offsets) co_return Result<void>{};
  auto writing =
      checkpoint.copy.has_value() ? write_copy(number, checkpoint, offsets) : write_file(number, checkpoint, offsets);
  auto written = co_await std::move(writing);
  if (written.has_value()) checkpoint.offsets = std::move(offsets);
  co_return written;
}

io::Task<Result<void>> OffsetCheckpoints::write_file(std::size_t number, Checkpoint& checkpoint,
                                                     const OffsetsByName& offsets) {
  checkpoint.on_disk = OnDisk::unknown;  // stays so if the write fails or is cancelled
  CheckpointText text(offsets);
  while (text.add_lines(entries_per_slice)) co_await reactor_.sleep_until(reactor_.now());
  const std::string path = join_path(roots_[number], checkpoint.name);
  Slice content = Slice::copy_of(as_bytes(text.text()));
  auto replaced = co_await reactor_.files().replace_file(path, std::move(content));
  if (!replaced.has_value()) co_return std::unexpected(checkpoint_failure(path, replaced.error()));
  checkpoint.on_disk = OnDisk::current;
  co_return Result<void>{};
}

io::Task<Result<void>> OffsetCheckpoints::write_copy(std::size_t number, Checkpoint& checkpoint,
                                                     const OffsetsByName& offsets) {
  const bool is_known = std::exchange(checkpoint.on_disk, OnDisk::unknown) == OnDisk::current;
  const std::string lines =
      is_known ? change_lines(*checkpoint.copy, checkpoint.offsets, offsets) : copy_lines(*checkpoint.copy, offsets);
  const auto appended = co_await manifests_[number].append(lines);
  if (!appended.has_value())
    co_return std::unexpected(checkpoint_failure(join_path(roots_[number], replica_list_name), appended.error()));
  checkpoint.on_disk = OnDisk::current;
  co_return Result<void>{};
}

io::Task<Result<void>> OffsetCheckpoints::write_all(Checkpoint Files::* which,
                                                    std::vector<OffsetsByName> by_directory) {
  for (std::size_t i = 0; i < roots_.size(); ++i) {
    if (offline_[i]) continue;
    auto written = co_await write_offsets(i, files_[i].*which, std::move(by_directory[i]));
    if (!written.has_value()) co_return written;
  }
  co_return Result<void>{};
}

void OffsetCheckpoints::forget(LogName name, Reply<Result<void>> reply) {
  forgotten_.push_back({std::move(name), std::move(reply)});
  if (!forgetting_) tasks_.spawn(write_forgotten());
}

// Batches requests, so that the partitions of a topic share one write.
io::Task<void> OffsetCheckpoints::write_forgotten() {
  forgetting_ = true;
  while (!forgotten_.empty()) {
    const Lock held = co_await lock();
    std::vector<Forgotten> some = std::exchange(forgotten_, {});
    auto done = co_await write_without(some, &Files::recovery_points);
    if (done.has_value()) done = co_await write_without(some, &Files::high_watermarks);
    if (done.has_value()) done = co_await write_without(some, &Files::protected_starts);
    if (done.has_value()) done = co_await write_without(some, &Files::log_starts);
    if (done.has_value()) done = co_await write_without(some, &Files::compacted);
    for (Forgotten& one : some) one.reply.complete(done);
  }
  forgetting_ = false;
}

io::Task<Result<void>> OffsetCheckpoints::write_without(const std::vector<Forgotten>& forgotten,
                                                        Checkpoint Files::* which) {
  std::vector<std::optional<OffsetsByName>> left(roots_.size());
  for (const Forgotten& one : forgotten) {
    const Checkpoint& checkpoint = files_[one.name.directory].*which;
    const std::pair key{one.name.topic, one.name.index};
    // After a failed write the file may still contain the entry.
    if (checkpoint.on_disk != OnDisk::unknown && !checkpoint.offsets.contains(key)) continue;
    std::optional<OffsetsByName>& offsets = left[one.name.directory];
    if (!offsets.has_value()) offsets = checkpoint.offsets;
    offsets->erase(key);
  }
  for (std::size_t i = 0; i < roots_.size(); ++i) {
    if (!left[i].has_value() || offline_[i]) continue;
    auto written = co_await write_offsets(i, files_[i].*which, std::move(*left[i]));
    if (!written.has_value()) co_return written;
  }
  co_return Result<void>{};
}

void OffsetCheckpoints::raise_log_starts(std::vector<LogPosition> logs, Reply<Result<void>> reply) {
  raised_.push_back({std::move(logs), std::move(reply)});
  if (!raising_) tasks_.spawn(write_raised());
}

io::Task<void> OffsetCheckpoints::write_raised() {
  raising_ = true;
  while (!raised_.empty()) {
    const Lock held = co_await lock();
    std::vector<Raised> some = std::exchange(raised_, {});
    auto done = co_await write_log_starts_of(some, &Files::protected_starts);
    if (done.has_value()) done = co_await write_log_starts_of(some, &Files::log_starts);
    for (Raised& one : some) one.reply.complete(done);
  }
  raising_ = false;
}

// A request may be older than the last full checkpoint, so a start offset is never lowered.
io::Task<Result<void>> OffsetCheckpoints::write_log_starts_of(const std::vector<Raised>& raised,
                                                              Checkpoint Files::* which) {
  std::vector<std::optional<OffsetsByName>> next(roots_.size());
  for (const Raised& one : raised) {
    for (const LogPosition& log : one.logs) {
      const Checkpoint& checkpoint = files_[log.directory].*which;
      if (log.log_start <= (checkpoint.copy.has_value() ? 0 : log.first_segment)) continue;
      std::optional<OffsetsByName>& offsets = next[log.directory];
      if (!offsets.has_value()) offsets = checkpoint.offsets;
      Offset& start = (*offsets)[{log.topic, log.index}];
      start = std::max(start, log.log_start);
    }
  }
  for (std::size_t i = 0; i < roots_.size(); ++i) {
    if (!next[i].has_value() || offline_[i]) continue;
    auto written = co_await write_offsets(i, files_[i].*which, std::move(*next[i]));
    if (!written.has_value()) co_return written;
  }
  co_return Result<void>{};
}

void OffsetCheckpoints::lower_ends(LogEnd log, Reply<Result<void>> reply) {
  lowered_.push_back({std::move(log), std::move(reply)});
  if (!lowering_) tasks_.spawn(write_lowered());
}

io::Task<void> OffsetCheckpoints::write_lowered() {
  lowering_ = true;
  while (!lowered_.empty()) {
    const Lock held = co_await lock();
    std::vector<Lowered> some = std::exchange(lowered_, {});
    auto done = co_await write_lower(some, &Files::recovery_points);
    if (done.has_value()) done = co_await write_lower(some, &Files::high_watermarks);
    if (done.has_value()) done = co_await write_lower(some, &Files::protected_starts);
    if (done.has_value()) done = co_await write_lower(some, &Files::log_starts);
    if (done.has_value()) done = co_await write_lower(some, &Files::compacted);
    for (Lowered& one : some) one.reply.complete(done);
  }
  lowering_ = false;
}

io::Task<Result<void>> OffsetCheckpoints::write_lower(const std::vector<Lowered>& lowered, Checkpoint Files::* which) {
  std::vector<std::optional<OffsetsByName>> next(roots_.size());
  const bool holds_starts = which == &Files::log_starts || which == &Files::protected_starts;
  for (const Lowered& one : lowered) {
    if (one.log.of == (holds_starts ? LogEnd::Of::all_but_start : LogEnd::Of::start)) continue;
    const LogName& log = one.log.name;
    if ((files_[log.directory].*which).on_disk == OnDisk::absent) continue;
    std::optional<OffsetsByName>& offsets = next[log.directory];
    if (!offsets.has_value()) offsets = (files_[log.directory].*which).offsets;
    const auto known = offsets->find({log.topic, log.index});
    if (known != offsets->end()) known->second = std::min(known->second, one.log.end);
  }
  for (std::size_t i = 0; i < roots_.size(); ++i) {
    if (!next[i].has_value() || offline_[i]) continue;
    auto written = co_await write_offsets(i, files_[i].*which, std::move(*next[i]));
    if (!written.has_value()) co_return written;
  }
  co_return Result<void>{};
}

// Changes the entries in place: with many logs, building the map again would cost far more.
io::Task<Result<void>> OffsetCheckpoints::write_ends(Checkpoint Files::* which, const std::vector<LogPosition>& logs,
                                                     Offset LogPosition::* end, Others others) {
  std::vector<std::unordered_set<const Offset*>> named(roots_.size());
  std::vector<OffsetsByName::iterator> hints;  // the partitions of a topic come in their order
  hints.reserve(roots_.size());
  for (std::size_t i = 0; i < roots_.size(); ++i) {
    OffsetsByName& offsets = (files_[i].*which).offsets;
    hints.push_back(offsets.end());
    if (others == Others::removed) named[i].reserve(offsets.size());
  }
  std::size_t visited = 0;
  std::pair<std::string, std::int32_t> key;
  for (const LogPosition& log : logs) {
    Checkpoint& checkpoint = files_[log.directory].*which;
    key.first = log.topic;
    key.second = log.index;
    const std::size_t size_before = checkpoint.offsets.size();
    const auto at = checkpoint.offsets.try_emplace(hints[log.directory], key, log.*end);
    hints[log.directory] = std::next(at);
    if (std::exchange(at->second, log.*end) != log.*end || checkpoint.offsets.size() != size_before)
      checkpoint.on_disk = OnDisk::unknown;
    if (others == Others::removed) named[log.directory].insert(&at->second);
    if (++visited % entries_per_slice == 0) co_await reactor_.sleep_until(reactor_.now());
  }
  for (std::size_t i = 0; i < roots_.size(); ++i) {
    Checkpoint& checkpoint = files_[i].*which;
    if (others == Others::removed && named[i].size() != checkpoint.offsets.size()) {
      std::erase_if(checkpoint.offsets,
                    [&kept = named[i]](const auto& entry) { return !kept.contains(&entry.second); });
      checkpoint.on_disk = OnDisk::unknown;
    }
  }
  for (std::size_t i = 0; i < roots_.size(); ++i) {
    Checkpoint& checkpoint = files_[i].*which;
    if (offline_[i] || checkpoint.on_disk == OnDisk::current) continue;
    auto written = co_await write_file(i, checkpoint, checkpoint.offsets);
    if (!written.has_value()) co_return written;
  }
  co_return Result<void>{};
}

io::Task<Result<void>> OffsetCheckpoints::write_recovery_points(const std::vector<LogPosition>& logs) {
  return write_ends(&Files::recovery_points, logs, &LogPosition::recovery_point, Others::removed);
}

io::Task<Result<void>> OffsetCheckpoints::write_high_watermarks(const std::vector<LogPosition>& logs) {
  return write_ends(&Files::high_watermarks, logs, &LogPosition::high_watermark, Others::removed);
}

io::Task<Result<void>> OffsetCheckpoints::update_high_watermarks(const std::vector<LogPosition>& logs) {
  return write_ends(&Files::high_watermarks, logs, &LogPosition::high_watermark, Others::kept);
}

io::Task<std::vector<OffsetsByName>> OffsetCheckpoints::starts_of(const std::vector<LogPosition>& logs,
                                                                  Checkpoint Files::* which) const {
  std::vector<OffsetsByName> offsets(roots_.size());
  std::size_t visited = 0;
  for (const LogPosition& log : logs) {
    // The start may have been raised since the positions were collected.
    const Checkpoint& known = files_[log.directory].*which;
    const auto raised = known.offsets.empty() ? known.offsets.end() : known.offsets.find({log.topic, log.index});
    const Offset start = raised == known.offsets.end() ? log.log_start : std::max(log.log_start, raised->second);
    if (start > (known.copy.has_value() ? 0 : log.first_segment))
      offsets[log.directory][{log.topic, log.index}] = start;
    if (++visited % entries_per_slice == 0) co_await reactor_.sleep_until(reactor_.now());
  }
  co_return offsets;
}

io::Task<Result<void>> OffsetCheckpoints::write_log_starts(const std::vector<LogPosition>& logs) {
  std::vector<OffsetsByName> offsets = co_await starts_of(logs, &Files::protected_starts);
  auto written = co_await write_all(&Files::protected_starts, std::move(offsets));
  if (!written.has_value()) co_return written;
  offsets = co_await starts_of(logs, &Files::log_starts);
  written = co_await write_all(&Files::log_starts, std::move(offsets));
  co_return written;
}

// Does not create an empty file.
io::Task<Result<void>> OffsetCheckpoints::write_compacted(const std::vector<LogPosition>& logs) {
  std::vector<OffsetsByName> offsets(roots_.size());
  for (const LogPosition& log : logs)
    if (log.compacted_to.has_value()) offsets[log.directory][{log.topic, log.index}] = *log.compacted_to;
  for (std::size_t i = 0; i < roots_.size(); ++i) {
    Checkpoint& checkpoint = files_[i].compacted;
    if (offline_[i] || (offsets[i].empty() && checkpoint.on_disk == OnDisk::absent)) continue;
    auto written = co_await write_offsets(i, checkpoint, std::move(offsets[i]));
    if (written.has_value()) written = co_await protect_compacted(i);
    if (!written.has_value()) co_return written;
  }
  co_return Result<void>{};
}

// The lower of the two offsets counts, so this copy need not follow when entries are lowered or removed.
io::Task<Result<void>> OffsetCheckpoints::protect_compacted(std::size_t number) {
  Files& checkpoints = files_[number];
  auto written = co_await write_offsets(number, checkpoints.protected_compacted, checkpoints.compacted.offsets);
  co_return written;
}

void OffsetCheckpoints::note_compacted(LogEnd log, Reply<Result<void>> reply) {
  tasks_.spawn(write_compacted_of(std::move(log), std::move(reply)));
}

io::Task<void> OffsetCheckpoints::write_compacted_of(LogEnd log, Reply<Result<void>> reply) {
  const Lock held = co_await lock();
  const std::size_t number = log.name.directory;
  Result<void> done;
  if (!offline_[number]) {
    Checkpoint& checkpoint = files_[number].compacted;
    OffsetsByName offsets = checkpoint.offsets;
    offsets[{log.name.topic, log.name.index}] = log.end;
    done = co_await write_offsets(number, checkpoint, std::move(offsets));
    if (done.has_value()) done = co_await protect_compacted(number);
  }
  reply.complete(done);
}

}  // namespace highwater::engine
