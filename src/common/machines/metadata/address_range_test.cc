#include "common/machines/metadata/address_range.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

namespace highwater::metadata {
namespace {

bool holds(std::string_view cidr, std::string_view address) {
  const auto range = AddressRange::parse(cidr);
  const auto one = AddressRange::of_address(address);
  REQUIRE(range.has_value());
  REQUIRE(one.has_value());
  return range->contains(*one);
}

TEST_CASE("a range holds its first and its last address, and no neighbour") {
  for (const char* inside : {"10.1.16.0", "10.1.31.255"}) CHECK(holds("10.1.16.0/20", inside));
  for (const char* outside : {"10.1.15.255", "10.1.32.0"}) CHECK(!holds("10.1.16.0/20", outside));
  CHECK(holds("200.0.0.1/32", "200.0.0.1"));
  CHECK(!holds("200.0.0.1/32", "200.0.0.0"));
  CHECK(holds("2001:db8::/33", "2001:db8:7fff:ffff:ffff:ffff:ffff:ffff"));
  CHECK(!holds("2001:db8::/33", "2001:db8:8000:0:0:0:0:0"));
  CHECK(holds("::1/128", "0:0:0:0:0:0:0:1"));
  CHECK(!holds("::1/128", "0:0:0:0:0:0:0:0"));
  CHECK(holds("fe80::/10", "fe80:0:0:0:0:0:0:1%eth0"));
}

TEST_CASE("the two families are disjoint, and a mapped address is IPv4") {
  CHECK(holds("0.0.0.0/0", "255.255.255.255"));
  CHECK(!holds("0.0.0.0/0", "::1"));
  CHECK(!holds("::/0", "10.0.0.1"));
  CHECK(!holds("::/0", "::ffff:10.0.0.1"));
  CHECK(holds("10.0.0.0/8", "::ffff:10.0.0.1"));
}

TEST_CASE("every spelling that Apache Kafka stores gives the same range") {
  const std::pair<const char*, const char*> equal[] = {{"10.9.8.7/8", "10.0.0.0/8"},
                                                       {"010.000.0.0/08", "10.0.0.0/8"},
                                                       {"2001:0DB8:0:0:0:0:0:1/32", "2001:db8::/32"},
                                                       {"[2001:db8::]/+032", "2001:db8::/32"},
                                                       {"fe80::%1/64", "fe80::/64"},
                                                       {"64:ff9b::1.2.3.0/120", "64:ff9b::102:300/120"},
                                                       {"1::/-0", "::/0"}};
  for (const auto& [odd, plain] : equal) {
    INFO(std::string(odd));
    const auto left = AddressRange::parse(odd);
    const auto right = AddressRange::parse(plain);
    REQUIRE((left && right));
    CHECK(left->key() == right->key());
  }
}

TEST_CASE("a malformed range is refused") {
  for (const char* text : {"",
                           "/",
                           "*",
                           "10.0.0.0",
                           "10.0.0.0/",
                           "/8",
                           "10.0.0/8",
                           "10.0.0.0.0/8",
                           "10.0.0./8",
                           "256.0.0.0/8",
                           "0010.0.0.0/8",
                           "10.0.0.0/33",
                           "10.0.0.0/-1",
                           "10.0.0.0/008",
                           "10.0.0.0/8/8",
                           "10.0.0.0/8:",
                           " 10.0.0.0/8",
                           "10.0.0.0/255.0.0.0",
                           "localhost/8",
                           "::/129",
                           "::/-1",
                           "::/",
                           ":/8",
                           ":::/8",
                           "1::2::3/64",
                           "1:2:3:4:5:6:7/64",
                           "1:2:3:4:5:6:7:8:9/64",
                           "1:2:3:4::5:6:7:8/64",
                           "10000::/8",
                           "g::/8",
                           "1.2.3.4::/8",
                           "1::2:/64",
                           "[::1/128",
                           "::1%/128",
                           "::ffff:10.0.0.0/104",
                           "::ffff:a00:0/8"}) {
    INFO(std::string(text));
    CHECK(!AddressRange::parse(text).has_value());
  }
}

}  // namespace
}  // namespace highwater::metadata
