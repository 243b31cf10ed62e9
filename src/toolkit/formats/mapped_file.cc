#include "toolkit/formats/mapped_file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

namespace highwater::tools {

Outcome<MappedFile> MappedFile::open(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  struct stat facts{};
  if (file < 0 || fstat(file, &facts) != 0 || !S_ISREG(facts.st_mode)) {
    const int error = file < 0 ? errno : EISDIR;
    if (file >= 0) close(file);
    if (error == ENOENT) return thrown("java.nio.file.NoSuchFileException", path);
    return thrown("java.io.IOException", path + ": " + std::strerror(error));
  }
  const auto size = static_cast<std::size_t>(facts.st_size);
  void* const memory = size == 0 ? nullptr : mmap(nullptr, size, PROT_READ, MAP_PRIVATE, file, 0);
  close(file);
  if (memory == MAP_FAILED) return thrown("java.io.IOException", path + ": " + std::strerror(errno));
  return MappedFile({static_cast<const std::uint8_t*>(memory), size});
}

MappedFile::~MappedFile() {
  if (bytes_.empty()) return;
  munmap(const_cast<std::uint8_t*>(bytes_.data()), bytes_.size());  // NOLINT: mmap gave it writable
}

}  // namespace highwater::tools
