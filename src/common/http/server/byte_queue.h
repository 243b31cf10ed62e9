// A contiguous first-in, first-out buffer. An empty queue keeps at most 4 KiB.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace highwater::http {

class ByteQueue {
 public:
  ByteQueue() = default;
  explicit ByteQueue(std::string bytes) : bytes_(std::move(bytes)) {}

  std::string_view view() const { return std::string_view(bytes_).substr(consumed_); }
  std::size_t size() const { return bytes_.size() - consumed_; }
  bool empty() const { return size() == 0; }

  ByteQueue& append(std::string_view bytes) {
    if (consumed_ > size()) bytes_.erase(0, std::exchange(consumed_, 0));
    bytes_ += bytes;
    return *this;
  }
  void consume(std::size_t count) {
    consumed_ += count;
    if (empty()) clear();
  }
  void clear() {
    consumed_ = 0;
    bytes_.clear();
    if (bytes_.capacity() > 4096) bytes_.shrink_to_fit();
  }

 private:
  std::string bytes_;
  std::size_t consumed_ = 0;
};

}  // namespace highwater::http
