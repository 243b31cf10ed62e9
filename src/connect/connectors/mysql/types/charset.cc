#include "connect/connectors/mysql/types/charset.h"

#include <iconv.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <mutex>
#include <optional>
#include <span>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "connect/api/scanning.h"

namespace highwater::connect::mysql_types {
namespace {

enum class Encoding : std::uint8_t { utf8, ascii, latin1, utf16, utf16le, utf32, table };

// Consecutive codes, from `code` on, that the servers map otherwise than some or all versions of glibc.
struct Correction {
  std::uint32_t code;
  std::u16string_view characters;
};

constexpr Correction armscii8[] = {{0xA1, u"\u2741\u00A7"}, {0xAD, u"\u055F"}, {0xFE, u"\u2019'"}};
constexpr Correction big5[] = {
    {0xA145, u"\u2022"},
    {0xA14E, u"\uFF64"},
    {0xA1C2, u"\u203E"},
    {0xA1E3, u"\u223C"},
    {0xA1F2, u"\u2641\u2609"},
    {0xA241, u"\uFF0F\uFF3C"},
    {0xA244, u"\u00A5"},
    {0xA246, u"\u00A2\u00A3"},
    {0xC6A1, u"ヾゝゞ々ぁあぃいぅうぇえぉおかがきぎくぐけげこごさざしじすずせぜそぞただちぢっつ"},
    {0xC6C9, u"づてでとどなにぬねのはばぱひびぴふぶぷへべぺほぼぽまみむめもゃやゅゆょよらりるれ"},
    {0xC6F1, u"ろゎわゐゑをんァアィイゥウェ"},
    {0xC740, u"エォオカガキギクグケゲコゴサザシジスズセゼソゾタダチヂッツヅテデトドナニヌネノハ"},
    {0xC768, u"バパヒビピフブプヘベペホボポマミムメモャヤュユ"},
    {0xC7A1, u"ョヨラリルレロヮワヰヱヲンヴヵヶДЕЁЖЗИЙКЛМУФХЦЧШЩЪЫЬЭЮЯ"},
    {0xC7C8, u"абвгдеёжзийклмнопрстуфхцчшщъыьэюя①②③④⑤⑥⑦⑧⑨⑩⑴⑵⑶⑷⑸⑹⑺⑻⑼⑽"}};
constexpr Correction cp866[] = {{0xFC, u"\u207F\u00B2"}};
constexpr Correction dec8[] = {{0xA0, u"\u00A0"}};
constexpr Correction gb18030[] = {{0xA6D9, u"\uE78D\uE78E\uE78F\uE790\uE791\uE792\uE793"},
                                  {0xA6EC, u"\uE794\uE795"},
                                  {0xA6F3, u"\uE796"},
                                  {0xFE51, u"\uE816\uE817\uE818"},
                                  {0xFE59, u"\uE81E"},
                                  {0xFE61, u"\uE826"},
                                  {0xFE66, u"\uE82B\uE82C"},
                                  {0xFE6C, u"\uE831\uE832"},
                                  {0xFE76, u"\uE83B"},
                                  {0xFE7E, u"\uE843"},
                                  {0xFE90, u"\uE854\uE855"},
                                  {0xFEA0, u"\uE864"},
                                  {0x82359037, u"\u9FB4\u9FB5\u9FB6\u9FB7\u9FB8\u9FB9\u9FBA\u9FBB"},
                                  {0x84318236, u"\uFE10\uFE11\uFE12\uFE13\uFE14\uFE15\uFE16\uFE17\uFE18\uFE19"}};
constexpr Correction geostd8[] = {{0xC0, u"აბგდევზჱთიკლმნჲოპჟრსტჳუფქღყშჩცძწჭხჴჯჰჵ"}, {0xFD, u"\u2116"}};
constexpr Correction greek[] = {{0xA1, u"\u02BD\u02BC"}};
constexpr Correction hebrew[] = {{0xAF, u"\u203E"}};
constexpr Correction keybcs2[] = {{0x80, u"ČüéďäĎŤčěĚĹÍľĺÄÁÉžŽôöÓůÚýÖÜŠĽÝŘťáíóúňŇŮÔšřŕŔ"}};
constexpr Correction koi8u[] = {{0x95, u"\u2022"}};
constexpr Correction macroman[] = {{0xC6, u"\u2206"}, {0xF0, u"\uF8FF"}};
constexpr Correction sjis[] = {{0x5C, u"\\"}, {0x7E, u"~"}, {0x815F, u"\\"}};
constexpr Correction swe7[] = {{0x24, u"$"}};
constexpr Correction ujis[] = {{0xA1C0, u"\\"}, {0x8FA2B7, u"~"}};

// Codes 0x80 to 0x9F of latin1: cp1252, whose five gaps are the control characters with the same codes.
constexpr std::u16string_view latin1_signs = u"€\x81‚ƒ„…†‡ˆ‰Š‹Œ\x8DŽ\x8F\x90‘’“”•–—˜™š›œ\x9DžŸ";

struct IdRange {
  std::uint16_t first = 0;
  std::uint16_t last = first;
};

}  // namespace

struct Charset::Definition {
  std::string_view name;
  int max_bytes;
  std::array<IdRange, 6> collations;  // of both servers; MariaDB's NO PAD variants are 1024 higher
  const char* iconv_name = nullptr;
  std::span<const Correction> corrections = {};
  Encoding encoding = Encoding::table;
};

namespace {

constexpr Charset::Definition definitions[] = {
    {"utf8mb4", 4, {{{45, 46}, {224, 247}, {255, 323}, {608, 610}, {2304, 2559}}}, nullptr, {}, Encoding::utf8},
    {"utf8mb3", 3, {{{33}, {76}, {83}, {192, 223}, {576, 578}, {2048, 2303}}}, nullptr, {}, Encoding::utf8},
    {"binary", 1, {{{63}}}, nullptr, {}, Encoding::utf8},
    {"ascii", 1, {{{11}, {65}}}, nullptr, {}, Encoding::ascii},
    {"latin1", 1, {{{5}, {8}, {15}, {31}, {47, 49}, {94}}}, nullptr, {}, Encoding::latin1},
    {"ucs2", 2, {{{35}, {90}, {128, 159}, {640, 642}, {2560, 2815}}}, nullptr, {}, Encoding::utf16},
    {"utf16", 4, {{{54, 55}, {101, 124}, {672, 674}, {2816, 3071}}}, nullptr, {}, Encoding::utf16},
    {"utf16le", 4, {{{56}, {62}}}, nullptr, {}, Encoding::utf16le},
    {"utf32", 4, {{{60, 61}, {160, 183}, {736, 738}, {3072, 3327}}}, nullptr, {}, Encoding::utf32},
    {"armscii8", 1, {{{32}, {64}}}, "ARMSCII-8", armscii8},
    {"big5", 2, {{{1}, {84}}}, "BIG5", big5},
    {"cp1250", 1, {{{26}, {34}, {44}, {66}, {99}}}, "CP1250"},
    {"cp1251", 1, {{{14}, {23}, {50, 52}}}, "CP1251"},
    {"cp1256", 1, {{{57}, {67}}}, "CP1256"},
    {"cp1257", 1, {{{29}, {58, 59}}}, "CP1257"},
    {"cp850", 1, {{{4}, {80}}}, "CP850"},
    {"cp852", 1, {{{40}, {81}}}, "CP852"},
    {"cp866", 1, {{{36}, {68}}}, "CP866", cp866},
    {"cp932", 2, {{{95, 96}}}, "CP932"},
    {"dec8", 1, {{{3}, {69}}}, "DEC-MCS", dec8},
    {"eucjpms", 3, {{{97, 98}}}, "EUC-JP-MS"},
    {"euckr", 2, {{{19}, {85}}}, "CP949"},
    {"gb18030", 4, {{{248, 250}}}, "GB18030", gb18030},
    {"gb2312", 2, {{{24}, {86}}}, "EUC-CN"},
    {"gbk", 2, {{{28}, {87}}}, "GBK"},
    {"geostd8", 1, {{{92, 93}}}, "CP1252", geostd8},
    {"greek", 1, {{{25}, {70}}}, "ISO-8859-7", greek},
    {"hebrew", 1, {{{16}, {71}}}, "ISO-8859-8", hebrew},
    {"hp8", 1, {{{6}, {72}}}, "HP-ROMAN8"},
    {"keybcs2", 1, {{{37}, {73}}}, "CP437", keybcs2},
    {"koi8r", 1, {{{7}, {74}}}, "KOI8-R"},
    {"koi8u", 1, {{{22}, {75}}}, "KOI8-U", koi8u},
    {"latin2", 1, {{{2}, {9}, {21}, {27}, {77}}}, "ISO-8859-2"},
    {"latin5", 1, {{{30}, {78}}}, "ISO-8859-9"},
    {"latin7", 1, {{{20}, {41, 42}, {79}}}, "ISO-8859-13"},
    {"macce", 1, {{{38}, {43}}}, "MAC-CENTRALEUROPE"},
    {"macroman", 1, {{{39}, {53}}}, "MACINTOSH", macroman},
    {"sjis", 2, {{{13}, {88}}}, "SJIS", sjis},
    {"swe7", 1, {{{10}, {82}}}, "ISO646-SE2", swe7},
    {"tis620", 1, {{{18}, {89}}}, "ISO-8859-11"},
    {"ujis", 3, {{{12}, {91}}}, "EUC-JP", ujis},
};

// A table has the character of each code, or 0. Codes of one and two bytes are their own index. EUC's codes of three
// bytes, which begin with 0x8F, use the free indexes below 0x8000. GB 18030's of four bytes follow from 0x10000 on.
constexpr std::uint32_t four_byte_index = 0x10000;
constexpr std::uint32_t four_byte_codes = 39'420;       // for the rest of the Basic Multilingual Plane
constexpr std::uint32_t first_astral_number = 189'000;  // from here on, the code points follow in order

constexpr std::uint32_t four_byte_number(std::uint32_t code) {
  return (((((((code >> 24) - 0x81) * 10) + ((code >> 16 & 0xFF) - '0')) * 126) + ((code >> 8 & 0xFF) - 0x81)) * 10) +
         ((code & 0xFF) - '0');
}

constexpr std::uint32_t index_of(std::uint32_t code) {
  return code <= 0xFFFF ? code : code <= 0xFFFFFF ? code & 0x7FFF : four_byte_index + four_byte_number(code);
}

// 0 unless the code is one character.
char16_t convert_code(iconv_t converter, std::uint32_t code, std::size_t size) {
  std::array<char, 4> bytes{};
  for (std::size_t i = 0; i < size; ++i) bytes[i] = static_cast<char>(code >> (8 * (size - 1 - i)));
  char16_t character = 0;
  char* in = bytes.data();
  auto* out = reinterpret_cast<char*>(&character);
  std::size_t room = sizeof character;
  return iconv(converter, &in, &size, &out, &room) == 0 ? character : char16_t{0};
}

// Empty if iconv lacks the character set.
std::u16string build_table(const Charset::Definition& definition) {
  iconv_t converter = iconv_open("UTF-16LE", definition.iconv_name);
  if (reinterpret_cast<std::intptr_t>(converter) == -1) return {};
  const int max_bytes = definition.max_bytes;
  std::u16string table(max_bytes == 1 ? 0x100 : max_bytes < 4 ? 0x10000 : four_byte_index + four_byte_codes, u'\0');
  const auto add = [&](std::uint32_t code, std::size_t size) {
    table[index_of(code)] = convert_code(converter, code, size);
  };
  for (std::uint32_t code = 1; code <= 0xFF; ++code) add(code, 1);
  for (std::uint32_t code = 0x8000; max_bytes > 1 && code <= 0xFFFF; ++code) add(code, 2);
  for (std::uint32_t code = 0x8FA1A1; max_bytes == 3 && code <= 0x8FFEFE; ++code) add(code, 3);
  for (std::uint32_t n = 0; max_bytes == 4 && n < four_byte_codes; ++n)
    add(0x81308130 + (n / 12600 << 24 | n / 1260 % 10 << 16 | n / 10 % 126 << 8 | n % 10), 4);
  iconv_close(converter);
  for (const Correction& correction : definition.corrections)
    std::ranges::copy(correction.characters, table.begin() + index_of(correction.code));
  if (definition.name == "ujis") {
    // The last ten rows of both planes are for user-defined characters.
    char16_t next = 0xE000;
    for (const std::uint32_t plane : {0U, 0x8F0000U})
      for (std::uint32_t row = 0xF5; row <= 0xFE; ++row)
        for (std::uint32_t cell = 0xA1; cell <= 0xFE; ++cell) table[index_of(plane | row << 8 | cell)] = next++;
  }
  return table;
}

// Built once for the process, because a converter for each column would take too much memory.
const std::u16string& table_of(const Charset::Definition& definition) {
  static std::array<std::once_flag, std::size(definitions)> built;
  static std::array<std::u16string, std::size(definitions)> tables;
  const auto index = static_cast<std::size_t>(&definition - definitions);
  std::call_once(built[index], [&] { tables[index] = build_table(definition); });
  return tables[index];
}

// All bytes if they are ASCII, else the length of a prefix that is.
std::size_t ascii_prefix(std::string_view bytes) {
  std::size_t at = 0;
  for (std::uint64_t word = 0; at + sizeof word <= bytes.size(); at += sizeof word) {
    std::memcpy(&word, bytes.data() + at, sizeof word);
    if ((word & 0x8080808080808080) != 0) return at;
  }
  while (at < bytes.size() && static_cast<std::uint8_t>(bytes[at]) < 0x80) ++at;
  return at;
}

std::uint32_t big_endian(std::string_view bytes) { return static_cast<std::uint32_t>(read_big_endian(bytes)); }

std::optional<CodePoint> first_in_table(const std::u16string& table, int max_bytes, std::string_view bytes) {
  const auto found = [&](std::uint32_t index, std::size_t size) {
    return table[index] != 0 ? std::optional(CodePoint{table[index], size}) : std::nullopt;
  };
  const auto lead = static_cast<std::uint8_t>(bytes[0]);
  if (lead == 0 || table[lead] != 0) return CodePoint{table[lead], 1};
  if (max_bytes == 1 || lead <= 0x80 || bytes.size() < 2) return std::nullopt;
  if (max_bytes == 3 && lead == 0x8F) {
    const std::uint32_t code = big_endian(bytes.substr(0, 3));
    return code >= 0x8FA1A1 ? found(index_of(code), 3) : std::nullopt;
  }
  const auto is_digit = [&](std::size_t at) { return bytes[at] >= '0' && bytes[at] <= '9'; };
  if (max_bytes < 4 || !is_digit(1)) return found(big_endian(bytes.substr(0, 2)), 2);
  if (bytes.size() < 4 || !is_digit(3) || static_cast<std::uint8_t>(bytes[2] - 0x81) >= 126) return std::nullopt;
  const std::uint32_t number = four_byte_number(big_endian(bytes.substr(0, 4)));
  if (number < four_byte_codes) return found(four_byte_index + number, 4);
  if (number < first_astral_number) return std::nullopt;
  return CodePoint{0x10000 + number - first_astral_number, 4};
}

std::optional<CodePoint> first_in_utf16(Encoding encoding, std::string_view bytes) {
  const auto unit = [&](std::size_t at) {
    const std::uint32_t number = big_endian(bytes.substr(at, 2));
    return encoding == Encoding::utf16 ? number : (number & 0xFF) << 8 | number >> 8;
  };
  if (bytes.size() < 2) return std::nullopt;
  if (bytes.size() < 4 || unit(0) >> 10 != 0xD800 >> 10 || unit(2) >> 10 != 0xDC00 >> 10) return CodePoint{unit(0), 2};
  return CodePoint{0x10000 + ((unit(0) & 0x3FF) << 10 | (unit(2) & 0x3FF)), 4};
}

// `bytes` is not empty. The result may be no valid code point.
std::optional<CodePoint> first_character(const Charset::Definition& definition, const std::u16string* table,
                                         std::string_view bytes) {
  const auto lead = static_cast<std::uint8_t>(bytes[0]);
  switch (definition.encoding) {
    case Encoding::utf8:
      return first_code_point(bytes);
    case Encoding::ascii:
      return lead < 0x80 ? std::optional(CodePoint{lead, 1}) : std::nullopt;
    case Encoding::latin1:
      return CodePoint{lead >= 0x80 && lead < 0xA0 ? latin1_signs[lead - 0x80U] : char16_t{lead}, 1};
    case Encoding::utf16:
    case Encoding::utf16le:
      return first_in_utf16(definition.encoding, bytes);
    case Encoding::utf32:
      return bytes.size() < 4 ? std::nullopt : std::optional(CodePoint{big_endian(bytes.substr(0, 4)), 4});
    case Encoding::table:
      break;
  }
  return first_in_table(*table, definition.max_bytes, bytes);
}

}  // namespace

Charset::Charset() : definition_(definitions) {}

Result<Charset> Charset::find(std::string_view name) {
  const auto* found = std::ranges::find(definitions, name == "utf8" ? "utf8mb3" : name, &Definition::name);
  if (found == std::end(definitions)) return failure("the character set '" + std::string(name) + "' is unknown");
  Charset charset;
  charset.definition_ = found;
  if (found->encoding != Encoding::table) return charset;
  charset.table_ = &table_of(*found);
  if (charset.table_->empty())
    return failure("the character set " + std::string(name) + " needs the iconv module " + found->iconv_name +
                   "; install the C library's gconv modules and restart the worker");
  return charset;
}

Charset Charset::unknown() {
  static constexpr Definition definition{"", 0, {}, nullptr, {}, Encoding::ascii};
  Charset charset;
  charset.definition_ = &definition;
  return charset;
}

std::string_view Charset::of_collation(std::uint32_t id) {
  if (id >= 1024 && id < 2048) id -= 1024;
  for (const Definition& definition : definitions)
    for (const IdRange& range : definition.collations)
      if (id != 0 && id >= range.first && id <= range.last) return definition.name;
  return {};
}

std::string_view Charset::name() const { return definition_->name; }

int Charset::max_character_bytes() const { return definition_->max_bytes; }

Result<std::string> Charset::to_utf8(std::string_view bytes) const {
  std::string text;
  text.reserve(bytes.size());
  for (std::size_t at = 0; at < bytes.size();) {
    const auto point = first_character(*definition_, table_, bytes.substr(at));
    if (!point && name().empty())
      return failure("its character set is unknown, or needs the C library's gconv modules");
    if (!point || point->value > 0x10FFFF || (point->value >= 0xD800 && point->value <= 0xDFFF))
      return failure("byte " + std::to_string(at + 1) + " of the text is not a valid character in " +
                     std::string(name()) + "; correct the value or the column's character set");
    append_utf8(text, point->value);
    at += point->bytes;
  }
  return text;
}

Result<Value> Charset::to_value(std::string_view bytes) const {
  const Encoding encoding = definition_->encoding;
  if (encoding == Encoding::utf8 || encoding == Encoding::ascii || encoding == Encoding::latin1) {
    const std::string_view rest = bytes.substr(ascii_prefix(bytes));
    if (rest.empty() || (encoding == Encoding::utf8 && is_utf8(rest))) return Value::string(bytes);
  }
  HW_ASSIGN(const std::string text, to_utf8(bytes));
  return Value::string(text);
}

}  // namespace highwater::connect::mysql_types
