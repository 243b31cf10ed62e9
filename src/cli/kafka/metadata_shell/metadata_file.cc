#include "cli/kafka/metadata_shell/metadata_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <utility>

#include "common/machines/metadata/loader.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/record_reader.h"
#include "toolkit/formats/mapped_file.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {
namespace {

constexpr std::string_view reader_name = "org.apache.kafka.metadata.util.SnapshotFileReader";

// What can be read of a batch; its views lie in `frames`, which outlives them.
metadata::Records read_batch(const records::BatchView& batch, std::vector<std::vector<std::uint8_t>>& frames) {
  metadata::Records found;
  records::RecordReader reader(batch);
  while (true) {
    const auto record = reader.next();
    if (!record) {
      write_log(Weight::error, fmt::format("The batch at offset {} cannot be read to its end", batch.base_offset()),
                reader_name);
      return found;
    }
    if (!*record) return found;
    const ByteView value = (*record)->value.bytes;
    frames.emplace_back(value.begin(), value.end());
    Result<metadata::MetadataRecord> decoded = metadata::decode_record(frames.back());
    if (decoded) {
      found.push_back(std::move(*decoded));
    } else {
      write_log(Weight::error,
                fmt::format("unable to read metadata record at offset {}: {}", (*record)->offset, decoded.error().text),
                reader_name);
    }
  }
}

}  // namespace

Outcome<DirectoryLock> DirectoryLock::take(const std::string& path) {
  const std::filesystem::path directory = std::filesystem::absolute(path).parent_path().parent_path();
  const int file = open((directory / ".lock").c_str(), O_RDWR | O_CLOEXEC);
  if (file < 0) return DirectoryLock(-1);
  struct flock whole{};
  whole.l_type = F_WRLCK;
  whole.l_whence = SEEK_SET;
  if (fcntl(file, F_OFD_SETLK, &whole) == 0) return DirectoryLock(file);
  close(file);
  return thrown("java.lang.RuntimeException",
                fmt::format("Unable to lock {}. Please ensure that no broker or controller process is using this "
                            "directory before proceeding.",
                            directory.string()));
}

DirectoryLock::DirectoryLock(DirectoryLock&& other) noexcept : file_(std::exchange(other.file_, -1)) {}

DirectoryLock::~DirectoryLock() {
  if (file_ >= 0) close(file_);
}

Outcome<metadata::ImageHandle> read_metadata(const std::string& path) {
  const Outcome<MappedFile> file = MappedFile::open(path);
  if (!file) return std::unexpected(in_execution(file.error()));
  metadata::MetadataLoader loader(std::make_shared<const metadata::MetadataImage>());
  records::BatchScanner scanner(file->bytes());
  while (const auto raw = scanner.next()) {
    // What the quorum tells itself is no metadata.
    if (!raw->has_header() || raw->view().is_control()) continue;
    const records::BatchView batch = raw->view();
    std::vector<std::vector<std::uint8_t>> frames;
    const metadata::Records records = read_batch(batch, frames);
    const Result<void> applied =
        loader.on_batch(records, {batch.last_offset(), batch.leader_epoch(), batch.max_timestamp()});
    if (!applied) return thrown("java.lang.RuntimeException", applied.error().text);
  }
  if (loader.settled().metadata_version() == 0)
    return thrown("java.lang.IllegalStateException",
                  fmt::format("{} does not begin with a metadata.version: it is neither a snapshot nor the first "
                              "segment of the metadata log",
                              path));
  const auto publication = loader.publish();
  return publication ? publication->image : std::make_shared<const metadata::MetadataImage>(loader.settled());
}

}  // namespace highwater::tools
