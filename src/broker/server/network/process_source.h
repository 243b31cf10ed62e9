// What only the process around a node can report. Any core may call it, and no call blocks.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <string>

namespace highwater::server {

class ProcessSource {
 public:
  struct Scrape {
    std::atomic<bool> is_done = false;
    std::string text;  // may be read once it is done
  };

  virtual std::string release() const = 0;
  virtual std::string recent_log() = 0;
  virtual std::size_t recent_log_bytes() = 0;
  // Starts a scrape of the metrics, or returns the one that is running.
  virtual std::shared_ptr<const Scrape> scrape() = 0;

 protected:
  ~ProcessSource() = default;
};

}  // namespace highwater::server
