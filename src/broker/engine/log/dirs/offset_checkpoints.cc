#include "broker/engine/log/dirs/offset_checkpoints.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <unordered_set>

#include "broker/engine/log/storage/files/file_names.h"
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

OffsetCheckpoints::OffsetCheckpoints(io::Reactor& reactor, Logger logger, std::size_t number, std::string root,
                                     ManifestWriter& manifest)
    : reactor_(reactor),
      logger_(std::move(logger)),
      number_(number),
      root_(std::move(root)),
      manifest_(manifest),
      tasks_(reactor.ready()) {}

io::Task<Result<void>> OffsetCheckpoints::read(OffsetCopies copies) {
  for (const auto& [checkpoint, copy] : {std::pair(&files_.protected_starts, &copies.log_starts),
                                         std::pair(&files_.protected_compacted, &copies.compacted)}) {
    if (!copy->has_value()) continue;
    checkpoint->offsets = std::move(**copy);
    checkpoint->on_disk = OnDisk::current;
  }
  for (Checkpoint* checkpoint : {&files_.recovery_points, &files_.high_watermarks, &files_.log_starts,
                                 &files_.compacted, &files_.protected_starts, &files_.protected_compacted}) {
    if (checkpoint->on_disk == OnDisk::current) continue;
    const auto done = co_await read_offsets(*checkpoint);
    if (!done.has_value()) co_return done;
  }
  if (files_.protected_starts.on_disk != OnDisk::current && !files_.log_starts.offsets.empty()) {
    files_.protected_starts.offsets = files_.log_starts.offsets;
    files_.protected_starts.on_disk = OnDisk::unknown;
  }
  // An offset that is too high would let the cleaner remove tombstones without the records that they delete.
  if (files_.protected_compacted.on_disk == OnDisk::current) {
    const OffsetsByName& confirmed = files_.protected_compacted.offsets;
    for (auto& [name, offset] : files_.compacted.offsets) {
      const auto found = confirmed.find(name);
      const Offset limit = found == confirmed.end() ? 0 : found->second;
      if (offset > limit) files_.compacted.on_disk = OnDisk::unknown;
      offset = std::min(offset, limit);
    }
  }
  co_return Result<void>{};
}

OffsetCopies OffsetCheckpoints::copies() const {
  const auto copy_of = [](const Checkpoint& checkpoint) {
    return checkpoint.on_disk == OnDisk::current ? std::optional(checkpoint.offsets) : std::nullopt;
  };
  return {copy_of(files_.protected_starts), copy_of(files_.protected_compacted)};
}

