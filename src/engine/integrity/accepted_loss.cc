#include "engine/integrity/accepted_loss.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "engine/integrity/segment_scan.h"
#include "engine/storage/file_names.h"
#include "engine/storage/segment_scanner.h"
#include "engine/storage/txn_index.h"
#include "machines/log/limits.h"
#include "protocol/records/batch_header.h"
#include "protocol/records/control_records.h"

namespace highwater::engine {

namespace {

constexpr std::size_t open_files_max = 4;
constexpr std::size_t txn_index_bytes_max = std::size_t{256} << 20;

Slice empty_batch(Offset first, Offset past) {
  std::vector<std::uint8_t> bytes(records::batch_header_size);
  const auto last_delta = static_cast<std::int32_t>(past - 1 - first);
  records::write_batch_header(bytes, {.base_offset = first},
                              {last_delta, 0, records::no_timestamp, records::no_timestamp});
  return Slice::copy_of(bytes);
}

class Acceptance final : private ScanObserver {
 public:
  Acceptance(io::Reactor& reactor, DamagedLog log)
      : reactor_(reactor),
        files_(reactor.files(), open_files_max),
        folder_(std::move(log.folder)),
        is_compacted_(log.is_compacted) {}

  io::Task<Result<AcceptedLoss>> run() {
    auto listed = co_await files_.list(folder_);
    if (!listed.has_value()) co_return failure(fmt::format("{}: {}", folder_, io::io_error_text(listed.error())));
    std::vector<Offset> bases;  // ascending, like the names
    for (const io::DirectoryEntry& entry : *listed) {
      const auto name = parse_offset_file_name(entry.name);
      if (name.has_value() && name->suffix == suffix::log) bases.push_back(name->offset);
    }
    for (std::size_t i = 0; i < bases.size(); ++i) {
      const Offset next = i + 1 < bases.size() ? bases[i + 1] : no_offset;
      auto done = co_await accept_segment(bases[i], next);
      if (!done.has_value())
        co_return failure(fmt::format("{}: {}", path_of(bases[i], suffix::log), io::io_error_text(done.error())));
    }
    co_return std::move(result_);
  }

 private:
  void on_sound_batch(const log::BatchFacts& batch, std::uint64_t /*position*/) override {
    if (batch.scope == log::BatchScope::transactional) producer_epochs_[batch.producer_id] = batch.producer_epoch;
  }

  // An abort marker is written again from the transaction index. Without it, the producer's next commit would cover the
  // aborted records.
  std::vector<Slice> placeholders(const DamagedRange& range) const {
    std::vector<Slice> batches;
    Offset next = range.first;
    for (const AbortedTxn& txn : aborted_.entries()) {
      const auto epoch = producer_epochs_.find(txn.producer_id);
      if (txn.last_offset < next || txn.last_offset >= range.past || epoch == producer_epochs_.end()) continue;
      if (txn.last_offset > next) batches.push_back(empty_batch(next, txn.last_offset));
      const records::BatchOptions marker{.base_offset = txn.last_offset,
                                         .producer_id = txn.producer_id,
                                         .producer_epoch = epoch->second,
                                         .transactional = true};
      batches.push_back(
          Slice::copy_of(records::end_txn_batch(marker, records::ControlType::abort, 0, records::no_timestamp)));
      next = txn.last_offset + 1;
    }
    if (range.past > next) batches.push_back(empty_batch(next, range.past));
    return batches;
  }

  std::string path_of(Offset base, std::string_view kind) const {
    return join_path(folder_, offset_file_name(base, kind));
  }

