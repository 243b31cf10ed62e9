#include "common/io/linux/volume_table.h"

#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <algorithm>
#include <functional>

#include "common/io/linux/paths.h"

namespace highwater::io {

void VolumeState::add_file(int fd) {
  const MutexLock lock(mutex_);
  files_.insert(fd);
}

void VolumeState::remove_file(int fd) {
  const MutexLock lock(mutex_);
  files_.erase(fd);
}

std::uint64_t VolumeState::preallocated_bytes() {
  constexpr std::int64_t bytes_min = 64 << 10;  // less may be the rest of the last block, or the extent tree
  std::set<ino_t> counted;
  std::uint64_t sum = 0;
  const MutexLock lock(mutex_);
  for (const int fd : files_) {
    struct stat facts{};
    if (::fstat(fd, &facts) != 0 || !S_ISREG(facts.st_mode)) continue;
    const std::int64_t beyond = (facts.st_blocks * S_BLKSIZE) - facts.st_size;
    if (beyond >= bytes_min && counted.insert(facts.st_ino).second) sum += static_cast<std::uint64_t>(beyond);
  }
  return sum;
}

VolumeTable::VolumeTable(const std::vector<std::string>& directories) : access_{LoopAccess::none} {
  std::map<dev_t, std::size_t> numbers;
  for (const std::string& directory : directories) {
    std::string existing = directory;
    struct stat facts{};
    while (::stat(existing.c_str(), &facts) != 0 && existing != paths::parent_of(existing))
      existing = paths::parent_of(existing);
    const auto [known, is_new] = numbers.try_emplace(facts.st_dev, access_.size());
    roots_.push_back({directory.substr(0, directory.find_last_not_of('/') + 1), known->second});
    if (!is_new) continue;
    struct statfs kind{};
    const bool is_local =
        ::statfs(existing.c_str(), &kind) == 0 && (kind.f_type == EXT4_SUPER_MAGIC || kind.f_type == XFS_SUPER_MAGIC);
    access_.push_back(is_local ? LoopAccess::guarded : LoopAccess::none);
  }
  if (numbers.size() <= 1) {
    roots_.clear();
    access_ = {directories.empty() ? LoopAccess::unguarded : LoopAccess::guarded};
  }
  std::ranges::sort(roots_, std::greater(), [](const Root& root) { return root.path.size(); });
}

std::size_t VolumeTable::number_of(std::string_view path) const {
  for (const Root& root : roots_)
    if (path.starts_with(root.path) && (path.size() == root.path.size() || path[root.path.size()] == '/'))
      return root.number;
  return 0;
}

std::shared_ptr<VolumeState> VolumeTable::state_of(dev_t device) {
  const MutexLock lock(mutex_);
  std::shared_ptr<VolumeState>& state = states_[device];
  if (state == nullptr) state = std::make_shared<VolumeState>();
  return state;
}

}  // namespace highwater::io
