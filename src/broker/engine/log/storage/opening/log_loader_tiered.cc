// What loading does for a log that is or was tiered: its files may begin above its start.
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/opening/log_loader.h"
#include "broker/engine/log/storage/retention/tiered_log.h"

namespace highwater::engine {

namespace {

constexpr std::size_t local_start_bytes_max = std::size_t{64} << 20;

}  // namespace

// The file is only evidence, so a log opens without it.
io::Task<Loaded<void>> LogLoader::load_local_start(std::vector<Offset>& bases) {
  std::string path = join_path(state_.directory, local_start_name);
  const auto file = co_await state_.shared.files.read_file(path, local_start_bytes_max);
  if (!file.has_value() && file.error() == io::IoError::too_many_files)
    co_return std::unexpected(broken(path, file.error()));
  if (file.has_value()) local_start_ = decode_local_start(file->view());
  if (!local_start_.has_value()) {
    state_.logger.warn(
        "{} is damaged and is removed; the base offset of the first local segment is used as the local log start "
        "offset",
        path);
    auto removed = co_await remove(std::move(path));
    co_return removed;
  }
  if (!bases.empty() || !state_.is_tiered()) co_return Loaded<void>{};
  // A crash has interrupted a restart. If the segments are lost instead, the recovery point shows it.
  path = join_path(state_.directory, offset_file_name(local_start_->local_start, suffix::log));
  const auto created = co_await state_.shared.files.replace_file(path, Slice());
  if (!created.has_value()) co_return std::unexpected(broken(path, created.error()));
  bases.push_back(local_start_->local_start);
  co_return Loaded<void>{};
}

// A power cut may have brought back any subset of them, and recovery must not rebuild producers across such gaps.
io::Task<Loaded<void>> LogLoader::remove_uploaded() {
  auto& segments = state_.segments;
  std::vector<std::string> paths;
  while (segments.size() > 1 && segments[1]->base <= local_start_->local_start) {
    retired_.add(std::move(segments.front()), paths);
    segments.erase(segments.begin());
  }
  for (std::string& path : paths) {
    auto removed = co_await remove(std::move(path));
    if (!removed.has_value()) co_return removed;
  }
  co_return Loaded<void>{};
}

}  // namespace highwater::engine