  // `next` is the base offset of the following segment, or no_offset.
  io::Task<io::IoStatus> accept_segment(Offset base, Offset next) {
    PooledFile file(files_, path_of(base, suffix::log));
    auto use = co_await file.use();
    if (!use.has_value()) co_return std::unexpected(use.error());
    const auto size = co_await (*use)->size();
    if (!size.has_value()) co_return std::unexpected(size.error());
    BatchRules rules{.base = base, .is_compacted = is_compacted_};
    rules.limit = base + std::min<Offset>(log::relative_offset_max, INT64_MAX - 1 - base) + 1;
    if (next != no_offset) rules.limit = std::min(rules.limit, next);
    if (next != no_offset && !is_compacted_) rules.gaps = Gaps::none;
    const ScanExtent extent{.end = *size};
    auto report = co_await scan_segment(reactor_, file, extent, rules, *this);
    if (!report.has_value()) co_return std::unexpected(report.error());
    std::vector<DamagedRange>& damage = report->damage;
    const bool ends_in_damage = !damage.empty() && damage.back().end == *size;
    result_.end = ends_in_damage ? damage.back().first : report->next_offset;
    if (ends_in_damage && next == no_offset) damage.back().past = no_offset;
    if (damage.empty()) co_return io::IoStatus{};

    const auto index = co_await files_.read_file(path_of(base, suffix::txn_index), txn_index_bytes_max);
    if (!index.has_value() || !aborted_.decode(index->view())) aborted_.clear();
    std::string fresh = file.path() + std::string(suffix::cleaned);
    auto done = co_await write_without(**use, *size, damage, fresh);
    const std::string kept_as = fmt::format("{}.{}.damaged", file.path(), reactor_.wall_now().ms);
    if (done.has_value()) done = co_await replace(base, std::move(fresh), kept_as);
    for (const DamagedRange& range : damage) result_.lost.push_back({file.path(), kept_as, range.first, range.past});
    co_return done;
  }

  io::Task<io::IoStatus> write_without(io::File& old, std::uint64_t size, const std::vector<DamagedRange>& damage,
                                       std::string path) {
    auto fresh = co_await files_.open(std::move(path), io::OpenMode::create_truncate);
    if (!fresh.has_value()) co_return std::unexpected(fresh.error());
    written_ = 0;
    std::uint64_t position = 0;
    for (const DamagedRange& range : damage) {
      auto done = co_await copy(old, position, range.begin, **fresh);
      for (const Slice& batch : placeholders(range))
        if (done.has_value()) done = co_await append(**fresh, batch);
      if (!done.has_value()) co_return done;
      position = range.end;
    }
    auto done = co_await copy(old, position, size, **fresh);
    if (done.has_value()) done = co_await (*fresh)->sync(io::SyncKind::data_and_metadata);
    co_return done;
  }

  io::Task<io::IoStatus> copy(io::File& from, std::uint64_t position, std::uint64_t end, io::File& to) {
    while (position < end) {
      const std::size_t length = std::min<std::uint64_t>(SegmentScanner::window_bytes, end - position);
      auto bytes = co_await from.read(position, length);
      if (!bytes.has_value()) co_return std::unexpected(bytes.error());
      if (bytes->empty()) co_return std::unexpected(io::IoError::other);
      position += bytes->size();
      auto appended = co_await append(to, std::move(*bytes));
      if (!appended.has_value()) co_return appended;
    }
    co_return io::IoStatus{};
  }

  io::Task<io::IoStatus> append(io::File& to, Slice bytes) {
    const std::uint64_t position = std::exchange(written_, written_ + bytes.size());
    std::vector<Slice> slices(1, bytes);
    auto wrote = co_await to.write(position, std::move(slices));
    co_return wrote;
  }

  // By way of `.swap`, so that a start finishes what a crash interrupted.
  io::Task<io::IoStatus> replace(Offset base, std::string fresh, std::string kept_as) {
    io::FileSystem& files = reactor_.files();
    const std::string path = path_of(base, suffix::log);
    const std::string swap = path + std::string(suffix::swap);
    const std::vector<std::string> outdated{path_of(base, suffix::index), path_of(base, suffix::time_index)};
    for (const std::string& other : outdated) {
      auto removed = co_await files.remove(other);
      if (!removed.has_value() && removed.error() != io::IoError::not_found) co_return removed;
    }
    auto done = co_await files.rename(std::move(fresh), swap);
    if (done.has_value()) done = co_await files.rename(path, std::move(kept_as));
    if (done.has_value()) done = co_await files.rename(swap, path);
    if (done.has_value()) done = co_await files.sync_directory(folder_);
    co_return done;
  }

  io::Reactor& reactor_;
  OpenFiles files_;
  std::string folder_;
  bool is_compacted_;
  std::uint64_t written_ = 0;                           // to the new file
  std::map<ProducerId, std::int16_t> producer_epochs_;  // the latest of each transactional producer
  TxnIndex aborted_;                                    // of the current segment
  AcceptedLoss result_;
};

}  // namespace

io::Task<Result<AcceptedLoss>> accept_loss(io::Reactor& reactor, DamagedLog log) {
  Acceptance acceptance(reactor, std::move(log));
  auto result = co_await acceptance.run();
  co_return result;
}

}  // namespace highwater::engine
