#include "common/io/linux/linux_host.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <system_error>

#include "common/foundation/base/try.h"
#include "common/io/linux/boot_time.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/linux_reactor.h"
#include "common/io/linux/paths.h"

namespace highwater::io {

namespace {

constexpr std::int64_t second_in_ns = 1'000'000'000;
constexpr std::uint64_t whole_file_bytes_max = std::uint64_t{1} << 30;

std::unexpected<Failure> errno_failure(const std::string& path) {
  return failure(fmt::format("{}: {}", path, std::strerror(errno)));
}

FileStatus status_from(const struct stat& found) {
  return {found.st_ino, static_cast<std::uint64_t>(found.st_size),
          found.st_mtim.tv_sec * second_in_ns + found.st_mtim.tv_nsec, found.st_uid, found.st_dev};
}

auto whole_file_lock() {
  struct flock lock{};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  return lock;
}

class LinuxBlockingFile final : public BlockingFile {
 public:
  LinuxBlockingFile(std::string path, Descriptor fd) : path_(std::move(path)), fd_(std::move(fd)) {}

  Result<ByteView> read(std::uint64_t position, MutableBytes into) const override {
    std::size_t got = 0;
    while (got < into.size()) {
      const ssize_t count =
          ::pread(fd_.get(), into.data() + got, into.size() - got, static_cast<off_t>(position + got));
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return errno_failure(path_);
      if (count == 0) break;
      got += static_cast<std::size_t>(count);
    }
    return ByteView(into.first(got));
  }

  Result<void> write(std::uint64_t position, ByteView bytes) override {
    while (!bytes.empty()) {
      const ssize_t count = ::pwrite(fd_.get(), bytes.data(), bytes.size(), static_cast<off_t>(position));
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return errno_failure(path_);
      bytes = bytes.subspan(static_cast<std::size_t>(count));
      position += static_cast<std::uint64_t>(count);
    }
    return {};
  }

  Result<void> truncate(std::uint64_t size) override {
    if (::ftruncate(fd_.get(), static_cast<off_t>(size)) != 0) return errno_failure(path_);
    return {};
  }

  Result<void> set_modified(std::int64_t ns) override {
    const std::array<timespec, 2> times{timespec{0, UTIME_OMIT}, timespec{ns / second_in_ns, ns % second_in_ns}};
    if (ns >= 0 && ::futimens(fd_.get(), times.data()) != 0) return errno_failure(path_);
    return {};
  }

  Result<FileStatus> status() const override {
    struct stat found{};
    if (::fstat(fd_.get(), &found) != 0) return errno_failure(path_);
    return status_from(found);
  }

  bool is_locked() const override {
    struct flock lock = whole_file_lock();
    return ::fcntl(fd_.get(), F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
  }

  bool try_lock() override {
    struct flock lock = whole_file_lock();
    return ::fcntl(fd_.get(), F_SETLK, &lock) == 0;
  }

 private:
  std::string path_;
  Descriptor fd_;
};

class LinuxHost final : public Host {
 public:
  explicit LinuxHost(std::unique_ptr<LinuxReactor> reactor) : reactor_(std::move(reactor)) {}

  Result<std::unique_ptr<BlockingFile>> open_to_read(const std::string& path) override {
    Descriptor fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (fd.valid()) return std::make_unique<LinuxBlockingFile>(path, std::move(fd));
    if (errno == ENOENT) return nullptr;
    return errno_failure(path);
  }

  Result<std::unique_ptr<BlockingFile>> open_to_write(const std::string& path) override {
    HW_ASSIGN(Descriptor fd, with_path(path, paths::open(path, OpenMode::create)));
    return std::make_unique<LinuxBlockingFile>(path, std::move(fd));
  }

  Result<std::optional<std::vector<DirectoryEntry>>> list(const std::string& path) override {
    return if_found(path, paths::list(path));
  }

  Result<std::optional<std::string>> read_file(const std::string& path) override {
    HW_ASSIGN(const auto content, if_found(path, paths::read_file(path, whole_file_bytes_max)));
    return content.transform([](const Slice& bytes) { return std::string(as_text(bytes.view())); });
  }

  Result<std::optional<FileStatus>> status(const std::string& path) override {
    struct stat found{};
    if (::stat(path.c_str(), &found) == 0) return status_from(found);
    if (errno == ENOENT) return std::nullopt;
    return errno_failure(path);
  }

  Result<void> make_directories(const std::string& path) override {
    return with_path(path, paths::make_directories(path));
  }

  Result<void> make_private_directory(const std::string& path) override {
    if (::mkdir(path.c_str(), S_IRWXU) != 0) return errno_failure(path);
    return {};
  }

  void remove_if_empty(const std::string& folder) override { ::rmdir(folder.c_str()); }

  Result<void> rename(const std::string& from, const std::string& to) override {
    return with_path(to, paths::rename(from, to));
  }

  Result<void> remove_tree(const std::string& path) override {
    const IoStatus removed = paths::remove_tree(path);
    if (!removed.has_value() && removed.error() == IoError::not_found) return {};
    return with_path(path, removed);
  }

  Result<void> sync_file_system(const std::string& path) override {
    const Descriptor fd(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!fd.valid() || ::syncfs(fd.get()) != 0 || ::fsync(fd.get()) != 0) return errno_failure(path);
    return {};
  }

  std::string real_path(const std::string& path) override {
    std::error_code error;
    const std::filesystem::path absolute = std::filesystem::absolute(path, error);
    std::string real = std::filesystem::weakly_canonical(absolute, error).string();
    if (error) real = absolute.lexically_normal().string();  // whoever opens it reports the cause
    if (real.size() > 1 && real.ends_with('/')) real.pop_back();
    return real;
  }

  bool link(const std::string& from, const std::string& to) override { return ::link(from.c_str(), to.c_str()) == 0; }
  Result<DiskSpace> space(const std::string& path) override { return with_path(path, paths::space(path)); }
  Instant now() override { return read_monotonic(); }
  WallTime boot_time() override { return read_boot_time(); }
  Reactor& reactor() override { return *reactor_; }
  void pause(Duration span) override { reactor_->run_for(span); }

 private:
  void run_until_empty(const TaskGroup& tasks, Duration limit) override {
    reactor_->run_until([&tasks] { return tasks.size() == 0; }, limit);
  }

  std::unique_ptr<LinuxReactor> reactor_;
};

}  // namespace

Result<std::unique_ptr<Host>> make_linux_host() {
  HW_ASSIGN(auto reactor, make_linux_reactor({}));
  return std::make_unique<LinuxHost>(std::move(reactor));
}

}  // namespace highwater::io
