#include <highwater/serde/decimal.h>

#include <algorithm>
#include <array>
#include <boost/multiprecision/cpp_int.hpp>
#include <cstdlib>
#include <iterator>
#include <limits>
#include <vector>

#include "common/foundation/base/whole_number.h"

namespace highwater::serde {
namespace {

namespace mp = boost::multiprecision;
using BigInteger = mp::number<mp::cpp_int_backend<>, mp::et_off>;
using Int128 = __int128;

constexpr int small_digits = 18;
constexpr std::int64_t small_min = std::numeric_limits<std::int64_t>::min();
constexpr std::int64_t small_max = std::numeric_limits<std::int64_t>::max();
constexpr auto powers_of_ten = [] {
  std::array<std::int64_t, small_digits + 1> powers{1};
  for (std::size_t i = 1; i < powers.size(); ++i) powers[i] = 10 * powers[i - 1];
  return powers;
}();

std::int64_t power_of_ten(int exponent) { return powers_of_ten[static_cast<std::size_t>(exponent)]; }
bool is_valid_scale(std::int64_t scale) { return std::abs(scale) <= Decimal::max_digits; }

template <class Integer>
std::optional<Integer> rounded_quotient(const Integer& dividend, const Integer& divisor, Rounding rounding) {
  const Integer quotient = dividend / divisor;
  const Integer rest = dividend - quotient * divisor;
  if (rest == 0) return quotient;
  const bool is_negative = (dividend < 0) != (divisor < 0);
  const Integer beyond_half = (rest < 0 ? -rest : rest) * 2 - (divisor < 0 ? -divisor : divisor);
  bool away = false;
  switch (rounding) {
    case Rounding::up:
      away = true;
      break;
    case Rounding::down:
      break;
    case Rounding::ceiling:
      away = !is_negative;
      break;
    case Rounding::floor:
      away = is_negative;
      break;
    case Rounding::half_up:
      away = beyond_half >= 0;
      break;
    case Rounding::half_down:
      away = beyond_half > 0;
      break;
    case Rounding::half_even:
      away = beyond_half > 0 || (beyond_half == 0 && quotient % 2 != 0);
      break;
    case Rounding::unnecessary:
      return std::nullopt;
  }
  return away ? quotient + (is_negative ? -1 : 1) : quotient;
}

}  // namespace

struct DecimalArithmetic {
  static std::string unscaled_text(const Decimal& number) {
    return number.large_.empty() ? std::to_string(number.small_) : number.large_;
  }

  static BigInteger shifted(const Decimal& number, int digits) {
    const BigInteger unscaled = number.large_.empty() ? BigInteger(number.small_) : BigInteger(number.large_);
    return unscaled * mp::pow(BigInteger(10), static_cast<unsigned>(digits));
  }

  template <class Integer>
  static Decimal make(const Integer& unscaled, int scale) {
    if (unscaled >= small_min && unscaled <= small_max) return Decimal(static_cast<std::int64_t>(unscaled), scale);
    Decimal result(0, scale);
    result.large_ = BigInteger(unscaled).str();
    return result;
  }

  // Calls `operation` with both unscaled values: in 128 bits if that is enough. A positive `shift` multiplies the left
  // one by that power of ten, a negative one the right.
  template <class Operation>
  static auto apply(const Decimal& left, const Decimal& right, int shift, Operation operation) {
    const int left_shift = std::max(shift, 0);
    const int right_shift = std::max(-shift, 0);
    if (left.large_.empty() && right.large_.empty() && std::abs(shift) <= small_digits) {
      return operation(Int128{left.small_} * power_of_ten(left_shift),
                       Int128{right.small_} * power_of_ten(right_shift));
    }
    return operation(shifted(left, left_shift), shifted(right, right_shift));
  }