io::Task<Result<void>> OffsetCheckpoints::read_offsets(Checkpoint& checkpoint) {
  const std::string path = join_path(root_, checkpoint.name);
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

io::Task<Result<void>> OffsetCheckpoints::restore_ends() {
  for (Checkpoint* checkpoint : {&files_.recovery_points, &files_.high_watermarks}) {
    const std::string file = join_path(root_, checkpoint->name);
    if (checkpoint->on_disk == OnDisk::absent) {
      const auto created = co_await reactor_.files().open(file, io::OpenMode::create);
      if (!created.has_value()) co_return std::unexpected(checkpoint_failure(file, created.error()));
    } else if (checkpoint->on_disk == OnDisk::unknown) {
      const auto written = co_await write_offsets(*checkpoint, checkpoint->offsets);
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

std::optional<OffsetCheckpoints::Lock> OffsetCheckpoints::try_lock() {
  if (std::exchange(is_locked_, true)) return std::nullopt;
  return Lock(*this);
}

// Wakes all waiters, because some may have been cancelled.
void OffsetCheckpoints::unlock() {
  is_locked_ = false;
  for (io::Promise<io::Done>& waiter : std::exchange(lock_waiters_, {})) waiter.complete({});
}

io::Task<Result<void>> OffsetCheckpoints::write_offsets(Checkpoint& checkpoint, OffsetsByName offsets) {
  if (is_offline_ || (checkpoint.on_disk == OnDisk::current && checkpoint.offsets == offsets)) co_return Result<void>{};
  auto writing = checkpoint.copy.has_value() ? write_copy(checkpoint, offsets) : write_file(checkpoint, offsets);
  auto written = co_await std::move(writing);
  if (written.has_value()) checkpoint.offsets = std::move(offsets);
  co_return written;
}

io::Task<Result<void>> OffsetCheckpoints::write_file(Checkpoint& checkpoint, const OffsetsByName& offsets) {
  checkpoint.on_disk = OnDisk::unknown;  // stays so if the write fails or is cancelled
  CheckpointText text(offsets);
  while (text.add_lines(entries_per_slice)) co_await reactor_.sleep_until(reactor_.now());
  const std::string path = join_path(root_, checkpoint.name);
  Slice content = Slice::copy_of(as_bytes(text.text()));
  auto replaced = co_await reactor_.files().replace_file(path, std::move(content));
  if (!replaced.has_value()) co_return std::unexpected(checkpoint_failure(path, replaced.error()));
  checkpoint.on_disk = OnDisk::current;
  co_return Result<void>{};
}

io::Task<Result<void>> OffsetCheckpoints::write_copy(Checkpoint& checkpoint, const OffsetsByName& offsets) {
  const bool is_known = std::exchange(checkpoint.on_disk, OnDisk::unknown) == OnDisk::current;
  const std::string lines =
      is_known ? change_lines(*checkpoint.copy, checkpoint.offsets, offsets) : copy_lines(*checkpoint.copy, offsets);
  const auto appended = co_await manifest_.append(lines);
  if (!appended.has_value())
    co_return std::unexpected(checkpoint_failure(join_path(root_, replica_list_name), appended.error()));
  checkpoint.on_disk = OnDisk::current;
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
  Checkpoint& checkpoint = files_.*which;
  std::optional<OffsetsByName> offsets;
  for (const Forgotten& one : forgotten) {
    const std::pair key{one.name.topic, one.name.index};
    // After a failed write the file may still contain the entry.
    if (checkpoint.on_disk != OnDisk::unknown && !checkpoint.offsets.contains(key)) continue;
    if (!offsets.has_value()) offsets = checkpoint.offsets;
    offsets->erase(key);
  }
  if (!offsets.has_value()) co_return Result<void>{};
  auto written = co_await write_offsets(checkpoint, std::move(*offsets));
  co_return written;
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
  Checkpoint& checkpoint = files_.*which;
  std::optional<OffsetsByName> offsets;
  for (const Raised& one : raised) {
    for (const LogPosition& log : one.logs) {
      if (log.log_start <= (checkpoint.copy.has_value() ? 0 : log.first_segment)) continue;
      if (!offsets.has_value()) offsets = checkpoint.offsets;
      Offset& start = (*offsets)[{log.topic, log.index}];
      start = std::max(start, log.log_start);
    }
  }
  if (!offsets.has_value()) co_return Result<void>{};
  auto written = co_await write_offsets(checkpoint, std::move(*offsets));
  co_return written;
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
  Checkpoint& checkpoint = files_.*which;
  std::optional<OffsetsByName> offsets;
  const bool holds_starts = which == &Files::log_starts || which == &Files::protected_starts;
  for (const Lowered& one : lowered) {
    if (one.log.of == (holds_starts ? LogEnd::Of::all_but_start : LogEnd::Of::start)) continue;
    const LogName& log = one.log.name;
    if (checkpoint.on_disk == OnDisk::absent) continue;
    if (!offsets.has_value()) offsets = checkpoint.offsets;
    const auto known = offsets->find({log.topic, log.index});
    if (known != offsets->end()) known->second = std::min(known->second, one.log.end);
  }
  if (!offsets.has_value()) co_return Result<void>{};
  auto written = co_await write_offsets(checkpoint, std::move(*offsets));
  co_return written;
}

// Changes the entries in place: with many logs, building the map again would cost far more.
io::Task<Result<void>> OffsetCheckpoints::write_ends(Checkpoint Files::* which, const std::vector<LogPosition>& logs,
                                                     Offset LogPosition::* end, Others others) {
  Checkpoint& checkpoint = files_.*which;
  std::unordered_set<const Offset*> named;
  if (others == Others::removed) named.reserve(checkpoint.offsets.size());
  auto hint = checkpoint.offsets.end();  // the partitions of a topic come in their order
  std::size_t visited = 0;
  std::pair<std::string, std::int32_t> key;
  for (const LogPosition& log : logs) {
    if (log.directory != number_) continue;
    key.first = log.topic;
    key.second = log.index;
    const std::size_t size_before = checkpoint.offsets.size();
    const auto at = checkpoint.offsets.try_emplace(hint, key, log.*end);
    hint = std::next(at);
    if (std::exchange(at->second, log.*end) != log.*end || checkpoint.offsets.size() != size_before)
      checkpoint.on_disk = OnDisk::unknown;
    if (others == Others::removed) named.insert(&at->second);
    if (++visited % entries_per_slice == 0) co_await reactor_.sleep_until(reactor_.now());
  }
  if (others == Others::removed && named.size() != checkpoint.offsets.size()) {
    std::erase_if(checkpoint.offsets, [&named](const auto& entry) { return !named.contains(&entry.second); });
    checkpoint.on_disk = OnDisk::unknown;
  }
  if (is_offline_ || checkpoint.on_disk == OnDisk::current) co_return Result<void>{};
  auto written = co_await write_file(checkpoint, checkpoint.offsets);
  co_return written;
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

io::Task<OffsetsByName> OffsetCheckpoints::starts_of(const std::vector<LogPosition>& logs,
                                                     Checkpoint Files::* which) const {
  OffsetsByName offsets;
  std::size_t visited = 0;
  for (const LogPosition& log : logs) {
    if (log.directory != number_) continue;
    // The start may have been raised since the positions were collected.
    const Checkpoint& known = files_.*which;
    const auto raised = known.offsets.empty() ? known.offsets.end() : known.offsets.find({log.topic, log.index});
    const Offset start = raised == known.offsets.end() ? log.log_start : std::max(log.log_start, raised->second);
    if (start > (known.copy.has_value() ? 0 : log.first_segment)) offsets[{log.topic, log.index}] = start;
    if (++visited % entries_per_slice == 0) co_await reactor_.sleep_until(reactor_.now());
  }
  co_return offsets;
}

io::Task<Result<void>> OffsetCheckpoints::write_log_starts(const std::vector<LogPosition>& logs) {
  OffsetsByName offsets = co_await starts_of(logs, &Files::protected_starts);
  auto written = co_await write_offsets(files_.protected_starts, std::move(offsets));
  if (!written.has_value()) co_return written;
  offsets = co_await starts_of(logs, &Files::log_starts);
  written = co_await write_offsets(files_.log_starts, std::move(offsets));
  co_return written;
}

// Does not create an empty file.
io::Task<Result<void>> OffsetCheckpoints::write_compacted(const std::vector<LogPosition>& logs) {
  OffsetsByName offsets;
  for (const LogPosition& log : logs)
    if (log.directory == number_ && log.compacted_to.has_value()) offsets[{log.topic, log.index}] = *log.compacted_to;
  if (offsets.empty() && files_.compacted.on_disk == OnDisk::absent) co_return Result<void>{};
  auto written = co_await write_offsets(files_.compacted, std::move(offsets));
  if (written.has_value()) written = co_await protect_compacted();
  co_return written;
}

// The lower of the two offsets counts, so this copy need not follow when entries are lowered or removed.
io::Task<Result<void>> OffsetCheckpoints::protect_compacted() {
  auto written = co_await write_offsets(files_.protected_compacted, files_.compacted.offsets);
  co_return written;
}

void OffsetCheckpoints::note_compacted(LogEnd log, Reply<Result<void>> reply) {
  tasks_.spawn(write_compacted_of(std::move(log), std::move(reply)));
}

io::Task<void> OffsetCheckpoints::write_compacted_of(LogEnd log, Reply<Result<void>> reply) {
  const Lock held = co_await lock();
  OffsetsByName offsets = files_.compacted.offsets;
  offsets[{log.name.topic, log.name.index}] = log.end;
  auto done = co_await write_offsets(files_.compacted, std::move(offsets));
  if (done.has_value()) done = co_await protect_compacted();
  reply.complete(done);
}

}  // namespace highwater::engine
