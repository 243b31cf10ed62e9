#include "broker/recovery/backup/manifest.h"

#include <doctest/doctest.h>

#include <cstddef>
#include <string>

namespace highwater::node::backup {
namespace {

Manifest sample_manifest() {
  return {3, {1'766'720'000'000}, 998, {2, 2}, {{2, "meta.properties", 10, 77, -1}, {1, "a b-0/0.log", 5, {}, 12}}};
}

TEST_CASE("a manifest is read as it was written") {
  const auto parsed = parse_manifest(manifest_text(sample_manifest()));
  REQUIRE(parsed.has_value());
  CHECK((*parsed == sample_manifest()));
  CHECK(describe(*parsed) == "the backup of node 3 from 2025-12-26 03:33:20 UTC");
}

TEST_CASE("a manifest that is cut short or has a changed byte is refused") {
  const std::string text = manifest_text(sample_manifest());
  for (std::size_t at = 0; at < text.size(); ++at) {
    std::string other = text;
    other[at] = static_cast<char>(other[at] ^ 1);
    CHECK_FALSE(parse_manifest(other).has_value());
    CHECK_FALSE(parse_manifest(text.substr(0, at)).has_value());
  }
}

TEST_CASE("a manifest names no file outside its directories") {
  for (const char* path : {"", "..", "../x", "/x", "a/..", "a/", "a/b/c", "./x"}) {
    Manifest manifest = sample_manifest();
    manifest.files[0].path = path;
    CHECK_FALSE(parse_manifest(manifest_text(manifest)).has_value());
  }
  Manifest manifest = sample_manifest();
  manifest.files[0].directory = 3;
  CHECK_FALSE(parse_manifest(manifest_text(manifest)).has_value());
}

}  // namespace
}  // namespace highwater::node::backup
