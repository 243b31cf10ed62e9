#include "broker/engine/log/storage/segment_writer.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/engine/log/storage/file_names.h"
#include "common/foundation/base/try.h"

namespace highwater::engine {

io::Task<io::IoStatus> copy_range(io::File& from, std::uint64_t begin, std::uint64_t end, io::File& to,
                                  std::uint64_t at) {
  constexpr std::uint64_t step_bytes = std::uint64_t{1} << 20;
  for (std::uint64_t position = begin; position < end;) {
    HW_CO_ASSIGN(const Slice bytes, co_await from.read(position, std::min(step_bytes, end - position)));
    if (bytes.empty()) co_return std::unexpected(io::IoError::other);
    std::vector<Slice> slices(1, bytes);
    HW_CO_TRY(co_await to.write(at + position - begin, std::move(slices)));
    position += bytes.size();
  }
  co_return io::IoStatus{};
}

io::Task<io::IoStatus> rewrite_segment(OpenFiles& files, std::string path, std::vector<SegmentPart> parts,
                                       std::string kept_as) {
  const std::string fresh = path + std::string(suffix::cleaned);
  HW_CO_ASSIGN(const auto target, co_await files.open(fresh, io::OpenMode::create_truncate));
  std::uint64_t size = 0;
  for (const SegmentPart& part : parts) {
    HW_CO_ASSIGN(const auto source, co_await files.open(part.path, io::OpenMode::read));
    HW_CO_TRY(co_await copy_range(*source, part.begin, part.end, *target, size));
    size += part.end - std::min(part.begin, part.end);
    if (!part.batches.empty()) HW_CO_TRY(co_await target->write(size, part.batches));
    for (const Slice& batch : part.batches) size += batch.size();
  }
  HW_CO_TRY(co_await target->sync(io::SyncKind::data_and_metadata));
  co_return co_await install_segment(files, fresh, std::move(path), std::move(kept_as));
}

io::Task<io::IoStatus> install_segment(OpenFiles& files, std::string fresh, std::string path, std::string kept_as) {
  const std::string directory = path.substr(0, path.rfind('/'));
  for (const std::string_view kind : {suffix::index, suffix::time_index}) {
    std::string index = path.substr(0, path.size() - suffix::log.size()).append(kind);
    const auto removed = co_await files.file_system().remove(std::move(index));
    if (!removed.has_value() && removed.error() != io::IoError::not_found) co_return removed;
  }
  HW_CO_TRY(co_await files.sync_directory(directory));
  if (!kept_as.empty()) {
    const std::string unfinished = std::exchange(fresh, path + std::string(suffix::swap));
    HW_CO_TRY(co_await files.file_system().rename(unfinished, fresh));
    HW_CO_TRY(co_await files.file_system().rename(path, kept_as));
  }
  HW_CO_TRY(co_await files.file_system().rename(fresh, path));
  co_return co_await files.sync_directory(directory);
}

}  // namespace highwater::engine
