// A range of IP addresses in CIDR notation, as the host of an ACL may be (KIP-1276). Ranges of IPv4 and of IPv6 are
// disjoint. It reads every form that Apache Kafka 4.4 stores, and resolves no names. Kafka: CidrUtils.
#pragma once

#include <array>
#include <optional>
#include <string_view>

namespace highwater::metadata {

class AddressRange {
 public:
  // "10.0.0.0/8" or "2001:db8::/32". Bits of the address beyond the prefix are ignored. An IPv4-mapped address is
  // refused, because such a client is known by its IPv4 address.
  static std::optional<AddressRange> parse(std::string_view cidr);
  // The range that holds only this address. An IPv4-mapped address counts as IPv4.
  static std::optional<AddressRange> of_address(std::string_view address);

  int prefix_bits() const { return static_cast<unsigned char>(key_[1]); }
  // The range of `bits` around this one, for 0 <= bits <= prefix_bits().
  AddressRange widened_to(int bits) const;
  bool contains(const AddressRange& other) const;

  // Equal for equal ranges; sorts by family, then by prefix length, then by address. Borrows from this object.
  std::string_view key() const { return {key_.data(), key_.size()}; }

 private:
  AddressRange() = default;

  std::array<char, 18> key_{};  // the family (4 or 6), the prefix length, and the address, zero beyond the prefix
};

}  // namespace highwater::metadata
