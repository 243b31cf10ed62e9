// The file system of one core. It passes each call to the queues of the path's volume, so that a disk that hangs holds
// up no other.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/io/linux/file_engine.h"
#include "common/io/linux/linux_file_system.h"

namespace highwater::io {

class VolumeRouter final : public FileSystem {
 public:
  VolumeRouter(const FileEngine::Deps& deps, LinuxOptions options);

  Future<IoResult<std::unique_ptr<File>>> open(std::string path, OpenMode mode) override {
    return files_of(path).open(std::move(path), mode);
  }
  Future<IoResult<std::vector<DirectoryEntry>>> list(std::string directory) override {
    return files_of(directory).list(std::move(directory));
  }
  Future<IoStatus> make_directories(std::string path) override {
    return files_of(path).make_directories(std::move(path));
  }
  Future<IoStatus> rename(std::string from, std::string to) override {
    return files_of(from).rename(std::move(from), std::move(to));
  }
  Future<IoStatus> remove(std::string path) override { return files_of(path).remove(std::move(path)); }
  Future<IoStatus> remove_tree(std::string path) override { return files_of(path).remove_tree(std::move(path)); }
  Future<IoStatus> sync_directory(std::string path) override { return files_of(path).sync_directory(std::move(path)); }
  Future<IoResult<DiskSpace>> space(std::string path) override { return files_of(path).space(std::move(path)); }
  Future<IoResult<Slice>> read_file(std::string path, std::size_t limit) override {
    return files_of(path).read_file(std::move(path), limit);
  }
  Future<IoStatus> replace_file(std::string path, Slice content) override {
    return files_of(path).replace_file(std::move(path), std::move(content));
  }
  Future<IoStatus> replace_files(std::vector<NewFile> files) override;
  // On the thread of the first path's volume.
  Future<std::vector<std::optional<std::uint64_t>>> sizes(std::vector<std::string> paths) override;

  FileEngine& engine_of(std::string_view path) { return engines_[table_->number_of(path)]; }
  FileEngine& engine_at(std::size_t volume_number) { return engines_.at(volume_number); }
  // As those of FileEngine.
  FileEngineKind kind() const { return engines_.front().kind(); }
  bool submit();
  void stop();
  void add_counters(LinuxCounters& counters) const;

 private:
  LinuxFileSystem& files_of(std::string_view path) { return files_[table_->number_of(path)]; }

  std::shared_ptr<VolumeTable> table_;
  std::deque<FileEngine> engines_;     // by volume number
  std::deque<LinuxFileSystem> files_;  // likewise
  TaskGroup tasks_;
};

}  // namespace highwater::io
