// Removes large files without holding up others. Some file systems tell the disk of each block that becomes free (ext4
// and XFS with the mount option `discard`); the removal of a whole segment then keeps every sync on that disk waiting
// for 50 to 250 ms. So a file loses its name at once and its blocks little by little. One LeavingFiles per core.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class LeavingFiles {
 public:
  explicit LeavingFiles(io::Reactor& reactor) : reactor_(reactor), tasks_(reactor.ready()) {}

  // The name is gone when this completes; a large file shrinks afterwards. After a power cut the file may be back, but
  // shorter, so its own name or that of its folder must already say that it goes (.deleted, -delete, -future). No
  // LogStore may still read it. Small files go at once, and so do large ones while many others shrink.
  io::Task<io::IoStatus> remove(std::string path);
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
  io::Task<std::unique_ptr<Leaving>> open(std::string path);
  io::Task<void> shrink_all();
  std::uint64_t next_step() const;

  io::Reactor& reactor_;
  std::size_t open_files_ = 0;
  std::deque<std::unique_ptr<Leaving>> leaving_;
  bool is_shrinking_ = false;
  bool is_hurried_ = false;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
