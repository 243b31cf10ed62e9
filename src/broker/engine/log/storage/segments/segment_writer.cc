#include "broker/engine/log/storage/segments/segment_writer.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"

namespace highwater::engine {

namespace {

io::Task<io::IoStatus> copy_part(OpenFiles& files, const SegmentPart& part, io::File& to, std::uint64_t at) {
  const auto from = co_await files.open(part.path, io::OpenMode::read);
  if (!part.may_be_damaged && !from.has_value()) co_return std::unexpected(from.error());
  if (!part.may_be_damaged) co_return co_await copy_range(**from, part.begin, part.end, to, at);
  for (std::uint64_t position = part.begin; from.has_value() && position < part.end; position += copied_bytes_max) {
    const std::size_t length = std::min(copied_bytes_max, part.end - position);
    HW_CO_ASSIGN(const PartlyRead read, co_await read_around_errors(**from, position, length));
    if (read.bytes.empty()) break;
    HW_CO_TRY(co_await to.write(at + position - part.begin, std::vector(1, read.bytes)));
  }
  co_return co_await to.truncate(at + part.end - part.begin);
}

io::Task<io::IoStatus> remove_if_found(OpenFiles& files, std::string path) {
  const auto removed = co_await files.file_system().remove(std::move(path));
  co_return removed == std::unexpected(io::IoError::not_found) ? io::IoStatus{} : removed;
}

io::Task<io::IoStatus> keep_file(OpenFiles& files, std::string path, std::string kept_as, io::Host* host) {
  HW_CO_TRY(co_await remove_if_found(files, kept_as));  // an interrupted run has left a link to `path` there
  if (host != nullptr && host->link(path, kept_as)) co_return io::IoStatus{};
  HW_CO_ASSIGN(const auto file, co_await files.open(path, io::OpenMode::read));
  SegmentPart whole{.path = path, .may_be_damaged = true};
  HW_CO_ASSIGN(whole.end, co_await file->size());
  co_return co_await write_parts(files, kept_as, std::vector(1, whole));
}

}  // namespace

io::Task<io::IoStatus> copy_range(io::File& from, std::uint64_t begin, std::uint64_t end, io::File& to,
                                  std::uint64_t at) {
  for (std::uint64_t position = begin; position < end;) {
    HW_CO_ASSIGN(const Slice bytes, co_await from.read(position, std::min(copied_bytes_max, end - position)));
    if (bytes.empty()) co_return std::unexpected(io::IoError::other);
    std::vector<Slice> slices(1, bytes);
    HW_CO_TRY(co_await to.write(at + position - begin, std::move(slices)));
    position += bytes.size();
  }
  co_return io::IoStatus{};
}

io::Task<io::IoStatus> write_parts(OpenFiles& files, std::string path, std::vector<SegmentPart> parts,
                                   std::optional<WallTime> modified) {
  HW_CO_ASSIGN(const auto target, co_await files.open(path, io::OpenMode::create_truncate));
  std::uint64_t size = 0;
  for (const SegmentPart& part : parts) {
    HW_CO_TRY(co_await copy_part(files, part, *target, size));
    size += part.copied_bytes();
    if (!part.batches.empty()) HW_CO_TRY(co_await target->write(size, part.batches));
    for (const Slice& batch : part.batches) size += batch.size();
  }
  if (modified.has_value()) (void)co_await target->set_modified(*modified);
  co_return co_await target->sync(io::SyncKind::data_and_metadata);
}

io::Task<io::IoStatus> commit_swap(OpenFiles& files, std::vector<std::string> paths) {
  for (const std::string& path : paths)
    HW_CO_TRY(
        co_await files.file_system().rename(path + std::string(suffix::cleaned), path + std::string(suffix::swap)));
  co_return io::IoStatus{};
}

io::Task<io::IoStatus> complete_swap(OpenFiles& files, std::vector<std::string> paths, std::string_view ending) {
  const std::string directory = paths.front().substr(0, paths.front().rfind('/'));
  // Logs first: after a crash, an index that was renamed before its log would be taken for an index of the replaced
  // segment.
  const auto is_log = [](const std::string& path) { return path.ends_with(suffix::log); };
  const auto first_index = std::ranges::partition(paths, is_log).begin();
  // In order, and one at a time: Apache Kafka's start deletes every segment between two .swap files.
  std::sort(paths.begin(), first_index);
  for (auto path = paths.begin(); path != paths.end(); ++path) {
    // The first sync is for the old files: two segments with the same offsets would be damage.
    if (path <= first_index) HW_CO_TRY(co_await files.sync_directory(directory));
    HW_CO_TRY(co_await files.file_system().rename(*path + std::string(ending), *path));
  }
  co_return co_await files.sync_directory(directory);
}

io::Task<io::IoStatus> rewrite_segment(OpenFiles& files, std::string path, std::vector<SegmentPart> parts,
                                       std::string kept_as, io::Host* host) {
  const std::string fresh = path + std::string(suffix::cleaned);  // a start removes it
  HW_CO_TRY(co_await write_parts(files, fresh, std::move(parts)));
  if (!kept_as.empty()) HW_CO_TRY(co_await keep_file(files, path, kept_as, host));
  co_return co_await install_segment(files, fresh, path);
}

io::Task<io::IoStatus> install_segment(OpenFiles& files, std::string fresh, std::string path) {
  HW_CHECK(fresh.starts_with(path));
  const std::string stem = path.substr(0, path.size() - suffix::log.size());
  HW_CO_TRY(co_await remove_if_found(files, stem + std::string(suffix::index)));
  HW_CO_TRY(co_await remove_if_found(files, stem + std::string(suffix::time_index)));
  co_return co_await complete_swap(files, std::vector(1, path), std::string_view(fresh).substr(path.size()));
}

}  // namespace highwater::engine
