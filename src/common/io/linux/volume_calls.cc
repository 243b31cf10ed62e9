#include "common/io/linux/volume_calls.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>

#include "common/io/linux/kernel_errors.h"
#include "common/io/linux/paths.h"

namespace highwater::io {

IoStatus allocate_file(const std::string& path, std::uint64_t bytes) {
  const IoResult<Descriptor> fd = paths::open(path, OpenMode::create);
  if (!fd) return std::unexpected(fd.error());
  int error = EINTR;
  while (error == EINTR) error = ::posix_fallocate(fd->get(), 0, static_cast<off_t>(bytes));
  if (error != 0) return std::unexpected(io_error_of(error));
  return {};
}

IoResult<std::uint64_t> device_of(const std::string& path) {
  struct stat facts{};
  if (::stat(path.c_str(), &facts) != 0) return std::unexpected(io_error_of(errno));
  return facts.st_dev;
}

}  // namespace highwater::io
