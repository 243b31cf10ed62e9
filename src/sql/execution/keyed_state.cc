#include "sql/execution/keyed_state.h"

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <limits>

#include "sql/formats/internal_format.h"

namespace highwater::sql {
namespace {

// It sorts after the keys, which begin with a window bound that is not negative.
constexpr std::string_view horizon_key = "\xff";
// A scan for expired entries is worth its cost only after time has advanced by this part of their lifetime.
constexpr std::int64_t scans_per_lifetime = 8;

// Big-endian.
void append_fixed(std::string& out, std::int64_t number) {
  const auto bytes = std::bit_cast<std::array<char, sizeof number>>(std::byteswap(number));
  out.append(bytes.data(), bytes.size());
}

std::string bound_bytes(std::int64_t bound) {
  std::string bytes;
  append_fixed(bytes, bound);
  return bytes;
}

void append_signed(std::string& out, std::int64_t number) {
  append_fixed(out, number ^ std::numeric_limits<std::int64_t>::min());
}

void invert_from(std::string& out, std::size_t start) {
  for (std::size_t i = start; i < out.size(); ++i) out[i] = static_cast<char>(~out[i]);
}

void append_ordered_text(std::string& out, const serde::Value& value) {
  const bool is_bytes = value.type() == serde::Type::bytes;
  for (const char c : value.as_string()) {
    int byte = static_cast<unsigned char>(c);
    if (is_bytes) {
      byte ^= 0x80;
    } else if (byte >= 0xEE) {
      byte += byte < 0xF0 ? 0x10 : -2;  // in UTF-16, U+E000 to U+FFFF sort after the surrogate pairs
    }
    out += static_cast<char>(byte);
    if (byte == 0) out += '\1';
  }
  out.append(2, '\0');
}

// The sign, the position of the first digit, and the digits.
void append_ordered_decimal(std::string& out, const serde::Decimal& number) {
  out += static_cast<char>(number.sign() + 1);
  if (number.sign() == 0) return;
  const std::size_t start = out.size();
  append_signed(out, number.precision() - number.scale());
  std::string digits = number.abs().to_string();
  std::erase(digits, '.');
  digits.erase(digits.find_last_not_of('0') + 1);
  out.append(digits, digits.find_first_not_of('0'));
  out += '\0';
  if (number.sign() < 0) invert_from(out, start);
}

}  // namespace

std::string_view text_at(const void* object) {
  return object != nullptr ? *static_cast<const std::string_view*>(object) : "";
}

streams::StoreSpec KeyedState::spec(std::string name) { return {std::move(name), bytes_format()}; }

KeyedState::KeyedState(streams::ProcessorContext& context, std::string_view store, std::optional<Expiry> expiry)
    : context_(context), store_(*context.store(store)), expiry_(expiry) {
  if (!expiry_) return;
  std::string_view stored = get(horizon_key);
  horizon_ = take_number(stored);
}

bool KeyedState::open(const Row& key) { return open(key, expiry_ ? key[expiry_->column].as_int() : 0); }

bool KeyedState::open(const Row& key, std::int64_t window_bound) {
  key_.clear();
  if (expiry_) {
    window_bound = std::max<std::int64_t>(window_bound, 0);  // HOP has windows that start before its first time
    if (window_bound < horizon_) return false;
    const std::int64_t horizon = std::min(window_bound, context_.watermark()) - expiry_->lifetime;
    if (horizon > horizon_ + expiry_->lifetime / scans_per_lifetime) expire_before(horizon);
    append_fixed(key_, window_bound);
  }
  encode_internal(key, key_);
  key_size_ = key_.size();
  return true;
}

void KeyedState::expire_before(std::int64_t horizon) {
  const std::string from = bound_bytes(std::exchange(horizon_, horizon));
  const std::string to = bound_bytes(horizon);
  const std::string_view first = from, last = to;
  store_.scan(&first, &last, [this](const streams::Event& entry) {
    store_.put(entry.key, nullptr);
    return true;
  });
  std::string value;
  append_number(value, horizon);
  const std::string_view bytes = value;
  store_.put(&horizon_key, &bytes);
}

std::string_view KeyedState::full_name(std::string_view name) {
  key_.resize(key_size_);
  return key_.append(name);
}

std::string_view KeyedState::get(std::string_view name) {
  const std::string_view key = full_name(name);
  return text_at(store_.get(&key));
}

void KeyedState::put(std::string_view name, std::string_view value) {
  const std::string_view key = full_name(name);
  store_.put(&key, value.empty() ? nullptr : &value);
}

void KeyedState::scan(std::string_view name, const Visitor& visit) {
  const std::string from(full_name(name));
  const std::string to = from.substr(0, key_size_) + static_cast<char>(name[0] + 1);
  const std::string_view first = from, last = to;
  store_.scan(&first, &last, [&](const streams::Event& entry) {
    const std::string_view found = text_at(entry.key).substr(key_size_);
    return found[0] == from[key_size_] && visit(found, text_at(entry.value));
  });
}

void KeyedState::clear() {
  const std::string prefix(full_name({}));
  const std::string_view first = prefix;
  store_.scan(&first, nullptr, [&](const streams::Event& entry) {
    const bool is_own = text_at(entry.key).starts_with(prefix);
    if (is_own) store_.put(entry.key, nullptr);
    return is_own;
  });
}

const Row& KeyedState::decode(std::string_view bytes, std::size_t width, Row& row) {
  if (const auto decoded = decode_internal(bytes, width, row); !decoded) context_.fail(decoded.error().text);
  return row;
}

void append_number(std::string& out, std::int64_t number) {
  auto rest = static_cast<std::uint64_t>(number);
  for (; rest >= 0x80; rest >>= 7) out += static_cast<char>(rest | 0x80);
  out += static_cast<char>(rest);
}

std::int64_t take_number(std::string_view& in) {
  std::uint64_t number = 0;
  for (unsigned shift = 0; shift < 63 && !in.empty(); shift += 7) {
    const auto byte = static_cast<std::uint8_t>(in.front());
    in.remove_prefix(1);
    number |= std::uint64_t{byte & 0x7FU} << shift;
    if (byte < 0x80) break;
  }
  return static_cast<std::int64_t>(number);
}

void append_text(std::string& out, std::string_view text) {
  append_number(out, std::ssize(text));
  out += text;
}

std::string_view take_text(std::string_view& in) {
  const auto size = static_cast<std::size_t>(take_number(in));
  const std::string_view text = in.substr(0, size);
  in.remove_prefix(text.size());
  return text;
}

void append_row(std::string& out, const Row* row) {
  const std::size_t start = out.size();
  if (row != nullptr) encode_internal(*row, out);
  std::string size;
  append_number(size, static_cast<std::int64_t>(out.size() - start));
  out.insert(start, size);
}

const Row* take_row(std::string_view& in, std::size_t width, Row& row, streams::ProcessorContext& context) {
  const std::string_view bytes = take_text(in);
  if (bytes.empty()) return nullptr;
  if (const auto decoded = decode_internal(bytes, width, row); !decoded) context.fail(decoded.error().text);
  return &row;
}

void append_digest(std::string& out, std::string_view bytes) {
  const XXH128_hash_t digest = XXH3_128bits(bytes.data(), bytes.size());
  append_fixed(out, static_cast<std::int64_t>(digest.high64));
  append_fixed(out, static_cast<std::int64_t>(digest.low64));
}

void append_ordered(std::string& out, const serde::Value& value, SortOrder order) {
  out += value.is_null() == order.nulls_first ? '\0' : '\1';
  if (value.is_null()) return;
  const std::size_t start = out.size();
  const serde::Type type = value.type();
  if (type == serde::Type::string || type == serde::Type::bytes) {
    append_ordered_text(out, value);
  } else if (type == serde::Type::decimal) {
    append_ordered_decimal(out, value.as_decimal());
  } else if (serde::is_float(type)) {
    const double number = std::isnan(value.as_double()) ? std::numeric_limits<double>::quiet_NaN() : value.as_double();
    const auto bits = std::bit_cast<std::int64_t>(number);
    append_signed(out, bits < 0 ? bits ^ std::numeric_limits<std::int64_t>::max() : bits);
  } else if (serde::is_container(type)) {
    encode_internal({value}, out);  // only keys that break ties, for which any order will do
  } else {
    append_signed(out, value.as_int());
  }
  if (order.descends) invert_from(out, start);
}

}  // namespace highwater::sql
