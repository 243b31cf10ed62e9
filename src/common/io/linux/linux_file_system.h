// Everything that has a path on one volume, in call order on its file thread. Only when many syncs of directories wait,
// further ones go to SharedSyncs like those of files, and later calls may then overtake them.
#pragma once

#include <cstddef>
#include <deque>
#include <string>

#include "common/io/file.h"
#include "common/io/linux/file_engine.h"
#include "common/io/task.h"

namespace highwater::io {

class LinuxFileSystem final : public FileSystem {
 public:
  explicit LinuxFileSystem(FileEngine& engine) : engine_(&engine), tasks_(engine.ready()) {}

  Future<IoResult<std::unique_ptr<File>>> open(std::string path, OpenMode mode) override;
  Future<IoResult<std::vector<DirectoryEntry>>> list(std::string directory) override;
  Future<IoStatus> make_directories(std::string path) override;
  Future<IoStatus> rename(std::string from, std::string to) override;
  Future<IoStatus> remove(std::string path) override;
  Future<IoStatus> remove_tree(std::string path) override;
  Future<IoStatus> sync_directory(std::string path) override;
  Future<IoResult<DiskSpace>> space(std::string path) override;
  Future<IoResult<Slice>> read_file(std::string path, std::size_t limit) override;
  Future<std::vector<std::optional<std::uint64_t>>> sizes(std::vector<std::string> paths) override;
  Future<IoStatus> replace_file(std::string path, Slice content) override;
  Future<IoStatus> replace_files(std::vector<NewFile> files) override;

 private:
  struct DirectorySync {
    std::string path;
    Promise<IoStatus> promise;
  };
  Future<IoStatus> sync_on_thread(std::string path);
  Task<void> sync_waiting();

  FileEngine* engine_;
  std::size_t syncs_on_thread_ = 0;
  std::deque<DirectorySync> waiting_syncs_;
  std::size_t sharing_ = 0;  // tasks in sync_waiting(); each holds a descriptor
  TaskGroup tasks_;
};

}  // namespace highwater::io