  static std::optional<Decimal> limited(Decimal number) {
    if (!number.large_.empty() && number.precision() > Decimal::max_digits) return std::nullopt;
    return number;
  }
};

std::optional<Decimal> Decimal::parse(std::string_view text) {
  std::string digits = text.starts_with('-') ? "-" : "";
  const std::size_t sign_bytes = digits.size();
  std::size_t at = text.starts_with('+') ? 1 : sign_bytes;
  std::int64_t scale = 0;
  bool has_point = false;
  bool has_digit = false;
  for (; at < text.size() && text[at] != 'e' && text[at] != 'E'; ++at) {
    if (text[at] == '.' && !has_point) {
      has_point = true;
      continue;
    }
    if (text[at] < '0' || text[at] > '9' || digits.size() - sign_bytes == max_digits) return std::nullopt;
    if (text[at] != '0' || digits.size() > sign_bytes) digits += text[at];
    has_digit = true;
    scale += has_point ? 1 : 0;
  }
  if (at < text.size()) {
    text.remove_prefix(at + 1);
    const auto exponent = whole_number<int>(text.substr(text.starts_with('+') && !text.starts_with("+-") ? 1 : 0));
    if (!exponent) return std::nullopt;
    scale -= *exponent;
  }
  if (!has_digit || !is_valid_scale(scale)) return std::nullopt;
  const auto small = whole_number<std::int64_t>(digits);
  Decimal result(small.value_or(0), static_cast<int>(scale));
  if (!small && digits.size() > sign_bytes) result.large_ = std::move(digits);
  return result;
}

std::optional<Decimal> Decimal::from_double(double number) { return parse(double_text(number)); }

std::optional<Decimal> Decimal::from_bytes(std::string_view unscaled, int scale) {
  if (unscaled.empty() || unscaled.size() > max_digits / 2 || !is_valid_scale(scale)) return std::nullopt;
  const auto* bytes = reinterpret_cast<const std::uint8_t*>(unscaled.data());
  const bool is_negative = bytes[0] >= 0x80;
  if (unscaled.size() < sizeof(Int128)) {
    Int128 number = is_negative ? -1 : 0;
    for (std::size_t i = 0; i < unscaled.size(); ++i) number = number * 256 + bytes[i];
    return DecimalArithmetic::make(number, scale);
  }
  BigInteger number;
  mp::import_bits(number, bytes, bytes + unscaled.size(), 8);
  if (is_negative) number -= BigInteger(1) << (8 * unscaled.size());
  return DecimalArithmetic::limited(DecimalArithmetic::make(number, scale));
}

std::string Decimal::to_bytes() const {
  std::string bytes;
  if (large_.empty()) {
    int bits = 8;
    while (bits < 64 && small_ >> (bits - 1) != small_ >> 63) bits += 8;
    for (bits -= 8; bits >= 0; bits -= 8) bytes += static_cast<char>(small_ >> bits);
    return bytes;
  }
  const BigInteger number(large_);
  std::vector<std::uint8_t> magnitude;
  mp::export_bits(sign() < 0 ? -number - 1 : number, std::back_inserter(magnitude), 8);
  if (magnitude[0] >= 0x80) magnitude.insert(magnitude.begin(), 0);
  for (const std::uint8_t byte : magnitude) bytes += static_cast<char>(sign() < 0 ? ~byte : byte);
  return bytes;
}

int Decimal::precision() const {
  if (!large_.empty()) return static_cast<int>(large_.size()) - (sign() < 0 ? 1 : 0);
  int digits = 1;
  while (digits <= small_digits && (small_ >= power_of_ten(digits) || small_ <= -power_of_ten(digits))) ++digits;
  return digits;
}

int Decimal::sign() const {
  if (small_ < 0 || large_.starts_with('-')) return -1;
  return small_ > 0 || !large_.empty() ? 1 : 0;
}

std::string Decimal::to_string() const {
  std::string text = DecimalArithmetic::unscaled_text(*this);
  const auto places = static_cast<std::size_t>(std::abs(scale_));
  if (scale_ < 0 && sign() != 0) text.append(places, '0');
  if (scale_ <= 0) return text;
  const auto digits = static_cast<std::size_t>(precision());
  if (digits <= places) text.insert(text.size() - digits, places + 1 - digits, '0');
  text.insert(text.size() - places, 1, '.');
  return text;
}

std::string Decimal::to_java_string() const {
  const int exponent = precision() - 1 - scale_;
  if (scale_ >= 0 && exponent >= -6) return to_string();
  std::string text = DecimalArithmetic::unscaled_text(*this);
  if (precision() > 1) text.insert(sign() < 0 ? 2 : 1, 1, '.');
  return text + (exponent < 0 ? "E" : "E+") + std::to_string(exponent);
}

double Decimal::to_double() const {
  // Both operands are exact, so the quotient is rounded correctly.
  if (scale_ >= 0 && scale_ <= small_digits && precision() <= 15) {
    return static_cast<double>(small_) / static_cast<double>(power_of_ten(scale_));
  }
  // Without a decimal point, the locale does not matter.
  return std::strtod((DecimalArithmetic::unscaled_text(*this) + "e" + std::to_string(-scale_)).c_str(), nullptr);
}

std::optional<std::int64_t> Decimal::to_int() const {
  const int whole_digits = precision() - scale_;
  if (sign() == 0 || whole_digits <= 0) return 0;
  if (whole_digits > small_digits + 1) return std::nullopt;
  const auto whole = with_scale(0, Rounding::down);
  if (!whole || !whole->large_.empty()) return std::nullopt;
  return whole->small_;
}

std::int64_t Decimal::to_int_wrapping() const {
  if (const auto exact = to_int()) return *exact;
  std::uint64_t bits = 0;
  for (const char digit : abs().to_string()) {
    if (digit == '.') break;
    bits = 10 * bits + static_cast<std::uint64_t>(digit - '0');
  }
  return static_cast<std::int64_t>(sign() < 0 ? 0 - bits : bits);
}

std::optional<Decimal> Decimal::with_scale(int scale, Rounding rounding) const {
  if (scale == scale_) return *this;
  return divide(Decimal(1), scale, rounding);
}

std::optional<Decimal> Decimal::with_precision(int digits, Rounding rounding) const {
  if (digits <= 0 || precision() <= digits) return *this;
  const auto rounded = with_scale(scale_ - (precision() - digits), rounding);
  // 999 may have become 1000.
  return rounded ? rounded->with_precision(digits, rounding) : std::nullopt;
}

std::optional<Decimal> Decimal::divide(const Decimal& divisor, int scale, Rounding rounding) const {
  if (divisor.sign() == 0 || !is_valid_scale(scale)) return std::nullopt;
  return DecimalArithmetic::apply(
      *this, divisor, scale + divisor.scale_ - scale_, [&](const auto& left, const auto& right) {
        const auto quotient = rounded_quotient(left, right, rounding);
        return quotient ? DecimalArithmetic::limited(DecimalArithmetic::make(*quotient, scale)) : std::nullopt;
      });
}

std::optional<Decimal> Decimal::remainder(const Decimal& divisor) const {
  if (divisor.sign() == 0) return std::nullopt;
  return DecimalArithmetic::apply(*this, divisor, divisor.scale_ - scale_, [&](const auto& left, const auto& right) {
    return DecimalArithmetic::make(left % right, std::max(scale_, divisor.scale_));
  });
}

Decimal Decimal::without_trailing_zeros() const {
  if (sign() == 0) return {};
  const std::string text = DecimalArithmetic::unscaled_text(*this);
  const std::string kept = text.substr(0, text.find_last_not_of('0') + 1);
  const auto small = whole_number<std::int64_t>(kept);
  Decimal result(small.value_or(0), scale_ - static_cast<int>(text.size() - kept.size()));
  if (!small) result.large_ = kept;
  return result;
}

Decimal Decimal::operator-() const { return *this * Decimal(-1); }

Decimal Decimal::operator+(const Decimal& other) const {
  return DecimalArithmetic::apply(*this, other, other.scale_ - scale_, [&](const auto& left, const auto& right) {
    return DecimalArithmetic::make(left + right, std::max(scale_, other.scale_));
  });
}

Decimal Decimal::operator*(const Decimal& other) const {
  return DecimalArithmetic::apply(*this, other, 0, [&](const auto& left, const auto& right) {
    return DecimalArithmetic::make(left * right, scale_ + other.scale_);
  });
}

std::strong_ordering Decimal::operator<=>(const Decimal& other) const {
  if (scale_ == other.scale_ && large_.empty() && other.large_.empty()) return small_ <=> other.small_;
  if (sign() != other.sign() || sign() == 0) return sign() <=> other.sign();
  const int magnitudes = (precision() - scale_) - (other.precision() - other.scale_);
  if (magnitudes != 0) return magnitudes * sign() <=> 0;
  return (*this - other).sign() <=> 0;
}

}  // namespace highwater::serde
