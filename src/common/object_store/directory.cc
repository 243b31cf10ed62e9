#include "common/object_store/directory.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_split.h>
#include <fcntl.h>
#include <fmt/core.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <functional>
#include <system_error>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/secrets.h"
#include "common/io/linux/descriptor.h"

namespace highwater::object_store {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view uploads_folder = ".uploads";
constexpr std::size_t key_bytes_max = 1024;
constexpr int folder_attempts = 5;  // to put a file into a folder that others remove while it is empty

std::unexpected<Error> file_error(const fs::path& path, int number = errno) {
  Error error{.text = std::generic_category().message(number)};
  if (number == EACCES || number == EPERM || number == EROFS) error.kind = Error::Kind::denied;
  if (number == ENOSPC || number == EDQUOT || number == EMFILE || number == ENFILE) error.kind = Error::Kind::transient;
  return about(path.string(), std::move(error));
}

std::string random_name() { return absl::BytesToHexString(crypto::secure_random(16)); }

bool is_plain(const std::string& key) {
  const std::vector<std::string> names = absl::StrSplit(key, '/');
  return key.size() <= key_bytes_max && !key.contains('\0') && names.front() != uploads_folder &&
         std::ranges::none_of(names,
                              [](const std::string& name) { return name.empty() || name == "." || name == ".."; });
}

// Nothing was ever stored under a name that is too long.
bool is_absent(int error) { return error == ENOENT || error == ENOTDIR || error == ENAMETOOLONG; }

StoreResult<> sync_folder(const fs::path& path) {
  const io::Descriptor folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return folder.valid() && ::fsync(folder.get()) == 0 ? StoreResult<>() : file_error(path);
}

StoreResult<> write_all(int file, std::string_view bytes, const fs::path& path) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(file, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return file_error(path);
    if (written > 0) bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return {};
}

MutableBytes make_room(std::string& bytes, std::size_t size) {
  bytes.resize(size);
  return {reinterpret_cast<std::uint8_t*>(bytes.data()), size};
}

MutableBytes make_room(Slice& bytes, std::size_t size) {
  bytes = Slice::allocate(size);
  return bytes.writable();
}

template <class Bytes = std::string>
StoreResult<std::optional<Bytes>> read_range(const fs::path& path, Range range) {
  const io::Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.valid() && (errno == ENOENT || errno == ENOTDIR)) return std::nullopt;
  struct stat status{};
  if (!file.valid() || ::fstat(file.get(), &status) != 0) return file_error(path);
  if (!S_ISREG(status.st_mode)) return std::nullopt;
  const auto size = static_cast<std::uint64_t>(status.st_size);
  const std::uint64_t wanted = std::min(range.size, size - std::min(size, range.first));
  if (wanted > Store::get_bytes_max)
    return about(path.string(),
                 {.text = fmt::format("cannot read more than {} bytes in one request", Store::get_bytes_max)});
  Bytes bytes;
  const MutableBytes room = make_room(bytes, wanted);
  for (std::size_t done = 0; done < wanted;) {
    const ssize_t read = ::pread(file.get(), &room[done], wanted - done, static_cast<off_t>(range.first + done));
    if (read == 0 || (read < 0 && errno != EINTR)) return file_error(path, read == 0 ? EIO : errno);
    if (read > 0) done += static_cast<std::size_t>(read);
  }
  return bytes;
}

class Directory final : public Store {
 public:
  explicit Directory(fs::path root) : root_(std::move(root)), uploads_(root_ / uploads_folder) {}

  StoreResult<bool> create(const std::string& key, std::string_view bytes) override {
    HW_ASSIGN(const fs::path path, path_of(key));
    HW_TRY(make_folders(path.parent_path()));
    return write(path, /*replaces=*/false, [&](int file) { return write_all(file, bytes, path); });
  }

  StoreResult<std::optional<std::string>> get(const std::string& key, std::optional<Range> range) override {
    HW_ASSIGN(const fs::path path, path_of(key));
    return read_range(path, range.value_or(Range{0, UINT64_MAX}));
  }

