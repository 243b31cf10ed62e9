#include "common/io/linux/volumes.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "common/io/linux/file_operation.h"
#include "common/io/linux/kernel_errors.h"

namespace highwater::io {

namespace {

// syncfs reports failed write-backs from Linux 5.8 on, and a failed commit from 5.17 on.
bool syncfs_tells_of_failures() {
  utsname system{};
  int major = 0;
  int minor = 0;
  if (::uname(&system) != 0 || std::sscanf(system.release, "%d.%d", &major, &minor) != 2) return false;
  return major > 5 || (major == 5 && minor >= 17);
}

int probe_error(int directory) {
  return ::fsetxattr(directory, probe_attribute, "", 0, XATTR_REPLACE) == 0 ? 0 : errno;
}

std::shared_ptr<Volume> make_volume(int file, const std::string& path, std::shared_ptr<VolumeState> state) {
  struct statfs facts{};
  const bool is_known = ::fstatfs(file, &facts) == 0;
  // Others may keep the failures of a layer below to themselves, as overlayfs does, or not wait for the disk.
  const bool is_ext4 = is_known && facts.f_type == EXT4_SUPER_MAGIC;
  const bool is_xfs = is_known && facts.f_type == XFS_SUPER_MAGIC;
  const std::string directory = path.substr(0, path.find_last_of('/') + 1);
  Descriptor fd;
  if (is_ext4 || is_xfs)
    fd = Descriptor(::open(directory.empty() ? "." : directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const Volume::Traits traits{.syncs_whole = fd.valid() && syncfs_tells_of_failures(),
                              .needs_probe = is_ext4 && fd.valid() && probe_error(fd.get()) == ENODATA,
                              .preallocates = is_xfs};
  return std::make_shared<Volume>(std::move(fd), traits, std::move(state));
}

}  // namespace

Volume::Volume(Descriptor directory, Traits traits, std::shared_ptr<VolumeState> state)
    : directory_(std::move(directory)), traits_(traits), state_(std::move(state)) {}

Volume::~Volume() = default;

void Volume::on_sync_error(int error) const {
  constexpr int of_one_call[] = {EINVAL, EBADF, ENOENT, ESTALE, ENOSYS, EOPNOTSUPP, ENOMEM};
  if (std::ranges::count(of_one_call, error) == 0 && io_error_of(error) != IoError::no_space) state_->fail();
}

void Volume::on_probe_error(int error) const {
  if (error == EROFS || error == EIO) state_->fail();
}

IoStatus Volume::confirm() const {
  if (traits_.needs_probe) on_probe_error(probe_error(directory_.get()));
  if (state_->has_failed()) return std::unexpected(IoError::media);
  return {};
}

// Any error fails the volume, because it does not say which files are affected.
IoStatus Volume::sync(std::span<const int> files) const {
  const MutexLock lock(whole_sync_);
  if (::syncfs(directory_.get()) != 0) state_->fail();
  // That is not enough. On Linux 6.1, syncfs succeeds after ext4 has stopped for an error, while fdatasync fails.
  // XFS flushes the disk's own cache only when its journal had something to write, or for a file that is no directory.
  const auto file = std::ranges::find_if(files, [](int fd) {
    struct stat facts{};
    return ::fstat(fd, &facts) != 0 || !S_ISDIR(facts.st_mode);
  });
  if (::fdatasync(file != files.end() ? *file : directory_.get()) != 0) state_->fail();
  return confirm();
}

std::shared_ptr<Volume> Volumes::volume_of(int file, const std::string& path) {
  struct stat facts{};
  if (::fstat(file, &facts) != 0) return nullptr;
  const std::lock_guard lock(mutex_);
  for (const auto& [device, volume] : by_device_)
    if (device == facts.st_dev) return volume;
  if (by_device_.size() >= volumes_max) return nullptr;
  return by_device_.emplace_back(facts.st_dev, make_volume(file, path, table_->state_of(facts.st_dev))).second;
}

}  // namespace highwater::io
