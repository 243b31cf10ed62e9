#include "sql/types/collation.h"

#include <fmt/core.h>
#include <gnu/libc-version.h>
#include <unicode/uchar.h>
#include <unicode/ucol.h>
#include <unicode/unorm2.h>
#include <unicode/ustring.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdint>
#include <cstring>
#include <memory>

#include "common/foundation/base/utf8.h"
#include "sql/types/interval_value.h"
#include "sql/types/libc_weights.h"
#include "sql/types/padding.h"

namespace highwater::sql {
namespace {

constexpr std::string_view icu_suffix = "-x-icu";
constexpr std::string_view loose_icu_suffix = "-x-icu-loose";
constexpr std::size_t max_collation_name = 100;
constexpr std::uint32_t replacement_character = 0xFFFD;

bool compares_bytes(std::string_view name) {
  return name == byte_collation || name == "POSIX" || name == "ucs_basic" || name == "pg_c_utf8" ||
         name.starts_with("C.") || name.ends_with("_nopad_bin") || name.ends_with("_0900_bin");
}

std::u16string utf16_of(std::string_view text) {
  std::u16string units(text.size(), 0);
  std::int32_t count = 0;
  UErrorCode ignored = U_ZERO_ERROR;
  const auto bytes = static_cast<std::int32_t>(text.size());
  u_strFromUTF8WithSub(units.data(), bytes, &count, text.data(), bytes, replacement_character, nullptr, &ignored);
  units.resize(static_cast<std::size_t>(count));
  return units;
}

// The strength may be UCOL_DEFAULT.
Result<Collator::Mapping> icu_weights(const std::string& locale, UColAttributeValue strength) {
  UErrorCode status = U_ZERO_ERROR;
  const std::shared_ptr<UCollator> collator(ucol_open(locale.c_str(), &status), ucol_close);
  if (strength != UCOL_DEFAULT) ucol_setAttribute(collator.get(), UCOL_STRENGTH, strength, &status);
  if (status > U_ZERO_ERROR) return failure(fmt::format("ICU reports {}", u_errorName(status)));
  return [collator](std::string_view text) {
    const std::u16string units = utf16_of(text);
    const auto count = static_cast<std::int32_t>(units.size());
    std::string key((2 * text.size()) + 16, 0);
    for (std::size_t room = 0; key.size() > room;) {
      room = key.size();
      key.resize(static_cast<std::size_t>(ucol_getSortKey(collator.get(), units.data(), count,
                                                          reinterpret_cast<std::uint8_t*>(key.data()),
                                                          static_cast<std::int32_t>(room))));
    }
    key.resize(std::strlen(key.c_str()));
    return key;
  };
}

bool is_in_unicode_3(UChar32 letter) {
  std::array<std::uint8_t, U_MAX_VERSION_LENGTH> age{};
  u_charAge(letter, age.data());
  return age < decltype(age){3, 1};
}

// MySQL's general_ci takes a letter of the European scripts as its capital in Unicode 3.0, without accents.
std::uint32_t general_weight(std::uint32_t point) {
  if (point < 0x80) return point >= 'a' && point <= 'z' ? point - ('a' - 'A') : point;
  if (point > 0xFFFF) return replacement_character;
  if (point == U'ß') return 'S';
  if (point == U'ϲ') return U'Σ';
  if (point == U'й' || point == U'Й') return U'Й';
  const std::uint32_t page = point >> 8U;
  if (page > 5 && page != 0x1E && page != 0x1F && page != 0x21 && page != 0x24 && page != 0xFF) return point;
  UErrorCode status = U_ZERO_ERROR;
  const UNormalizer2* canonical = unorm2_getNFCInstance(&status);
  auto letter = static_cast<UChar32>(point);
  for (std::array<UChar, 4> parts{};
       unorm2_getRawDecomposition(canonical, letter, parts.data(), parts.size(), &status) == 2 &&
       u_isalpha(parts[0]) != 0;)
    letter = parts[0];
  const UChar32 capital = u_toupper(letter);
  return static_cast<std::uint32_t>(is_in_unicode_3(letter) && is_in_unicode_3(capital) ? capital : letter);
}

// MySQL's latin1 is Windows-1252. Å, Ä and Ö equal the signs after Z.
std::uint32_t swedish_weight(std::uint32_t point) {
  constexpr std::u32string_view from_80 = U"€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8DŽ\x8F\x90‘’“”•–—˜™š›œ\x9DžŸ";
  constexpr std::u32string_view from_c0 = U"AAAA\\[\\CEEEEIIIIDNOOOO]×ØUUUYYÞßAAAA\\[\\CEEEEIIIIDNOOOO]÷ØUUUYYÞÿ";
  if (point < 0x80) return general_weight(point);
  if (const std::size_t place = from_80.find(point); place != std::u32string_view::npos)
    return static_cast<std::uint32_t>(0x80 + place);
  return point >= 0xC0 && point <= 0xFF ? from_c0[point - 0xC0] : point;
}

// A letter must not become the escape of a pattern.
std::uint32_t swedish_letter(std::uint32_t point) {
  const std::uint32_t weight = swedish_weight(point);
  return weight == '\\' && point != weight ? U'Ä' : weight;
}

std::uint32_t capital_of(std::uint32_t point) {
  return static_cast<std::uint32_t>(u_toupper(static_cast<UChar32>(point)));
}

std::uint32_t small_letter_of(std::uint32_t point) {
  return static_cast<std::uint32_t>(u_tolower(static_cast<UChar32>(point)));
}

// Symbols above U+FFFF differ in the Unicode Collation Algorithm.
std::uint32_t base_letter(std::uint32_t point) { return point > 0xFFFF ? point : general_weight(point); }

Collator::Mapping of_characters(std::uint32_t (*weight)(std::uint32_t)) {
  return [weight](std::string_view text) {
    std::string result;
    while (!text.empty()) {
      const CodePoint next = first_code_point(text).value_or(CodePoint{replacement_character, 1});
      append_utf8(result, weight(next.value));
      text.remove_prefix(next.bytes);
    }
    return result;
  };
}

// Any other byte is no letter, so it also ends a word.
std::string with_ascii_case(std::string_view text, WantedCase wanted) {
  std::string result;
  bool is_in_word = false;
  for (const char byte : text) {
    const bool is_upper = byte >= 'A' && byte <= 'Z', is_lower = byte >= 'a' && byte <= 'z';
    const bool wants_upper = wanted == WantedCase::upper || (wanted == WantedCase::title && !is_in_word);
    result += (wants_upper ? is_lower : is_upper) ? static_cast<char>(byte ^ ('a' - 'A')) : byte;
    is_in_word = is_upper || is_lower || (byte >= '0' && byte <= '9');
  }
  return result;
}

// BYTES are compared as signed numbers.
void flip_signs(std::string& bytes) {
  for (char& byte : bytes) byte = static_cast<char>(byte ^ '\x80');
}

}  // namespace

bool is_text(const Type& type) {
  using enum DatabaseType::Kind;
  const DatabaseType::Kind kind = type.database_type().kind;
  return type.is(TypeKind::string) && (kind <= padded || kind == citext || kind == mysql_text || kind == mysql_enum);
}

// As in MySQL, a binary collation wins a tie. PostgreSQL refuses one.
Collation prevailing(const Collation& left, const Collation& right) {
  if (left.name.empty() || right.name.empty()) return left.name.empty() ? right : left;
  return right.origin > left.origin || (right.origin == left.origin && right.name.ends_with("_bin")) ? right : left;
}

bool is_mysql_collation(std::string_view name) {
  return std::ranges::any_of(std::array{"_ci", "_cs", "_ks", "_w2", "_bin"},
                             [&](const char* end) { return name.ends_with(end); });
}

bool ignores_spelling(std::string_view collation) {
  return !collation.empty() && !compares_bytes(collation) &&
         (collation.ends_with(loose_icu_suffix) || is_mysql_collation(collation));
}

bool lacks_collation(const Type& type) {
  const DatabaseType::Kind kind = type.database_type().kind;
  return (kind == DatabaseType::Kind::mysql_text || kind == DatabaseType::Kind::mysql_enum) && is_text(type) &&
         (type.collation().name.empty() || type.collation().origin == Collation::Origin::database);
}

bool has_spellings(const Type& type) {
  const Type& scalar = scalar_of(type);
  if (is_mysql_enum(scalar)) return false;
  return is_json_text(scalar) || is_calendar_interval(scalar) || is_citext(scalar) || lacks_collation(scalar) ||
         has_own_padding(scalar) || (is_text(scalar) && ignores_spelling(scalar.collation().name));
}

std::string collation_library_versions() {
  return fmt::format("ICU {}, glibc {}", U_ICU_VERSION_MAJOR_NUM, gnu_get_libc_version());
}

Collator::Mapping case_mapping(std::string_view collation, WantedCase wanted) {
  if (collation == byte_collation || collation == "POSIX" || collation == "ucs_basic" || collation.ends_with(".ASCII"))
    return [wanted](std::string_view text) { return with_ascii_case(text, wanted); };
  if (!collation.contains(icu_suffix) || !Collator::open(collation)) return {};
  return [wanted, locale = std::string(collation.substr(0, collation.rfind(icu_suffix)))](std::string_view text) {
    constexpr std::size_t max_growth = 3;  // of a letter in UTF-16, and of a unit in UTF-8
    const std::u16string units = utf16_of(text);
    std::u16string mapped(max_growth * units.size(), 0);
    const auto size = static_cast<std::int32_t>(units.size()), room = static_cast<std::int32_t>(mapped.size());
    UErrorCode status = U_ZERO_ERROR;
    const auto map = wanted == WantedCase::upper ? u_strToUpper : u_strToLower;
    const std::int32_t count =
        wanted == WantedCase::title
            ? u_strToTitle(mapped.data(), room, units.data(), size, nullptr, locale.c_str(), &status)
            : map(mapped.data(), room, units.data(), size, locale.c_str(), &status);
    std::string result(max_growth * static_cast<std::size_t>(count), 0);
    std::int32_t bytes = 0;
    u_strToUTF8(result.data(), static_cast<std::int32_t>(result.size()), &bytes, mapped.data(), count, &status);
    result.resize(static_cast<std::size_t>(bytes));
    return result;
  };
}

Result<Collator> Collator::open(std::string_view name) {
  const auto is_plain = [](unsigned char letter) {
    return std::isalnum(letter) != 0 || std::string_view("_.@=;+-").contains(static_cast<char>(letter));
  };
  if (name.empty() || name.size() > max_collation_name || name.starts_with('.') || !std::ranges::all_of(name, is_plain))
    return failure("that is not the name of a collation");
  Collator collator;
  if (compares_bytes(name)) return collator;
  if (is_mysql_collation(name)) return of_mysql(name);
  if (name == "custom") return failure("it has rules of its own");
  if (name == "unicode") name = "und-x-icu";
  collator.uses_library_ = true;
  collator.is_deterministic_ = !ignores_spelling(name);
  const bool is_icu = name.ends_with(icu_suffix) || name.ends_with(loose_icu_suffix);
  HW_ASSIGN(collator.weigh_, is_icu ? icu_weights(std::string(name.substr(0, name.rfind(icu_suffix))), UCOL_DEFAULT)
                                    : libc_weights(name));
  return collator;
}

Result<Collator> Collator::of_mysql(std::string_view name) {
  Collator collator;
  collator.is_deterministic_ = false;
  collator.pads_ = !name.contains("_nopad_") && !name.contains("_0900_");
  std::string rules(name.substr(name.find('_') + 1));
  if (const std::size_t at = rules.find("nopad_"); at != std::string::npos) rules.erase(at, std::strlen("nopad_"));
  const bool is_unicode = name.starts_with("utf") || name.starts_with("ucs2_") || name.starts_with("ascii_");
  if (rules == "bin") {
    collator.weigh_ = [](std::string_view text) { return std::string(text); };
  } else if (name.starts_with("latin1_") && rules == "swedish_ci") {
    collator.weigh_ = of_characters(swedish_weight);
    collator.fold_ = of_characters(swedish_letter);
  } else if (is_unicode && rules == "general_ci") {
    collator.weigh_ = collator.fold_ = of_characters(general_weight);
  } else {
    const bool has_levels = rules.starts_with("0900_a") || rules.starts_with("uca1400_a");
    const std::string levels = has_levels ? rules.substr(rules.find('_') + 1) : rules;
    const bool ignores_accents = levels == "ai_ci" || levels == "unicode_ci" || levels == "unicode_520_ci";
    if (!is_unicode || (!ignores_accents && levels != "as_ci" && levels != "as_cs"))
      return failure("it is none of MySQL's usual ones");
    HW_ASSIGN(collator.weigh_, icu_weights("und", ignores_accents     ? UCOL_PRIMARY
                                                  : levels == "as_ci" ? UCOL_SECONDARY
                                                                      : UCOL_TERTIARY));
    if (levels != "as_cs") collator.fold_ = of_characters(ignores_accents ? base_letter : capital_of);
    collator.uses_library_ = true;
  }
  return collator;
}

Collator Collator::without_case(std::string_view of_database) const {
  Collator collator = *this;
  collator.is_deterministic_ = false;
  collator.fold_ = case_mapping(of_database, WantedCase::lower);
  if (!collator.fold_) collator.fold_ = of_characters(small_letter_of);
  collator.weigh_ = [exact = *this, lower = collator.fold_](std::string_view text) {
    const std::string small = lower(text);
    return exact.weights_of(small) + '\0' + small;
  };
  return collator;
}

std::string Collator::weights_of(std::string_view text) const {
  if (!weigh_) return {};
  std::string key;
  // One space stands for the padding, which orders a tab before the end.
  for (const char byte :
       pads_ ? weigh_(std::string(text.substr(0, text.find_last_not_of(' ') + 1)) + ' ') : weigh_(text)) {
    if (byte == 0 || byte == 1) key += '\1';
    key += byte == 0 || byte == 1 ? static_cast<char>(byte + 1) : byte;
  }
  return key;
}

Value Collator::as_bytes(std::string key) {
  flip_signs(key);
  return Value::bytes(key);
}

// The value breaks ties.
Value Collator::keyed(const Value& value) const {
  return as_bytes((weights_of(value.as_string()) + '\0').append(value.as_string()));
}

Value Collator::value_in(const Value& keyed, TypeKind kind) {
  std::string text(keyed.as_string().substr(keyed.as_string().find('\x80') + 1));
  flip_signs(text);
  return kind == TypeKind::bytes ? Value::bytes(text) : Value::string(text);
}

}  // namespace highwater::sql