  StoreResult<> remove(const std::string& key) override {
    HW_ASSIGN(const fs::path path, path_of(key));
    if (::unlink(path.c_str()) == 0) return sync_folder(path.parent_path());
    return errno == ENOENT || errno == ENOTDIR || errno == EISDIR ? StoreResult<>() : file_error(path);
  }

  StoreResult<Listing> list(const std::string& prefix, const std::string& after) override {
    const std::string folder = prefix.substr(0, prefix.rfind('/') + 1);
    HW_TRY(path_of(folder + "name"));
    Listing listing;
    HW_TRY(collect(folder, prefix, after, listing));
    return listing;
  }

  StoreResult<std::optional<Slice>> read(const std::string& key, Range range) override {
    HW_ASSIGN(const fs::path path, path_of(key));
    return read_range<Slice>(path, range);
  }

  StoreResult<std::unique_ptr<Writer>> open_writer(const std::string& key) override {
    HW_ASSIGN(fs::path path, path_of(key));
    fs::path partial = writers_folder(key) / random_name();
    // Another writer of the key removes the folder while it is empty.
    for (int attempt = 1;; ++attempt) {
      if (::mkdir(partial.parent_path().c_str(), 0777) != 0 && errno != EEXIST) return file_error(partial);
      io::Descriptor file(::open(partial.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666));
      if (file.valid())
        return std::make_unique<FileWriter>(*this, std::move(path), std::move(partial), std::move(file));
      if (errno != ENOENT || attempt == folder_attempts) return file_error(partial);
    }
  }

  StoreResult<> purge(const std::string& key) override {
    HW_ASSIGN(fs::path path, path_of(key));
    // First, so that a writer that is still at work cannot finish afterwards.
    std::error_code error;
    fs::remove_all(writers_folder(key), error);
    // On NFS, a removed file keeps its folder while it is open.
    if (error && !is_absent(error.value()) && error.value() != ENOTEMPTY && error.value() != EBUSY)
      return file_error(writers_folder(key), error.value());
    // Earlier releases wrote to one file for each key.
    for (const fs::path& file : {writers_folder(key).replace_extension(".partial"), path})
      if (::unlink(file.c_str()) != 0 && !is_absent(errno)) return file_error(file);
    // Others remove empty folders too.
    for (path = path.parent_path(); path != root_; path = path.parent_path()) {
      if (::rmdir(path.c_str()) == 0 || is_absent(errno)) continue;
      if (auto synced = sync_folder(path); synced || ::access(path.c_str(), F_OK) == 0) return synced;
    }
    return sync_folder(root_);
  }

  StoreResult<std::string> begin_upload(const std::string& key) override {
    HW_TRY(path_of(key));
    std::string id = random_name();
    HW_TRY(make_folders(uploads_ / id));
    return id;
  }

  StoreResult<std::optional<std::string>> put_part(const std::string& /*key*/, const std::string& upload,
                                                   std::size_t number, std::string_view bytes) override {
    HW_ASSIGN(const std::optional<fs::path> folder, find_upload(upload));
    if (!folder) return std::nullopt;
    const fs::path path = *folder / std::to_string(number);
    HW_TRY(write(path, /*replaces=*/true, [&](int file) { return write_all(file, bytes, path); }));
    return std::to_string(bytes.size());
  }

  StoreResult<bool> complete_upload(const std::string& key, const std::string& upload,
                                    std::span<const std::string> receipts) override {
    HW_ASSIGN(const fs::path path, path_of(key));
    HW_ASSIGN(const std::optional<fs::path> folder, find_upload(upload));
    if (!folder) {
      std::uint64_t size = 0;
      for (const std::string& receipt : receipts) size += whole_number<std::uint64_t>(receipt).value_or(0);
      Listing found;
      HW_TRY(add_file(key, found));
      return !found.sizes.empty() && found.sizes.front() == size;
    }
    HW_TRY(make_folders(path.parent_path()));
    HW_TRY(write(path, /*replaces=*/true, [&](int file) -> StoreResult<> {
      for (std::size_t i = 0; i < receipts.size(); ++i)
        HW_TRY(append_part(*folder / std::to_string(i + 1), receipts[i], file));
      return {};
    }));
    HW_TRY(abort_upload(key, upload));
    return true;
  }

