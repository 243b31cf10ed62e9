// Bytes that are read from the front. A view stays valid until the next call of tail() or clear().
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace highwater::sql::pg {

class Backlog {
 public:
  std::string_view view() const { return std::string_view(bytes_).substr(consumed_); }
  void consume(std::size_t count) { consumed_ += count; }
  std::string& tail() {
    if (consumed_ > view().size())
      std::string(std::string_view(bytes_).substr(std::exchange(consumed_, 0))).swap(bytes_);
    return bytes_;
  }
  void clear() {
    std::string().swap(bytes_);
    consumed_ = 0;
  }
  std::size_t memory_bytes() const { return bytes_.capacity(); }

 private:
  std::string bytes_;
  std::size_t consumed_ = 0;
};

}  // namespace highwater::sql::pg
