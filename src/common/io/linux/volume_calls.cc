#include "common/io/linux/volume_calls.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>

#include "common/io/linux/kernel_errors.h"
#include "common/io/linux/paths.h"
#include "common/io/linux/volume_router.h"

namespace highwater::io {

Future<IoStatus> allocate_file(FileSystem& files, const std::string& path, std::uint64_t bytes) {
  return static_cast<VolumeRouter&>(files).engine_of(path).call<void>([path, bytes]() -> IoStatus {
    const IoResult<Descriptor> fd = paths::open(path, OpenMode::create);
    if (!fd) return std::unexpected(fd.error());
    int error = EINTR;
    while (error == EINTR) error = ::posix_fallocate(fd->get(), 0, static_cast<off_t>(bytes));
    if (error != 0) return std::unexpected(io_error_of(error));
    return {};
  });
}

Future<IoResult<std::uint64_t>> device_of(FileSystem& files, const std::string& path) {
  return static_cast<VolumeRouter&>(files).engine_of(path).call<std::uint64_t>([path]() -> IoResult<std::uint64_t> {
    struct stat facts{};
    if (::stat(path.c_str(), &facts) != 0) return std::unexpected(io_error_of(errno));
    return facts.st_dev;
  });
}

}  // namespace highwater::io
