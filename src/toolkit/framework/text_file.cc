#include "toolkit/framework/text_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>

namespace highwater::tools {
namespace {

std::unexpected<Refusal> refuse(const std::string& path, int error) {
  if (error == ENOENT) return thrown("java.nio.file.NoSuchFileException", path);
  if (error == EACCES) return thrown("java.nio.file.AccessDeniedException", path);
  return thrown("java.io.IOException", path + ": " + std::strerror(error));
}

}  // namespace

Outcome<std::string> read_text_file(const std::string& path) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return refuse(path, errno);
  std::string text;
  std::array<char, 65'536> buffer{};
  ssize_t count = 0;
  while ((count = read(file, buffer.data(), buffer.size())) > 0 && text.size() <= text_file_limit)
    text.append(buffer.data(), static_cast<std::size_t>(count));
  const int error = errno;
  close(file);
  if (count < 0) return refuse(path, error);
  if (text.size() > text_file_limit) return thrown("java.io.IOException", path + ": larger than 64 MiB");
  return text;
}

Outcome<std::string> read_whole_file(const std::string& path) {
  Outcome<std::string> text = read_text_file(path);
  if (text) return text;
  return thrown("java.io.IOException", "Unable to read file " + path, text.error());
}

}  // namespace highwater::tools