  StoreResult<> abort_upload(const std::string& /*key*/, const std::string& upload) override {
    HW_ASSIGN(const std::optional<fs::path> folder, find_upload(upload));
    if (!folder) return {};
    // Renamed first, so that a crash leaves no upload with some of its parts.
    const fs::path removed = uploads_ / (random_name() + ".tmp");
    if (::rename(folder->c_str(), removed.c_str()) != 0) return errno == ENOENT ? StoreResult<>() : file_error(*folder);
    HW_TRY(sync_folder(uploads_));
    std::error_code error;
    fs::remove_all(removed, error);
    return error ? file_error(removed, error.value()) : StoreResult<>();
  }

 private:
  class FileWriter final : public Writer {
   public:
    FileWriter(const Directory& directory, fs::path path, fs::path partial, io::Descriptor file)
        : directory_(directory), path_(std::move(path)), partial_(std::move(partial)), file_(std::move(file)) {}

    // Syncs as it goes: one sync of a whole segment would stall the other writers of the disk.
    StoreResult<> append(std::string_view bytes) override {
      constexpr std::size_t unsynced_max = 8 << 20;
      HW_TRY(write_all(file_.get(), bytes, path_));
      unsynced_ += bytes.size();
      if (unsynced_ < unsynced_max) return {};
      unsynced_ = 0;
      return ::fdatasync(file_.get()) == 0 ? StoreResult<>() : file_error(path_);
    }

    StoreResult<> finish() override {
      if (::fsync(file_.get()) != 0) return file_error(path_);
      StoreResult<> moved;
      for (int attempt = 0; attempt < folder_attempts; ++attempt) {
        moved = directory_.make_folders(path_.parent_path());
        if (moved && ::rename(partial_.c_str(), path_.c_str()) != 0) moved = file_error(path_);
        if (!moved) continue;
        ::rmdir(partial_.parent_path().c_str());
        return sync_folder(path_.parent_path());
      }
      return moved;
    }

    void abort() override {
      file_.reset();
      ::unlink(partial_.c_str());
      ::rmdir(partial_.parent_path().c_str());
    }

   private:
    const Directory& directory_;
    fs::path path_;
    fs::path partial_;
    io::Descriptor file_;
    std::size_t unsynced_ = 0;
  };

  // Each writer has a file of its own there: one that has timed out may still be at work.
  fs::path writers_folder(const std::string& key) const {
    return uploads_ / (absl::BytesToHexString(crypto::hash_of(crypto::Hash::sha_256, key)) + ".writers");
  }

  // Also fails if the directory is gone, so that its objects are not reported as absent.
  StoreResult<fs::path> path_of(const std::string& key) const {
    if (!is_plain(key))
      return failed(fmt::format("a key must be a plain relative path of at most {} bytes", key_bytes_max));
    if (::access(uploads_.c_str(), F_OK) != 0) return file_error(uploads_);
    return root_ / key;
  }

  StoreResult<std::optional<fs::path>> find_upload(const std::string& id) const {
    if (id.empty() || id.find_first_not_of("0123456789abcdef") != std::string::npos) return std::nullopt;
    const fs::path folder = uploads_ / id;
    if (::access(folder.c_str(), F_OK) == 0) return folder;
    return errno == ENOENT ? StoreResult<std::optional<fs::path>>() : file_error(folder);
  }

