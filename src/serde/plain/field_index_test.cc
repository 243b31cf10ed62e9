#include "serde/plain/field_index.h"

#include <doctest/doctest.h>

#include <cctype>

namespace highwater::serde {
namespace {

TEST_CASE("a name matches only in ASCII case, whatever its length and the place of the difference") {
  int wrong = 0;
  for (std::size_t size = 1; size <= 18; ++size) {
    for (std::size_t at = 0; at < size; ++at) {
      for (const int known : {0x40, 0x41, 0x5A, 0x5B, 0x61, 0xC1}) {
        std::string name(size, 'x');
        name[at] = static_cast<char>(known);
        const FieldIndex index({"", name}, {.ignore_case = true});
        for (int given = 0; given < 256; ++given) {
          std::string other = name;
          other[at] = static_cast<char>(given);
          const auto match = index.find(other);
          const bool is_equal = std::tolower(known) == std::tolower(given);
          if (match.has_value() != is_equal || equal_ignoring_case(name, other) != is_equal) ++wrong;
          if (match && (match->index != 1 || match->is_exact != (known == given))) ++wrong;
        }
      }
    }
  }
  CHECK(wrong == 0);
  CHECK(FieldIndex({"a", ""}, {}).find("").value_or(FieldIndex::Match()).index == 1);
  CHECK(!FieldIndex({"a", "aaa"}, {}).find("aa"));
}

}  // namespace
}  // namespace highwater::serde
