#include "common/machines/metadata/address_range.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>

namespace highwater::metadata {
namespace {

constexpr std::size_t address_offset = 2;
constexpr int ipv4_bits = 32;
constexpr int ipv6_bits = 128;

struct Bytes {
  std::array<std::uint8_t, 16> data{};
  std::size_t size = 0;

  bool append(unsigned byte) {
    if (size == data.size()) return false;
    data[size++] = static_cast<std::uint8_t>(byte);
    return true;
  }
};

std::optional<unsigned> number_up_to(unsigned highest, std::string_view digits, int base = 10) {
  unsigned value = 0;
  const char* const end = digits.data() + digits.size();
  const auto parsed = std::from_chars(digits.data(), end, value, base);
  if (parsed.ec != std::errc{} || parsed.ptr != end || value > highest) return std::nullopt;
  return value;
}

// Leading zeros do not make a number octal.
bool append_ipv4(std::string_view text, Bytes& bytes) {
  for (int left = 4; left > 0; --left) {
    const std::size_t end = left == 1 ? text.size() : text.find('.');
    if (end > 3) return false;
    const auto number = number_up_to(255, text.substr(0, end));
    if (!number || !bytes.append(*number)) return false;
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return true;
}

bool append_groups(std::string_view text, bool may_end_in_ipv4, Bytes& bytes) {
  if (text.empty()) return true;
  while (true) {
    const std::size_t colon = text.find(':');
    if (colon == text.npos && may_end_in_ipv4 && text.contains('.')) return append_ipv4(text, bytes);
    const auto group = number_up_to(0xffff, text.substr(0, colon), 16);
    if (!group || !bytes.append(*group >> 8) || !bytes.append(*group & 0xff)) return false;
    if (colon == text.npos) return true;
    text.remove_prefix(colon + 1);
  }
}

// Brackets and a zone are allowed, and mean nothing.
std::optional<Bytes> parse_ipv6(std::string_view text) {
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  if (text.ends_with('%')) return std::nullopt;
  text = text.substr(0, text.find('%'));
  const std::size_t gap = text.find("::");
  Bytes head;
  if (gap == text.npos) {
    if (!append_groups(text, true, head) || head.size != head.data.size()) return std::nullopt;
    return head;
  }
  Bytes tail;
  if (!append_groups(text.substr(0, gap), false, head) || !append_groups(text.substr(gap + 2), true, tail) ||
      head.size + tail.size >= head.data.size())
    return std::nullopt;
  head.size = head.data.size();
  std::copy_n(tail.data.begin(), tail.size, head.data.data() + head.size - tail.size);
  return head;
}

std::optional<Bytes> parse_address(std::string_view text) {
  if (!text.contains(':')) {
    Bytes bytes;
    return append_ipv4(text, bytes) ? std::optional(bytes) : std::nullopt;
  }
  constexpr std::array<std::uint8_t, 12> mapped{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
  const auto bytes = parse_ipv6(text);
  if (!bytes || !std::equal(mapped.begin(), mapped.end(), bytes->data.begin())) return bytes;
  return Bytes{{bytes->data[12], bytes->data[13], bytes->data[14], bytes->data[15]}, 4};
}

// Java reads the length of an IPv6 prefix as any integer, and that of an IPv4 prefix as one or two digits.
std::optional<unsigned> parse_prefix_length(std::string_view text, bool is_ipv6) {
  if (!is_ipv6) return text.size() <= 2 ? number_up_to(ipv4_bits, text) : std::nullopt;
  if (text.starts_with('-')) return number_up_to(0, text.substr(1));
  return number_up_to(ipv6_bits, text.substr(text.starts_with('+') ? 1 : 0));
}

}  // namespace

std::optional<AddressRange> AddressRange::of_address(std::string_view address) {
  const auto bytes = parse_address(address);
  if (!bytes) return std::nullopt;
  AddressRange range;
  range.key_[0] = bytes->size == 4 ? 4 : 6;
  range.key_[1] = static_cast<char>(bytes->size * 8);
  std::ranges::transform(bytes->data, range.key_.begin() + address_offset,
                         [](std::uint8_t byte) { return static_cast<char>(byte); });
  return range;
}

std::optional<AddressRange> AddressRange::parse(std::string_view cidr) {
  const std::size_t slash = cidr.find('/');
  if (slash == cidr.npos) return std::nullopt;
  const bool is_ipv6 = cidr.contains(':');
  const auto address = of_address(cidr.substr(0, slash));
  const auto bits = parse_prefix_length(cidr.substr(slash + 1), is_ipv6);
  if (!address || !bits || address->prefix_bits() != (is_ipv6 ? ipv6_bits : ipv4_bits)) return std::nullopt;
  return address->widened_to(static_cast<int>(*bits));
}

AddressRange AddressRange::widened_to(int bits) const {
  AddressRange wider = *this;
  wider.key_[1] = static_cast<char>(bits);
  for (std::size_t at = address_offset; at < key_.size(); ++at, bits -= 8)
    wider.key_[at] = static_cast<char>(key_[at] & (0xff00 >> std::clamp(bits, 0, 8)));
  return wider;
}

bool AddressRange::contains(const AddressRange& other) const {
  return prefix_bits() <= other.prefix_bits() && other.widened_to(prefix_bits()).key_ == key_;
}

}  // namespace highwater::metadata
