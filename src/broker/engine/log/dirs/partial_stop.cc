#include "broker/engine/log/dirs/partial_stop.h"

#include <optional>
#include <utility>

#include "broker/engine/log/dirs/directory_manifest.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "common/foundation/crypto/crc32c.h"

namespace highwater::engine {

namespace {

io::Task<std::optional<FinalCheckpoints>> read_checkpoint_checksums(io::FileSystem& files, std::string root) {
  const auto points = co_await files.read_file(join_path(root, recovery_point_checkpoint_name), checkpoint_bytes_max);
  const auto marks = co_await files.read_file(join_path(root, high_watermark_checkpoint_name), checkpoint_bytes_max);
  if (!points.has_value() || !marks.has_value()) co_return std::nullopt;
  co_return FinalCheckpoints{crypto::crc32c(points->view()), crypto::crc32c(marks->view())};
}

}  // namespace

io::Task<bool> was_left_unopened(io::FileSystem& files, std::string root, std::string folder) {
  const auto marker = co_await files.open(join_path(root, clean_shutdown_name), io::OpenMode::read);
  if (marker.has_value() || marker.error() != io::IoError::not_found) co_return false;
  const auto text = co_await files.read_file(join_path(root, replica_list_name), replica_list_bytes_max);
  if (!text.has_value()) co_return false;
  const DirectoryManifest manifest = parse_directory_manifest(as_text(text->view()));
  const std::optional<FinalCheckpoints>& stop = manifest.replicas.stop;
  if (!stop.has_value() || !manifest.unopened.contains(folder)) co_return false;
  const auto found = co_await read_checkpoint_checksums(files, std::move(root));
  co_return found.has_value() && found->recovery_points == stop->recovery_points &&
      found->high_watermarks == stop->high_watermarks;
}

// Checkpoints that cannot be read void the stop.
io::Task<io::IoStatus> restate_stop(io::FileSystem& files, std::string root) {
  const auto checksums = co_await read_checkpoint_checksums(files, root);
  std::string line = stop_line(checksums);
  auto appended = co_await append_to_replica_list(files, std::move(root), std::move(line));
  co_return appended;
}

}  // namespace highwater::engine
