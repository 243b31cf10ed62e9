#include "sql/runtime/spill_file.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "common/io/linux/descriptor.h"

namespace highwater::sql {
namespace {

std::unexpected<Error> spill_error(int code) {
  return unavailable(fmt::format("Cannot use a temporary sort file in ksql.streams.state.dir: {}.",
                                 std::generic_category().message(code)));
}

class UnnamedFile final : public SpillFile {
 public:
  explicit UnnamedFile(io::Descriptor file) : file_(std::move(file)) {}

  SqlResult<void> append(std::string_view bytes) override {
    while (!bytes.empty()) {
      const ssize_t count = ::write(file_.get(), bytes.data(), bytes.size());
      if (count < 0 && errno != EINTR) return spill_error(errno);
      if (count > 0) bytes.remove_prefix(static_cast<std::size_t>(count));
    }
    return {};
  }

  SqlResult<void> read(std::uint64_t offset, std::span<char> out) override {
    for (std::size_t done = 0; done < out.size();) {
      const ssize_t count = ::pread(file_.get(), &out[done], out.size() - done, static_cast<off_t>(offset + done));
      if (count == 0 || (count < 0 && errno != EINTR)) return spill_error(count == 0 ? EIO : errno);
      if (count > 0) done += static_cast<std::size_t>(count);
    }
    return {};
  }

 private:
  io::Descriptor file_;
};

}  // namespace

SpillOpener spill_opener(const ServerSettings& settings) {
  return [&settings]() -> SqlResult<SpillFilePtr> {
    const std::string& directory = settings.streams.at("state.dir");
    std::error_code ignored;  // the next call reports the cause
    std::filesystem::create_directories(directory, ignored);
    std::string path = directory + "/sort-XXXXXX";
    io::Descriptor file(::mkostemp(path.data(), O_CLOEXEC));
    if (!file.valid() || ::unlink(path.c_str()) != 0) return spill_error(errno);
    return std::make_unique<UnnamedFile>(std::move(file));
  };
}

}  // namespace highwater::sql
