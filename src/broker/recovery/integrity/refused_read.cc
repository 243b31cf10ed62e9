#include "broker/recovery/integrity/refused_read.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/recovery/integrity/segment_scan.h"

namespace highwater::engine {

namespace {

constexpr std::size_t read_bytes_max = std::size_t{1} << 20;

// Finds the bytes of the sound batches that follow each other from one offset on.
class SoundRun final : public ScanObserver {
 public:
  explicit SoundRun(Offset from) : next_(from) {}

  void on_sound_batch(const log::BatchFacts& batch, std::uint64_t position) override {
    if (is_over_) return;
    if (batch.last_offset < next_) {
      if (batch.last_offset + 1 == next_) epoch_before = batch.leader_epoch;
      return;
    }
    const bool is_first = begin == end;
    is_over_ = batch.base_offset > next_ || (!is_first && (position != end || end - begin >= read_bytes_max));
    if (is_over_) return;
    if (is_first) begin = position;
    end = position + batch.size_bytes;
    next_ = batch.last_offset + 1;
  }
  io::Task<bool> after_window(std::uint64_t /*bytes*/) override { co_return !is_over_; }

  std::uint64_t begin = 0;
  std::uint64_t end = 0;
  std::optional<Epoch> epoch_before;

 private:
  Offset next_;
  bool is_over_ = false;
};

}  // namespace

io::Task<io::IoResult<std::vector<Offset>>> list_segments(io::FileSystem& files, std::string directory) {
  const auto entries = co_await files.list(std::move(directory));
  if (!entries.has_value()) co_return std::unexpected(entries.error());
  co_return segment_bases(*entries);
}

bool is_refused(const HostedPartition& hosted) {
  return hosted.state == HostedPartition::State::failed && hosted.partition->integrity.failed_to_open &&
         hosted.found.log.has_value();
}

io::Task<ReadOutcome> read_refused_log(io::Reactor& reactor, const HostedPartition& hosted, ReadPart part) {
  ReadOutcome outcome;
  outcome.error = ErrorCode::kafka_storage_error;
  const std::string directory = hosted.partition->identity().path;
  const Offset high_watermark = hosted.found.log->high_watermark.value_or(0);
  const auto bases = co_await list_segments(reactor.files(), directory);
  if (!bases.has_value()) co_return outcome;
  const auto after = std::ranges::upper_bound(*bases, part.offset);
  if (after == bases->begin()) co_return outcome;
  const BatchRules rules{.base = *(after - 1), .limit = after == bases->end() ? INT64_MAX : *after};

  OpenFiles files(reactor, 1);
  PooledFile segment(files, join_path(directory, offset_file_name(rules.base, suffix::log)));
  const auto file = co_await segment.use(io::OpenMode::read);
  if (!file.has_value()) co_return outcome;
  const auto size = co_await (*file)->size();
  if (!size.has_value()) co_return outcome;
  SoundRun run(part.offset);
  const ScanExtent extent{.end = *size};
  const auto report = co_await scan_segment(reactor, segment, extent, rules, run);
  const bool diverges = part.last_fetched_epoch != no_epoch &&
                        run.epoch_before.value_or(part.last_fetched_epoch) != part.last_fetched_epoch;
  if (!report.has_value() || run.begin == run.end || diverges) co_return outcome;
  auto bytes = co_await (*file)->read(run.begin, run.end - run.begin);
  if (!bytes.has_value()) co_return outcome;
  outcome.error = ErrorCode::none;
  outcome.high_watermark = high_watermark;
  outcome.readable = bytes->size();
  outcome.records.push_back(std::move(*bytes));
  co_return outcome;
}

}  // namespace highwater::engine