  // Syncs existing folders too: their creator may not have done so yet.
  StoreResult<> make_folders(const fs::path& path) const {
    if (path == root_) return {};
    HW_TRY(make_folders(path.parent_path()));
    if (::mkdir(path.c_str(), 0777) != 0 && errno != EEXIST) return file_error(path);
    return sync_folder(path.parent_path());
  }

  // False if the file exists and is not to be replaced.
  StoreResult<bool> write(const fs::path& path, bool replaces, const std::function<StoreResult<>(int)>& fill) const {
    const fs::path temporary = uploads_ / (random_name() + ".tmp");
    const io::Descriptor file(::open(temporary.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666));
    if (!file.valid()) return file_error(temporary);
    StoreResult<bool> written = [&]() -> StoreResult<bool> {
      HW_TRY(fill(file.get()));
      if (::fsync(file.get()) != 0) return file_error(path);
      const bool is_new = (replaces ? ::rename : ::link)(temporary.c_str(), path.c_str()) == 0;
      if (!is_new && (replaces || errno != EEXIST)) return file_error(path);
      HW_TRY(sync_folder(path.parent_path()));
      return is_new;
    }();
    ::unlink(temporary.c_str());
    return written;
  }

  static StoreResult<> append_part(const fs::path& part, const std::string& receipt, int file) {
    constexpr std::uint64_t step = 1 << 20;
    for (std::uint64_t done = 0;;) {
      HW_ASSIGN(const auto bytes, read_range(part, {done, step}));
      if (!bytes) return file_error(part, ENOENT);
      HW_TRY(write_all(file, *bytes, part));
      done += bytes->size();
      if (bytes->size() == step) continue;
      return std::to_string(done) == receipt ? StoreResult<>()
                                             : failed(part.string() + " differs from the part that was uploaded");
    }
  }

  // It may have been removed since its folder was read.
  StoreResult<> add_file(std::string key, Listing& listing) const {
    const fs::path path = root_ / key;
    struct stat status{};
    if (::stat(path.c_str(), &status) != 0) return is_absent(errno) ? StoreResult<>() : file_error(path);
    if (!S_ISREG(status.st_mode)) return {};
    listing.keys.push_back(std::move(key));
    listing.sizes.push_back(static_cast<std::uint64_t>(status.st_size));
    return {};
  }

  // A folder's name is compared with its final slash, so the keys come in byte order.
  StoreResult<> collect(const std::string& folder, const std::string& prefix, const std::string& after,
                        Listing& listing) const {
    std::vector<std::string> keys;
    std::error_code error;
    for (fs::directory_iterator entry(root_ / folder, error); !error && entry != fs::directory_iterator();
         entry.increment(error)) {
      std::error_code ignored;
      // Reads follow symbolic links too. A loop of them ends with an error.
      const bool is_folder = entry->is_directory(ignored);
      std::string key = folder + entry->path().filename().string();
      if (key == uploads_folder) continue;
      if (is_folder) key += '/';
      if (key.starts_with(prefix) && (key > after || (is_folder && after.starts_with(key))))
        keys.push_back(std::move(key));
    }
    if (error && error.value() != ENOENT && error.value() != ENOTDIR) return file_error(root_ / folder, error.value());
    std::ranges::sort(keys);
    for (std::string& key : keys) {
      if (key.ends_with('/')) {
        HW_TRY(collect(key, prefix, after, listing));
      } else if (listing.keys.size() < page_keys) {
        HW_TRY(add_file(std::move(key), listing));
      } else {
        listing.is_complete = false;
      }
      if (!listing.is_complete) break;
    }
    return {};
  }

  fs::path root_;  // canonical
  fs::path uploads_;
};

}  // namespace

StoreResult<std::unique_ptr<Store>> open_directory(const std::string& path) {
  std::error_code error;
  fs::path root = fs::canonical(path, error);
  if (!error) fs::create_directory(root / uploads_folder, error);
  if (error) return file_error(path, error.value());
  return std::make_unique<Directory>(std::move(root));
}

}  // namespace highwater::object_store
