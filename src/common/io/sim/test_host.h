// io::Host as a process of a simulated machine. Blocking calls take no time; the world runs while the host waits.
// After a power cut every change fails, and the machine boots again when the host is destroyed.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/io/host.h"
#include "common/io/sim/process.h"
#include "common/io/sim/reactor.h"

namespace highwater::io::sim {

class SimHost final : public Host {
 public:
  // The power is cut after that many steps: changes by blocking calls, and events of the world.
  explicit SimHost(Machine& machine, std::uint64_t steps = UINT64_MAX) : machine_(machine), steps_(steps) {}
  ~SimHost() override {
    if (!is_cut()) {
      machine_.kill(process_);
      return;
    }
    machine_.power_cut();
    machine_.boot();
  }
  bool is_cut() const { return steps_ == 0; }

  Result<std::unique_ptr<BlockingFile>> open_to_read(const std::string& path) override {
    HW_ASSIGN(const auto inode, if_found(path, disk_.open(path, OpenMode::read)));
    return inode.has_value() ? std::make_unique<OpenFile>(*this, path, *inode) : nullptr;
  }
  Result<std::unique_ptr<BlockingFile>> open_to_write(const std::string& path) override {
    HW_TRY(step());
    HW_TRY(with_path(path, disk_.open(path, OpenMode::create)));
    return open_to_read(path);
  }
  Result<std::optional<FileStatus>> status(const std::string& path) override {
    if (disk_.list(path).has_value()) return FileStatus{};
    HW_ASSIGN(const auto inode, if_found(path, disk_.open(path, OpenMode::read)));
    return inode.transform(status_of);
  }
  Result<std::optional<std::vector<DirectoryEntry>>> list(const std::string& path) override {
    return if_found(path, disk_.list(path));
  }
  Result<std::optional<std::string>> read_file(const std::string& path) override { return disk_.content(path); }
  Result<DiskSpace> space(const std::string& path) override { return disk_.space(path); }
  std::string real_path(const std::string& path) override { return path; }

  Result<void> make_directories(const std::string& path) override {
    HW_TRY(step());
    return with_path(path, disk_.make_directories(path));
  }
  Result<void> make_private_directory(const std::string& path) override {
    if (disk_.list(path).has_value()) return with_path<void>(path, std::unexpected(IoError::already_exists));
    return make_directories(path);
  }
  bool link(const std::string& from, const std::string& to) override { return step() && disk_.link(from, to); }
  Result<void> rename(const std::string& from, const std::string& to) override {
    HW_TRY(step());
    return with_path(to, disk_.rename(from, to));
  }
  Result<void> remove_tree(const std::string& path) override {
    if (const auto entries = disk_.list(path))
      for (const DirectoryEntry& entry : *entries) HW_TRY(remove_tree(path + "/" + entry.name));
    HW_TRY(step());
    const IoStatus removed = disk_.remove(path);
    return removed == std::unexpected(IoError::not_found) ? Result<void>() : with_path(path, removed);
  }
  void remove_if_empty(const std::string& directory) override {
    if (step()) (void)disk_.remove(directory);
  }
  Result<void> sync_file_system(const std::string& directory) override {
    HW_TRY(step());
    return with_path(directory, sync_tree("/"));
  }

  Instant now() override { return machine_.local_now(); }
  WallTime boot_time() override { return {}; }
  Reactor& reactor() override { return process_.reactor(0); }
  void pause(Duration span) override { machine_.world().run_for(span); }

 private:
  class OpenFile final : public BlockingFile {
   public:
    OpenFile(SimHost& host, std::string path, InodePtr inode)
        : host_(host), path_(std::move(path)), inode_(std::move(inode)) {}
    ~OpenFile() override {
      if (!is_locked()) inode_->locked_by = 0;
    }

    Result<ByteView> read(std::uint64_t position, MutableBytes into) const override {
      HW_ASSIGN(const Slice bytes, with_path(path_, host_.disk_.read(*inode_, position, into.size())));
      std::ranges::copy(bytes.view(), into.begin());
      return into.first(bytes.size());
    }
    Result<void> write(std::uint64_t position, ByteView bytes) override {
      HW_TRY(host_.step());
      return with_path(path_, host_.disk_.write(*inode_, position, {Slice::copy_of(bytes)}));
    }
    Result<void> truncate(std::uint64_t size) override {
      HW_TRY(host_.step());
      return with_path(path_, host_.disk_.truncate(*inode_, size));
    }
    Result<void> set_modified(std::int64_t ns) override {
      if (ns >= 0) inode_->modified = {Duration{ns}.ms()};
      return {};
    }
    Result<FileStatus> status() const override { return status_of(inode_); }
    bool is_locked() const override { return inode_->locked_by != 0 && inode_->locked_by != host_.process_.id(); }
    bool try_lock() override {
      if (!is_locked()) inode_->locked_by = host_.process_.id();
      return !is_locked();
    }

   private:
    SimHost& host_;
    std::string path_;
    InodePtr inode_;
  };

  static FileStatus status_of(const InodePtr& inode) {
    return {inode->id, inode->file.size(), inode->modified.ms * 1'000'000};
  }

  Result<void> step() {
    if (is_cut()) return failure("the power was cut");
    --steps_;
    return {};
  }

  IoStatus sync_tree(const std::string& path) {
    if (const auto file = disk_.open(path, OpenMode::read)) return disk_.sync(**file, (*file)->file.generation());
    HW_ASSIGN(const auto entries, disk_.list(path));
    for (const DirectoryEntry& entry : entries) HW_TRY(sync_tree(path + "/" + entry.name));
    return disk_.sync_directory(path);
  }

  void run_until_empty(const TaskGroup& tasks, Duration limit) override {
    const Instant deadline = now() + limit;
    while (tasks.size() != 0 && now() < deadline && step()) HW_CHECK(machine_.world().step());
  }

  Machine& machine_;
  std::uint64_t steps_;
  Disk& disk_ = machine_.disk();
  Process& process_ = machine_.start({}, [](Process&) { return std::make_unique<Program>(); });
};

}  // namespace highwater::io::sim
