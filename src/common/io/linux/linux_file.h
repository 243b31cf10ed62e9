// A file of the kernel. What the page cache answers at once happens on the loop, as far as the engine's LoopAccess
// allows, because handing it over would cost more than doing it; everything else goes to the engine. Only
// read_for_worker() leaves that copy to the worker.
#pragma once

#include <cstdint>
#include <memory>

#include "common/io/file.h"
#include "common/io/linux/file_engine.h"

namespace highwater::io {

class LinuxFile final : public File {
 public:
  // `names`: the number of its hard links.
  LinuxFile(std::shared_ptr<OpenFile> file, FileEngine& engine, std::uint64_t names)
      : file_(std::move(file)), engine_(&engine), had_other_names_(names > 1) {}

  Future<IoResult<Slice>> read(std::uint64_t offset, std::size_t length) override;
  Future<IoResult<Slice>> read_for_worker(std::uint64_t offset, std::size_t length) override;
  IoResult<std::optional<Slice>> try_read(std::uint64_t offset, std::size_t length) override;
  std::optional<FilePart> cached_part(std::uint64_t offset, std::size_t length) override;
  Cached cached(std::uint64_t offset, std::size_t length) override;
  bool read_on_thread(std::uint64_t offset, std::size_t length, ThreadRead work,
                      std::move_only_function<void()> done) override;
  void drop_cached(std::uint64_t offset, std::size_t length) override;
  Future<IoStatus> write(std::uint64_t offset, std::vector<Slice> slices) override;
  Future<IoStatus> write_durably(std::uint64_t offset, std::vector<Slice> slices) override;
  void start_write_back(std::uint64_t end) override;
  bool begin_direct_writes() override;
  void end_direct_writes() override;
  Future<IoStatus> sync(SyncKind kind) override;
  // IoError::locked instead of shortening a file that has another hard link, as in a backup.
  Future<IoStatus> truncate(std::uint64_t size) override;
  Future<IoResult<std::uint64_t>> size() override;
  Future<IoResult<WallTime>> modified() override;
  Future<IoStatus> set_modified(WallTime time) override;
  IoStatus try_lock() override;

 private:
  IoResult<std::uint64_t> cached_size() const;
  // How much of a read can be there at all: memory is not taken for what lies beyond the end.
  IoResult<std::size_t> clamp(std::uint64_t offset, std::size_t length) const;
  std::uint64_t inode();
  // By cachestat(2); false where the kernel lacks it.
  bool has_all_pages(std::uint64_t offset, std::size_t length);

  std::shared_ptr<OpenFile> file_;
  FileEngine* engine_;
  std::uint64_t inode_ = 0;  // 0: not asked for yet
  bool had_other_names_;     // when it was opened; its own name may be gone by now
  bool has_nowait_ = true;
  bool has_cachestat_ = true;
  bool is_direct_ = false;
};

}  // namespace highwater::io
