// Finds the values in a sequence of JSON texts that arrives in pieces: JSON Lines, or values that simply follow each
// other. It only matches brackets and quotes; the caller parses each value. Every byte is examined once.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace highwater::rest {

class JsonSplitter {
 public:
  struct Item {
    std::string_view text;  // valid until add()
    std::size_t line = 1;   // where it starts
  };

  void add(std::string_view bytes);
  // After this, next() also returns an incomplete last value.
  void end() { is_ended_ = true; }
  std::optional<Item> next();
  // Bytes that next() has not returned.
  std::size_t buffered() const { return buffer_.size() - start_; }

 private:
  bool skip_to_value();
  bool scan_value();

  std::string buffer_;
  std::size_t start_ = 0;
  std::size_t position_ = 0;
  std::size_t depth_ = 0;
  std::size_t line_ = 1;
  bool in_string_ = false;
  bool is_escaped_ = false;
  bool is_ended_ = false;
};

}  // namespace highwater::rest
