#include "common/io/linux/volumes.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "common/io/linux/file_operation.h"
#include "common/io/linux/kernel_errors.h"

namespace highwater::io {

namespace {

// Before Linux 5.8 syncfs says nothing about writes that failed.
bool syncfs_tells_of_failures() {
  utsname system{};
  int major = 0;
  int minor = 0;
  if (::uname(&system) != 0 || std::sscanf(system.release, "%d.%d", &major, &minor) != 2) return false;
  return major > 5 || (major == 5 && minor >= 8);
}

std::shared_ptr<Volume> make_volume(int file, const std::string& path) {
  static const bool tells = syncfs_tells_of_failures();
  struct statfs facts{};
  if (!tells || ::fstatfs(file, &facts) != 0) return nullptr;
  // Others may keep the failures of a layer below to themselves, as overlayfs does, or not wait for the disk.
  const bool is_ext4 = facts.f_type == EXT4_SUPER_MAGIC;
  const bool is_xfs = facts.f_type == XFS_SUPER_MAGIC;
  if (!is_ext4 && !is_xfs) return nullptr;
  const std::string directory = path.substr(0, path.find_last_of('/') + 1);
  Descriptor fd(::open(directory.empty() ? "." : directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!fd.valid()) return nullptr;
  return std::make_shared<Volume>(std::move(fd));
}

}  // namespace

Volume::Volume(Descriptor directory) : directory_(std::move(directory)) {}

Volume::~Volume() = default;

IoStatus Volume::sync(std::span<const int> files) const {
  if (::syncfs(directory_.get()) != 0) return std::unexpected(write_error_of(errno));
  // That is not enough. On Linux 6.1, syncfs succeeds after ext4 has stopped for an error, while fdatasync fails.
  // XFS flushes the disk's own cache only when its journal had something to write, or for a file that is no directory.
  const auto file = std::ranges::find_if(files, [](int fd) {
    struct stat facts{};
    return ::fstat(fd, &facts) != 0 || !S_ISDIR(facts.st_mode);
  });
  if (::fdatasync(file != files.end() ? *file : directory_.get()) != 0) return std::unexpected(write_error_of(errno));
  return {};
}

std::shared_ptr<Volume> Volumes::volume_of(int file, const std::string& path) {
  struct stat facts{};
  if (::fstat(file, &facts) != 0) return nullptr;
  const std::lock_guard lock(mutex_);
  for (const auto& [device, volume] : by_device_)
    if (device == facts.st_dev) return volume;
  if (by_device_.size() >= volumes_max) return nullptr;
  return by_device_.emplace_back(facts.st_dev, make_volume(file, path)).second;
}

}  // namespace highwater::io
