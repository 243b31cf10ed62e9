// "Did you mean": of the words that are offered the one that is nearest in spelling to one that nobody knows.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace highwater {

class NearestWord {
 public:
  // A quarter of its letters may be other ones, and two of a short word.
  explicit NearestWord(std::string_view unknown);

  void offer(std::string_view known);
  // "" when none is near. Of two that are as near, the first.
  std::string_view found() const { return found_; }

 private:
  std::string unknown_;
  std::size_t limit_;  // of further offers: letters that may be other ones
  std::string_view found_;
};

}  // namespace highwater
