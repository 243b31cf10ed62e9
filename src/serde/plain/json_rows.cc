#include "serde/plain/json_rows.h"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cstring>
#include <type_traits>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/foundation/json/json.h"
#include "serde/plain/conversion.h"
#include "serde/plain/json_scalars.h"

namespace highwater::serde {
namespace {

constexpr int max_skipped_depth = 16;
constexpr std::size_t max_unescaped_bytes = 64 << 10;

template <class Word>
Word word_from(const char* bytes) {
  Word word;
  std::memcpy(&word, bytes, sizeof word);
  return word;
}

// `lead` has at least four bytes.
inline bool has_lead(const char* at, const char* end, std::string_view lead) {
  const std::size_t size = lead.size();
  if (static_cast<std::size_t>(end - at) < size) return false;
  const auto ends_match = [&]<class Word>(Word) {
    const std::size_t last = size - sizeof(Word);
    return word_from<Word>(at) == word_from<Word>(lead.data()) &&
           word_from<Word>(at + last) == word_from<Word>(lead.data() + last);
  };
  if (size > 16) return std::string_view(at, size) == lead;
  return size >= 8 ? ends_match(std::uint64_t{}) : ends_match(std::uint32_t{});
}

using Bytes = signed char __attribute__((vector_size(16)));

// The index of the first of 16 bytes that is not ASCII or does not stand for itself in a JSON string, or 16.
inline int first_special(Bytes bytes) {
  const auto special = std::bit_cast<std::array<std::uint64_t, 2>>((bytes < ' ') | (bytes == '"') | (bytes == '\\'));
  if ((special[0] | special[1]) == 0) return 16;
  return special[0] != 0 ? std::countr_zero(special[0]) / 8 : 8 + (std::countr_zero(special[1]) / 8);
}

// Skips the bytes that are not special.
inline const char* skip_plain_text(const char* at, const char* end) {
  const bool is_long = end - at >= 16;
  for (; end - at >= 16; at += 16) {
    if (const int index = first_special(word_from<Bytes>(at)); index < 16) return at + index;
  }
  if (is_long) return end - 16 + first_special(word_from<Bytes>(end - 16));  // it overlaps bytes that have passed
  while (at != end && static_cast<signed char>(*at) >= ' ' && *at != '"' && *at != '\\') ++at;
  return at;
}

inline const char* skip_spaces(const char* at, const char* end) {
  while (at != end && *at <= ' ' && (*at == ' ' || *at == '\n' || *at == '\r' || *at == '\t')) ++at;
  return at;
}

// Skips spaces and `symbol`. Like the functions below, it returns null if the text differs.
inline const char* skip_symbol(const char* at, const char* end, char symbol) {
  at = skip_spaces(at, end);
  return at != end && *at == symbol ? at + 1 : nullptr;
}

// From the opening quote to after the closing one.
inline const char* skip_string(const char* at, const char* end, bool& has_escapes) {
  for (++at; (at = skip_plain_text(at, end)) != end;) {
    if (*at == '"') return at + 1;
    if (*at == '\\') {
      if (end - at < 2 || static_cast<signed char>(at[1]) < ' ') return nullptr;
      has_escapes = true;
      at += 2;
    } else {
      const auto point = first_code_point({at, end});
      if (!point || point->bytes == 1) return nullptr;
      at += point->bytes;
    }
  }
  return nullptr;
}

inline bool is_decimal_digit(char c) { return c >= '0' && c <= '9'; }

constexpr std::uint64_t in_each_byte(std::uint8_t byte) { return byte * 0x0101010101010101U; }

// How many of 8 bytes are digits before one is not. A carry changes only the bytes after that one.
inline int leading_digits(std::uint64_t word) {
  const std::uint64_t values = word ^ in_each_byte('0');
  return std::countr_zero((values | (values + in_each_byte(6))) & in_each_byte(0xF0)) / 8;
}

// Of the first 1 to 8 bytes, which are digits.
inline std::int64_t value_of_digits(std::uint64_t word, int count) {
  word = (word & in_each_byte(0x0F)) << (64 - (8 * count));
  word = ((word * 10) + (word >> 8)) & 0x00FF00FF00FF00FF;
  word = ((word * 100) + (word >> 16)) & 0x0000FFFF0000FFFF;
  return static_cast<std::int64_t>(((word * 10'000) + (word >> 32)) & 0xFFFFFFFF);
}

// Reads at most 18 digits.
inline const char* read_digits(const char* at, const char* end, std::int64_t& number) {
  constexpr std::array<std::int64_t, 9> powers{1, 10, 100, 1'000, 10'000, 100'000, 1'000'000, 10'000'000, 100'000'000};
  const char* const last = at + std::min<std::ptrdiff_t>(end - at, 18);
  number = 0;
  while (last - at >= 8) {
    const auto word = word_from<std::uint64_t>(at);
    const int count = leading_digits(word);
    if (count > 0) number = (number * powers[static_cast<std::size_t>(count)]) + value_of_digits(word, count);
    at += count;
    if (count < 8) return at;
  }
  while (at != last && is_decimal_digit(*at)) number = (10 * number) + (*at++ - '0');
  return at;
}

// A number, `true`, `false` or `null`, which is not checked here.
inline const char* skip_token(const char* const start, const char* end) {
  const char* at = start;
  for (int count = 8; count == 8 && end - at >= 8; at += count) count = leading_digits(word_from<std::uint64_t>(at));
  const auto belongs = [](char c) {
    return is_decimal_digit(c) || (c >= 'a' && c <= 'z') || c == '.' || c == '-' || c == '+' || c == 'E';
  };
  const char* const after = std::find_if_not(at, end, belongs);
  return after == start ? nullptr : after;
}

const char* skip_container(const char* at, const char* end, int depth);

// `at` is not the end.
inline const char* skip_value(const char* at, const char* end, int depth) {
  bool has_escapes = false;
  if (*at == '"') return skip_string(at, end, has_escapes);
  return *at == '{' || *at == '[' ? skip_container(at, end, depth + 1) : skip_token(at, end);
}

const char* skip_container(const char* at, const char* end, int depth) {
  if (depth > max_skipped_depth) return nullptr;
  const bool is_object = *at++ == '{';
  const char closing = is_object ? '}' : ']';
  if (const char* after = skip_symbol(at, end, closing)) return after;
  while ((at = skip_spaces(at, end)) != end) {
    if (is_object) {
      if (*at != '"' || (at = skip_value(at, end, depth)) == nullptr) return nullptr;
      if ((at = skip_symbol(at, end, ':')) == nullptr || (at = skip_spaces(at, end)) == end) return nullptr;
    }
    if ((at = skip_value(at, end, depth)) == nullptr) return nullptr;
    const char* const next = skip_symbol(at, end, ',');
    if (next == nullptr) return skip_symbol(at, end, closing);
    at = next;
  }
  return nullptr;
}

// `text` has passed skip_string(). Returns false for an invalid escape and for a surrogate.
bool remove_escapes(std::string_view text, std::string& out) {
  constexpr std::string_view names = "\"\\/bfnrt";
  constexpr std::string_view named = "\"\\/\b\f\n\r\t";
  out.clear();
  for (std::size_t at = 0; (at = text.find('\\')) != std::string_view::npos;) {
    out += text.substr(0, at);
    const char name = text[at + 1];
    text.remove_prefix(at + 2);
    if (const std::size_t index = names.find(name); index != std::string_view::npos) {
      out += named[index];
      continue;
    }
    std::uint32_t unit = 0;
    if (name != 'u' || text.size() < 4) return false;
    if (std::from_chars(text.data(), text.data() + 4, unit, 16).ptr != text.data() + 4) return false;
    if (unit >= 0xD800 && unit <= 0xDFFF) return false;
    append_utf8(out, unit);
    text.remove_prefix(4);
  }
  out += text;
  return true;
}

bool store_result(Result<Value> result, Value& value) {
  if (result) value = std::move(*result);
  return result.has_value();
}

bool read_token(std::string_view token, const Schema& schema, const CodecOptions& options, Value& value) {
  if (token == "null") return store_result(convert_null(schema, options), value);
  if (token == "true" || token == "false")
    return store_result(convert_scalar(Value::boolean(token == "true"), schema, options), value);
  return store_result(from_json_number(token, schema, options), value);
}

// The usual integer: positive, and followed by the next member or the end of the object. Returns null for all else.
inline const char* read_plain_integer(const char* at, const char* end, Type type, Value& value) {
  if ((!is_integer(type) && !is_temporal(type)) || *at < '1' || *at > '9') return nullptr;
  std::int64_t number = 0;
  at = read_digits(at, end, number);
  if (at == end || (*at != ',' && *at != '}') || (type != Type::int64 && !fits(type, number))) return nullptr;
  value = Value::integer(type, number);
  return at;
}

// `at` is not the end.
const char* read_scalar(const char* at, const char* end, const Schema& schema, const CodecOptions& options,
                        std::string& unescaped, Value& value) {
  if (*at != '"') {
    const char* const after = skip_token(at, end);
    return after != nullptr && read_token({at, after}, schema, options, value) ? after : nullptr;
  }
  bool has_escapes = false;
  const char* const after = skip_string(at, end, has_escapes);
  if (after == nullptr) return nullptr;
  std::string_view text(at + 1, after - 1);
  if (has_escapes) {
    if (text.size() > max_unescaped_bytes || !remove_escapes(text, unescaped)) return nullptr;
    text = unescaped;
  }
  return store_result(from_json_string(text, schema, options), value) ? after : nullptr;
}

// The usual string: ASCII without escapes. Returns null for all else.
inline const char* skip_plain_string(const char* at, const char* end) {
  if (*at != '"') return nullptr;
  at = skip_plain_text(at + 1, end);
  return at != end && *at == '"' ? at + 1 : nullptr;
}

// What JsonRowWriter puts before the value of a field.
std::string written_lead(const Field& field, bool is_first) {
  std::string lead = is_first ? "{" : ",";
  append_json_string(lead, field.name);
  return lead + ':';
}

// The digits of a number below 10^8, with leading zeros, as their values.
inline std::uint64_t eight_digits(std::uint64_t number) {
  const std::uint64_t fours = (number / 10'000) | ((number % 10'000) << 32);
  const std::uint64_t hundreds = ((fours * 10'486) >> 20) & 0x0000007F0000007F;
  const std::uint64_t twos = hundreds | ((fours - (hundreds * 100)) << 16);
  const std::uint64_t tens = ((twos * 103) >> 10) & 0x000F000F000F000F;
  return tens | ((twos - (tens * 10)) << 8);
}

constexpr std::size_t max_integer_bytes = 20;

// Needs room for max_integer_bytes.
inline char* write_integer(char* at, std::int64_t number) {
  constexpr std::uint64_t split = 100'000'000;
  const auto whole = static_cast<std::uint64_t>(number);
  if (whole == 0 || whole >= split * split) return std::to_chars(at, at + max_integer_bytes, number).ptr;
  const std::uint64_t first = eight_digits(whole < split ? whole : whole / split);
  const int zeros = std::countr_zero(first) / 8;
  std::uint64_t text = (first + in_each_byte('0')) >> (8 * zeros);
  std::memcpy(at, &text, sizeof text);
  at += 8 - zeros;
  if (whole < split) return at;
  text = eight_digits(whole % split) + in_each_byte('0');
  std::memcpy(at, &text, sizeof text);
  return at + sizeof text;
}

// `lead` has at least four bytes.
inline char* write_lead(char* at, std::string_view lead) {
  const std::size_t size = lead.size();
  const auto copy_ends = [&](auto word_size) {
    std::memcpy(at, lead.data(), word_size);
    std::memcpy(at + size - word_size, lead.data() + size - word_size, word_size);
  };
  if (size > 16) {
    lead.copy(at, size);
  } else if (size >= 8) {
    copy_ends(std::integral_constant<std::size_t, 8>());
  } else {
    copy_ends(std::integral_constant<std::size_t, 4>());
  }
  return at + size;
}

}  // namespace

bool JsonRowReader::supports(const Schema& target) {
  const auto is_scalar = [](const Field& field) { return field.schema && !is_container(field.schema.type()); };
  return target.type() == Type::structure && std::ranges::all_of(target.fields(), is_scalar);
}

JsonRowReader::JsonRowReader(Schema target, CodecOptions options)
    : target_(std::move(target)),
      fields_(target_.fields()),
      options_(std::move(options)),
      names_(target_, options_),
      last_seen_(fields_.size()) {
  for (const Field& field : fields_) types_.push_back(field.schema.type());
}

bool JsonRowReader::read(std::string_view text, std::span<Value> row) {
  const char* at = text.data();
  const char* const end = at + text.size();
  const std::uint64_t record = ++record_;
  std::size_t found = 0;
  for (std::size_t position = 0;; ++position) {
    std::size_t field = skipped;
    if (position < members_.size() && has_lead(at, end, members_[position].lead)) {
      at += members_[position].lead.size();
      field = members_[position].field;
    } else if (const char* after = position > 0 ? skip_symbol(at, end, '}') : nullptr) {
      return skip_spaces(after, end) == end && (found == row.size() || fill_missing(row));
    } else if ((at = learn_member(at, end, position, field)) == nullptr) {
      return false;
    }
    if ((at = skip_spaces(at, end)) == end) return false;
    if (field == skipped) {
      at = skip_value(at, end, 0);
    } else {
      if (std::exchange(last_seen_[field], record) == record) return false;
      ++found;
      const Type type = types_[field];
      const char* after =
          type == Type::string ? skip_plain_string(at, end) : read_plain_integer(at, end, type, row[field]);
      if (after != nullptr && type == Type::string) row[field] = Value::string({at + 1, after - 1});
      at = after != nullptr ? after : read_scalar(at, end, fields_[field].schema, options_, unescaped_, row[field]);
    }
    if (at == nullptr) return false;
  }
}

const char* JsonRowReader::learn_member(const char* at, const char* end, std::size_t position, std::size_t& field) {
  const char* quote = skip_symbol(at, end, position == 0 ? '{' : ',');
  if (quote == nullptr || (quote = skip_spaces(quote, end)) == end || *quote != '"') return nullptr;
  bool has_escapes = false;
  const char* const after_name = skip_string(quote, end, has_escapes);
  const char* const after = after_name == nullptr || has_escapes ? nullptr : skip_symbol(after_name, end, ':');
  if (after == nullptr) return nullptr;
  if (const auto match = names_.find({quote + 1, after_name - 1})) field = match->index;
  const std::string_view lead(at, after);
  if (position <= members_.size() && position < max_remembered_members && lead.size() <= max_remembered_lead_bytes) {
    Member& member = position < members_.size() ? members_[position] : members_.emplace_back();
    member.lead = lead;
    member.field = field;
  }
  return after;
}

bool JsonRowReader::fill_missing(std::span<Value> row) const {
  for (std::size_t i = 0; i < row.size(); ++i) {
    if (last_seen_[i] != record_ && !store_result(missing_value(fields_[i].schema), row[i])) return false;
  }
  return true;
}

JsonRowVerifier::JsonRowVerifier(const Schema& schema, CodecOptions options, const std::vector<bool>& is_wanted)
    : options_(std::move(options)) {
  for (const Field& field : schema.fields())
    members_.push_back(
        {written_lead(field, members_.empty()), field.schema, json_encoder(field.schema), is_wanted[members_.size()]});
}

// Any but the usual integers and strings are decoded, encoded and compared.
inline const char* JsonRowVerifier::read_value(const char* at, const char* end, const Member& member, Value& value) {
  const Type type = member.schema.type();
  if (const char* after = read_plain_integer(at, end, type, value)) return after;
  if (const char* after = type == Type::string ? skip_plain_string(at, end) : nullptr) {
    if (member.is_wanted) value = Value::string({at + 1, after - 1});
    return after;
  }
  const char* const after = read_scalar(at, end, member.schema, options_, unescaped_, value);
  written_.clear();
  return after != nullptr && member.encoder->encode(value, written_) && written_ == std::string_view(at, after)
             ? after
             : nullptr;
}

bool JsonRowVerifier::read(std::string_view text, std::span<Value> row) {
  const char* at = text.data();
  const char* const end = at + text.size();
  for (std::size_t i = 0; i < members_.size(); ++i) {
    const Member& member = members_[i];
    if (!has_lead(at, end, member.lead) || (at += member.lead.size()) == end) return false;
    if ((at = read_value(at, end, member, row[i])) == nullptr) return false;
  }
  return std::string_view(at, end) == "}";
}

JsonRowWriter::JsonRowWriter(const Schema& source) {
  for (const Field& field : source.fields()) {
    members_.push_back({written_lead(field, members_.empty()), field, field.schema.type(), json_encoder(field.schema)});
    fixed_bytes_ += members_.back().lead.size() + max_integer_bytes;
  }
}

Result<void> JsonRowWriter::write(std::span<const Value> row, std::string& out) const {
  if (members_.empty()) out += '{';
  for (std::size_t i = 0; i < members_.size(); ++i) {
    // One allocation serves all integers and plain strings up to the next other value.
    std::size_t end = i;
    std::size_t most = fixed_bytes_;
    for (; end < members_.size() && row[end].type() == members_[end].type; ++end) {
      if (const Type type = members_[end].type; type == Type::string) {
        const std::string_view text = row[end].as_string();
        if (skip_plain_text(text.data(), text.data() + text.size()) != text.data() + text.size()) break;
        most += text.size();
      } else if (!is_integer(type) && !is_temporal(type)) {
        break;
      }
    }
    const std::size_t size = out.size();
    out.resize_and_overwrite(size + most, [&](char* data, std::size_t) {
      char* at = data + size;
      for (; i < end; ++i) {
        at = write_lead(at, members_[i].lead);
        if (members_[i].type != Type::string) {
          at = write_integer(at, row[i].as_int());
          continue;
        }
        *at = '"';
        at = std::ranges::copy(row[i].as_string(), at + 1).out;
        *at++ = '"';
      }
      if (i < members_.size()) at = write_lead(at, members_[i].lead);
      return static_cast<std::size_t>(at - data);
    });
    if (i == members_.size()) break;
    if (auto done = members_[i].encoder->encode(row[i], out); !done)
      return in_field(members_[i].field.name, std::move(done.error()));
  }
  out += '}';
  return {};
}

}  // namespace highwater::serde
