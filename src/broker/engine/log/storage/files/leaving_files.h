// Removes large files without holding up others. Some file systems tell the disk of each block that becomes free (ext4
// and XFS with the mount option `discard`); the removal of a whole segment then keeps every sync on that disk waiting
// for 50 to 250 ms. So a file loses its name at once and its blocks little by little. One LeavingFiles per core.
//
// The rate follows the backlog of each disk, so it rises until it matches the writes. A fixed share of the disk, as
// other background work has, would let a busy disk fill up.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>

#include "broker/engine/log/storage/disk/disk_activity.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class LeavingFiles {
 public:
  // Files that a caller removes one after the other. They count towards the backlog until their turn.
  class Batch {
   public:
    Batch(LeavingFiles& files, const DiskActivity& disk, std::uint64_t bytes);
    ~Batch();
    Batch(const Batch&) = delete;
    Batch& operator=(const Batch&) = delete;

    // Call it before each remove(), which then has a descriptor to shrink the file with. A batch waits for at most a
    // minute in all, and not on a disk that is short of space.
    io::Task<void> wait_for_turn(std::uint64_t file_bytes);

   private:
    LeavingFiles& files_;
    const DiskActivity& disk_;
    std::uint64_t bytes_;
    Instant deadline_;
  };

  explicit LeavingFiles(io::Reactor& reactor) : reactor_(reactor), tasks_(reactor.ready()) {}

  // The name is gone when this completes; a large file shrinks afterwards. After a power cut the file may be back, but
  // shorter, so its own name or that of its folder must already say that it goes (.deleted, -delete, -future). No
  // LogStore may still read it. Small files go at once, and so do large ones while many others shrink or the disk is
  // short of space.
  io::Task<io::IoStatus> remove(const DiskActivity& disk, std::string path);
  // From now on files go at once: a stop does not wait for them.
  void hurry();

 private:
  // A file that is open only to be removed.
  struct Leaving {
    explicit Leaving(std::size_t& count) : open_files(count) { ++open_files; }
    ~Leaving() { --open_files; }
    Leaving(const Leaving&) = delete;
    Leaving& operator=(const Leaving&) = delete;

    std::size_t& open_files;
    std::unique_ptr<io::File> file;
    std::uint64_t bytes = 0;
    Instant shrinks_from;
  };
  struct Backlog {
    std::deque<std::unique_ptr<Leaving>> files;
    std::uint64_t batched_bytes = 0;
    bool is_shrinking = false;

    std::uint64_t bytes_per_ms() const;
  };

  bool is_urgent(const DiskActivity& disk) const;
  io::Task<std::unique_ptr<Leaving>> open(std::string path);
  io::Task<void> shrink_all(const DiskActivity& disk);

  io::Reactor& reactor_;
  std::size_t open_files_ = 0;
  std::map<const DiskActivity*, Backlog> backlogs_;  // so that a disk that hangs stops no other
  bool is_hurried_ = false;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
