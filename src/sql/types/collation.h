// Collations by the names that PostgreSQL and MySQL have for them: `C`; a locale of the C library, such as
// `en_US.UTF-8`; one of ICU, such as `de-x-icu`, or `und-u-ks-level2-x-icu-loose` if it is not deterministic; and
// MySQL's usual ones, such as `utf8mb4_general_ci`.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"
#include "sql/types/type.h"

namespace highwater::sql {

inline constexpr char byte_collation[] = "C";
// Of text that comes from no database. It has the same order, but knows the cases of all letters.
inline constexpr char usual_collation[] = "C.UTF-8";

// Whether it has a collation, unlike a uuid or an enum. The second also holds for an array.
bool is_text(const Type& type);
inline bool has_text(const Type& type) { return is_text(type.is(TypeKind::array) ? type.element() : type); }
Collation prevailing(const Collation& left, const Collation& right);
bool is_mysql_collation(std::string_view name);
// Whether different strings may be equal.
bool ignores_spelling(std::string_view collation);
// Text whose equality depends on a collation that nothing has named.
bool lacks_collation(const Type& type);
// Whether different values of a column with this type may be equal.
bool has_spellings(const Type& type);
// Keys of other versions may differ.
std::string collation_library_versions();

enum class WantedCase : std::uint8_t { lower, upper, title };
// Empty unless the collation knows only ASCII, or is one of ICU's, whose cases depend on the language.
std::function<std::string(std::string_view)> case_mapping(std::string_view collation, WantedCase wanted);

// Immutable, and usable by several threads at once.
class Collator {
 public:
  using Mapping = std::function<std::string(std::string_view)>;

  // Fails for a collation that this process cannot reproduce.
  static Result<Collator> open(std::string_view name);
  // For a citext, which is compared in the lower case of its database's collation, whatever its own is.
  Collator without_case(std::string_view of_database) const;

  // BYTES that compare_values() orders and equates as the collation does the value. That is a STRING or, under `C`,
  // BYTES.
  Value key_of(const Value& value) const {
    return is_deterministic_ ? keyed(value) : as_bytes(weights_of(value.as_string()));
  }
  // A key from which value_in() takes the value again.
  Value keyed(const Value& value) const;
  static Value value_in(const Value& keyed, TypeKind kind);
  // For LIKE, which compares single characters.
  Value folded(const Value& text) const { return fold_ ? Value::string(fold_(text.as_string())) : text; }
  bool uses_library() const { return uses_library_; }

 private:
  // They have no zero byte.
  std::string weights_of(std::string_view text) const;
  static Value as_bytes(std::string key);
  static Result<Collator> of_mysql(std::string_view name);

  Mapping weigh_;  // empty for `C`
  Mapping fold_;   // empty unless it ignores case
  bool pads_ = false;
  bool is_deterministic_ = true;
  bool uses_library_ = false;
};

}  // namespace highwater::sql
