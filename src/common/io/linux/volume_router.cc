#include "common/io/linux/volume_router.h"

namespace highwater::io {

namespace {

Task<void> complete_after_all(std::vector<Future<IoStatus>> parts, Promise<IoStatus> promise) {
  IoStatus all;
  for (Future<IoStatus>& part : parts) {
    const IoStatus one = co_await std::move(part);
    if (all.has_value()) all = one;
  }
  promise.complete(all);
}

}  // namespace

VolumeRouter::VolumeRouter(const FileEngine::Deps& deps, LinuxOptions options) : tasks_(deps.reactor.ready()) {
  if (options.volume_table == nullptr) options.volume_table = std::make_shared<VolumeTable>();
  table_ = options.volume_table;
  for (const LoopAccess access : table_->access())
    files_.emplace_back(engines_.emplace_back(deps, options, access, engines_.size()));
}

Future<IoStatus> VolumeRouter::replace_files(std::vector<NewFile> files) {
  std::vector<std::vector<NewFile>> by_volume(files_.size());
  for (NewFile& file : files) {
    const std::size_t number = table_->number_of(file.path);
    by_volume[number].push_back(std::move(file));
  }
  std::vector<Future<IoStatus>> parts;
  for (std::size_t i = 0; i < files_.size(); ++i)
    if (!by_volume[i].empty()) parts.push_back(files_[i].replace_files(std::move(by_volume[i])));
  auto [promise, future] = make_future<IoStatus>(engines_.front().ready());
  tasks_.spawn(complete_after_all(std::move(parts), std::move(promise)));
  return std::move(future);
}

Future<std::vector<std::optional<std::uint64_t>>> VolumeRouter::sizes(std::vector<std::string> paths) {
  LinuxFileSystem& files = paths.empty() ? files_.front() : files_of(paths.front());
  return files.sizes(std::move(paths));
}

bool VolumeRouter::submit() {
  bool is_done = true;
  for (FileEngine& engine : engines_) is_done = engine.submit() && is_done;
  return is_done;
}

void VolumeRouter::stop() {
  for (FileEngine& engine : engines_) engine.stop();
}

void VolumeRouter::add_counters(LinuxCounters& counters) const {
  for (const FileEngine& engine : engines_) {
    counters.file_jobs += engine.file_jobs();
    counters.ring_operations += engine.ring_operations();
    counters.whole_syncs += engine.whole_syncs();
    counters.refused += engine.refused();
  }
}

}  // namespace highwater::io
