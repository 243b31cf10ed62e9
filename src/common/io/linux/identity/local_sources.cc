#include "common/io/linux/identity/local_sources.h"

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <system_error>

namespace highwater::io {

Result<std::string> read_credential_file(const std::string& path) {
  const auto unreadable = [&](int error) {
    return failure("cannot read " + path + ": " + std::generic_category().message(error));
  };
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "rbe"), std::fclose);
  if (file == nullptr) return unreadable(errno);
  std::string content;
  std::array<char, 4096> buffer;
  while (std::feof(file.get()) == 0) {
    content.append(buffer.data(), std::fread(buffer.data(), 1, buffer.size(), file.get()));
    if (std::ferror(file.get()) != 0) return unreadable(errno);
    if (content.size() > credential_bytes_max) return failure(path + " is larger than 4 MiB");
  }
  return content;
}

std::optional<std::string> environment_variable(const std::string& name) {
  // getenv() would match "A=b" against the variable A whose value begins with "b=".
  const char* value = name.contains('=') || name.contains('\0') ? nullptr : std::getenv(name.c_str());
  if (value == nullptr) return std::nullopt;
  return value;
}

std::string java_options() {
  std::string options;
  if (const char* home = std::getenv("HOME")) options = std::string("-Duser.home=") + home;
  for (const char* name : {"JAVA_TOOL_OPTIONS", "EXTRA_ARGS", "KAFKA_OPTS"})
    if (const char* value = std::getenv(name)) options.append(" ").append(value);
  return options;
}

}  // namespace highwater::io
