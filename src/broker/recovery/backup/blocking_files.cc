#include "broker/recovery/backup/blocking_files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <system_error>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/paths.h"

namespace highwater::node::backup {

namespace {

constexpr std::int64_t ns_per_second = 1'000'000'000;
constexpr std::uint64_t whole_file_bytes_max = std::uint64_t{1} << 30;
constexpr Duration progress_interval = Duration::from_seconds(5);

std::unexpected<Failure> system_failure(const std::string& path) {
  return failure(fmt::format("{}: {}", path, std::strerror(errno)));
}

Result<void> named(const std::string& path, const io::IoStatus& status) {
  if (status.has_value()) return {};
  return failure(fmt::format("{}: {}", path, io::io_error_text(status.error())));
}

FileFacts facts_from(const struct stat& facts) {
  return {facts.st_ino, static_cast<std::uint64_t>(facts.st_size),
          facts.st_mtim.tv_sec * ns_per_second + facts.st_mtim.tv_nsec, facts.st_uid, facts.st_dev};
}

struct flock whole_file_lock() {
  struct flock lock{};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  return lock;
}

}  // namespace

Result<std::optional<BlockingFile>> BlockingFile::open_to_read(std::string path) {
  io::Descriptor fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (fd.valid()) return BlockingFile(std::move(path), std::move(fd));
  if (errno == ENOENT) return std::nullopt;
  return system_failure(path);
}

Result<BlockingFile> BlockingFile::open_to_write(std::string path) {
  auto fd = io::paths::open(path, io::OpenMode::create);
  if (!fd.has_value()) return failure(fmt::format("{}: {}", path, io::io_error_text(fd.error())));
  return BlockingFile(std::move(path), std::move(*fd));
}

Result<ByteView> BlockingFile::read(std::uint64_t position, MutableBytes into) const {
  std::size_t got = 0;
  while (got < into.size()) {
    const ssize_t count = ::pread(fd_.get(), into.data() + got, into.size() - got, static_cast<off_t>(position + got));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return system_failure(path_);
    if (count == 0) break;
    got += static_cast<std::size_t>(count);
  }
  return ByteView(into.first(got));
}

Result<void> BlockingFile::write(std::uint64_t position, ByteView bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::pwrite(fd_.get(), bytes.data(), bytes.size(), static_cast<off_t>(position));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return system_failure(path_);
    bytes = bytes.subspan(static_cast<std::size_t>(count));
    position += static_cast<std::uint64_t>(count);
  }
  return {};
}

Result<void> BlockingFile::truncate(std::uint64_t size) {
  if (::ftruncate(fd_.get(), static_cast<off_t>(size)) != 0) return system_failure(path_);
  return {};
}

Result<void> BlockingFile::set_modified(std::int64_t ns) {
  const std::array<timespec, 2> times{timespec{0, UTIME_OMIT}, timespec{ns / ns_per_second, ns % ns_per_second}};
  if (ns >= 0 && ::futimens(fd_.get(), times.data()) != 0) return system_failure(path_);
  return {};
}

Result<FileFacts> BlockingFile::facts() const {
  struct stat found{};
  if (::fstat(fd_.get(), &found) != 0) return system_failure(path_);
  return facts_from(found);
}

bool BlockingFile::is_locked() const {
  struct flock lock = whole_file_lock();
  return ::fcntl(fd_.get(), F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

bool BlockingFile::try_lock() {
  struct flock lock = whole_file_lock();
  return ::fcntl(fd_.get(), F_SETLK, &lock) == 0;
}

Result<std::optional<FileFacts>> facts_at(const std::string& path) {
  struct stat found{};
  if (::stat(path.c_str(), &found) == 0) return facts_from(found);
  if (errno == ENOENT) return std::nullopt;
  return system_failure(path);
}

Result<std::optional<std::vector<io::DirectoryEntry>>> list_folder(const std::string& path) {
  auto entries = io::paths::list(path);
  if (entries.has_value()) return std::move(*entries);
  if (entries.error() == io::IoError::not_found) return std::nullopt;
  return failure(fmt::format("{}: {}", path, io::io_error_text(entries.error())));
}

Result<std::optional<std::string>> read_whole(const std::string& path) {
  const auto content = io::paths::read_file(path, whole_file_bytes_max);
  if (content.has_value()) return std::string(as_text(content->view()));
  if (content.error() == io::IoError::not_found) return std::nullopt;
  return failure(fmt::format("{}: {}", path, io::io_error_text(content.error())));
}

Result<void> write_whole(const std::string& path, std::string_view content) {
  HW_TRY(remove_path(path));
  HW_ASSIGN(BlockingFile file, BlockingFile::open_to_write(path));
  return file.write(0, as_bytes(content));
}

Result<void> make_folders(const std::string& path) { return named(path, io::paths::make_directories(path)); }

Result<void> make_private_folder(const std::string& path) {
  if (::mkdir(path.c_str(), S_IRWXU) != 0) return system_failure(path);
  return {};
}

void remove_if_empty(const std::string& folder) { ::rmdir(folder.c_str()); }

Result<void> rename_path(const std::string& from, const std::string& to) {
  return named(to, io::paths::rename(from, to));
}

Result<void> remove_path(const std::string& path) {
  const io::IoStatus removed = io::paths::remove_tree(path);
  if (!removed.has_value() && removed.error() == io::IoError::not_found) return {};
  return named(path, removed);
}

Result<void> sync_file_system(const std::string& path) {
  const io::Descriptor fd(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!fd.valid() || ::syncfs(fd.get()) != 0 || ::fsync(fd.get()) != 0) return system_failure(path);
  return {};
}

std::string real_path(const std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  std::string real = std::filesystem::weakly_canonical(absolute, error).string();
  if (error) real = absolute.lexically_normal().string();  // whoever opens it reports the cause
  if (real.size() > 1 && real.ends_with('/')) real.pop_back();
  return real;
}

std::string parent_path(const std::string& path) { return std::filesystem::path(path).parent_path().string(); }

bool is_within(const std::string& path, const std::string& folder) {
  return path == folder || path.starts_with(folder + "/");
}

Progress::Progress(std::string_view verb) : verb_(verb), next_line_(io::read_monotonic() + progress_interval) {}

void Progress::add(std::uint64_t bytes) {
  bytes_ += bytes;
  const Instant now = io::read_monotonic();
  if (now < next_line_) return;
  next_line_ = now + progress_interval;
  fmt::print(stderr, "{} {} so far\n", verb_, size_text(bytes_));
}

std::string size_text(std::uint64_t bytes) {
  constexpr std::uint64_t mebibyte = std::uint64_t{1} << 20;
  if (bytes < mebibyte) return fmt::format("{} bytes", bytes);
  return fmt::format("{:.1f} MiB", static_cast<double>(bytes) / mebibyte);
}

}  // namespace highwater::node::backup
