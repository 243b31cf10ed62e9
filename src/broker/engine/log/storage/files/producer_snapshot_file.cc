#include "broker/engine/log/storage/files/producer_snapshot_file.h"

#include <memory>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"

namespace highwater::engine {
namespace {

constexpr std::size_t snapshot_piece_bytes = producers_per_piece * log::snapshot_entry_bytes;

std::vector<Slice> copied(ByteView bytes) {
  std::vector<Slice> slices;
  slices.push_back(Slice::copy_of(bytes));
  return slices;
}

io::Task<io::IoStatus> write_in_pieces(OpenFiles& files, std::string path, log::PackedProducers producers) {
  HW_CO_ASSIGN(const std::unique_ptr<io::File> file, co_await files.open(path, io::OpenMode::create_truncate));
  log::SnapshotWriter writer(std::move(producers));
  std::uint64_t position = log::snapshot_header_bytes;
  for (std::vector<std::uint8_t> piece; writer.append_entries(piece, producers_per_piece); piece.clear()) {
    std::vector<Slice> entries = copied(piece);
    HW_CO_TRY(co_await file->write(position, std::move(entries)));
    position += piece.size();
  }
  std::vector<Slice> header = copied(writer.header());
  HW_CO_TRY(co_await file->write(0, std::move(header)));
  auto synced = co_await file->sync(io::SyncKind::data_and_metadata);
  co_return synced;
}

}  // namespace

io::Task<io::IoStatus> read_producer_snapshot(OpenFiles& files, std::string path, log::SnapshotReader& reader) {
  // Most are small, and read_file() takes one step on the file thread. It refuses a longer file with IoError::other.
  std::size_t length = log::snapshot_header_bytes + snapshot_piece_bytes;
  const auto whole = co_await files.read_file(path, length);
  if (whole.has_value()) {
    reader.add(whole->view());
    co_return io::IoStatus{};
  }
  if (whole.error() != io::IoError::other) co_return std::unexpected(whole.error());
  HW_CO_ASSIGN(const std::unique_ptr<io::File> file, co_await files.open(path, io::OpenMode::read));
  for (std::uint64_t position = 0; position <= snapshot_bytes_max; length = snapshot_piece_bytes) {
    HW_CO_ASSIGN(const Slice piece, co_await file->read(position, length));
    reader.add(piece.view());
    if (piece.size() < length) co_return io::IoStatus{};
    position += length;
  }
  co_return std::unexpected(io::IoError::other);
}

// replace_file() would sync twice on the file thread, where the new files of other logs wait.
io::Task<io::IoStatus> write_producer_snapshot(OpenFiles& files, std::string path, log::PackedProducers producers) {
  const std::string temporary = path + ".tmp";
  if (producers.size() <= producers_per_piece) {
    Slice content = Slice::copy_of(log::encode_snapshot(producers));
    HW_CO_TRY(co_await files.write_file(temporary, std::move(content)));
  } else {
    HW_CO_TRY(co_await write_in_pieces(files, temporary, std::move(producers)));
  }
  auto renamed = co_await files.file_system().rename(temporary, path);
  co_return renamed;
}

}  // namespace highwater::engine
