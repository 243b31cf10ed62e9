#include "broker/engine/quorum/raft/log_replayer.h"

#include <fmt/core.h>

#include <utility>

#include "broker/engine/quorum/metadata_log/damage_check.h"
#include "broker/engine/quorum/metadata_log/feature_check.h"

namespace highwater::engine {

namespace {

constexpr std::size_t apply_bytes = std::size_t{64} << 10;  // one turn of the loop (rule L1)

}  // namespace

LogReplayer::LogReplayer(const RaftOptions& options, QuorumStatus& status, MetadataLog& metadata_log,
                         RaftDriver& driver)
    : options_(options), status_(status), metadata_log_(metadata_log), driver_(driver) {
  reset(std::make_shared<const metadata::MetadataImage>());
}

void LogReplayer::reset(metadata::ImageHandle image) {
  loader_ = std::make_shared<metadata::MetadataLoader>(std::move(image));
}

io::Task<Result<void>> LogReplayer::replay_up_to(Offset upper) {
  is_replaying_ = true;
  auto replayed = co_await read_and_apply(upper);
  is_replaying_ = false;
  co_return replayed;
}

io::Task<Result<void>> LogReplayer::read_and_apply(Offset upper) {
  while (position_ < upper) {
    ReadLimits limits;
    limits.from = position_;
    limits.upper = upper;
    limits.max_bytes = apply_bytes;
    limits.first = ReadLimits::FirstBatch::whole;
    auto read = co_await metadata_log_.store().read(limits);
    if (!read.has_value() || read->next_offset <= limits.from) {
      const std::string why = fmt::format("{} cannot be read at offset {}", metadata_log_.directory(), limits.from);
      metadata_log_.note_fault(why);
      co_return failure(why);
    }
    for (const Slice& slice : read->slices) {
      auto replayed = apply_or_fail(slice.view());
      if (!replayed.has_value()) co_return replayed;
    }
    position_ = read->next_offset;
  }
  co_return Result<void>{};
}

Result<void> LogReplayer::apply_fetched(ByteView batches, Offset upper) {
  raft::LogEnd end{position_, loader_->tail_end().epoch};
  records::BatchScanner scanner(batches);
  while (const auto batch = scanner.next()) {
    if (batch->first_field() != position_) return failure("a fetched batch does not continue the log");
    auto step = check_batches(batch->bytes, end);
    if (!step.has_value() || end.offset > upper) return step;
    step = apply_or_fail(batch->bytes);
    if (!step.has_value()) return step;
    position_ = end.offset;
  }
  return {};
}

Result<void> LogReplayer::apply_or_fail(ByteView batches) {
  std::vector<raft::VotersFound> voters;
  auto applied = apply(batches, voters);
  // A controller reports them when it appends the batch.
  if (!options_.is_controller)
    for (raft::VotersFound& found : voters) driver_.raft().on_voters(std::move(found));
  if (!applied.has_value())
    status_.fail(fmt::format("{} cannot be applied: {}", metadata_log_.directory(), applied.error().text));
  return applied;
}

Result<void> LogReplayer::apply(ByteView batches, std::vector<raft::VotersFound>& voters) {
  records::BatchScanner scanner(batches);
  while (const auto raw = scanner.next()) {
    if (!raw->has_header()) return failure("a batch has a magic byte other than 2");
    auto batch = decode_metadata_batch(raw->view());
    if (!batch.has_value()) return std::unexpected(batch.error());
    // Snapshots end at batch boundaries, so a batch is covered either completely or not at all.
    if (batch->end.offset < metadata_log_.replay_start()) continue;
    if (batch->kraft_version.has_value()) loader_->on_kraft_version(*batch->kraft_version);
    if (auto found = voters_in(*batch, raw->view().base_offset())) voters.push_back(std::move(*found));
    auto applied = loader_->on_batch(batch->records, batch->end);
    if (!applied.has_value()) return applied;
  }
  if (scanner.end() != records::ScanEnd::clean) return failure("a batch is incomplete");
  return {};
}

Result<void> LogReplayer::check_features() const {
  auto checked =
      check_feature_levels(metadata_log_.directory(), loader_->tail(), {.with_unstable = options_.unstable_features});
  return checked.has_value() ? check_kraft_version(metadata_log_.directory(), loader_->tail()) : checked;
}

}  // namespace highwater::engine
