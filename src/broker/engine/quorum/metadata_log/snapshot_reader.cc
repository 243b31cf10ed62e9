#include "broker/engine/quorum/metadata_log/snapshot_reader.h"

#include <fmt/core.h>

#include <utility>

namespace highwater::engine {
namespace {

constexpr std::size_t snapshot_piece_bytes = 1 << 20;

std::unexpected<SnapshotFailure> unreadable_snapshot(const std::string& path, io::IoError error) {
  return std::unexpected(SnapshotFailure{SnapshotFailure::Kind::unreadable,
                                         fmt::format("{} cannot be read ({})", path, io::io_error_text(error))});
}

}  // namespace

io::Task<Result<SnapshotContent, SnapshotFailure>> replay_snapshot(io::FileSystem& files, std::string path,
                                                                   SnapshotId id, metadata::MetadataLoader& loader) {
  using Kind = SnapshotFailure::Kind;
  auto file = co_await files.open(path, io::OpenMode::read);
  if (!file) co_return unreadable_snapshot(path, file.error());
  SnapshotParser parser;
  std::uint64_t position = 0;
  for (std::size_t wanted = snapshot_piece_bytes;;) {
    auto piece = co_await (*file)->read(position, wanted);
    if (!piece) co_return unreadable_snapshot(path, piece.error());
    const bool is_last = piece->size() < wanted || wanted >= snapshot_bytes_max;
    const Result<std::size_t> used =
        parser.add(piece->view(), is_last ? SnapshotParser::Piece::last : SnapshotParser::Piece::inner);
    if (!used) co_return std::unexpected(SnapshotFailure{Kind::damaged, used.error().text});
    SnapshotContent& content = parser.content();
    const Result<void> applied =
        loader.on_batch(std::exchange(content.records, {}), {id.end_offset - 1, id.epoch, content.last_contained_ms});
    if (!applied) co_return std::unexpected(SnapshotFailure{Kind::contradictory, applied.error().text});
    if (is_last) break;
    position += *used;
    if (*used == 0) wanted *= 2;  // for a large batch
  }
  if (const auto& voters = parser.content().voters) loader.on_kraft_version(voters->kraft_version);
  co_return std::move(parser.content());
}

}  // namespace highwater::engine
