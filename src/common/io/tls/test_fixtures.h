// The stores in tests/fixtures/tls, which Java and OpenSSL wrote.
#pragma once

#include <fstream>
#include <iterator>
#include <string>

namespace highwater::io::tls {

inline constexpr const char* jks_key_password = "key-s\u00e9cret\U0001F600";

inline std::string fixture_path(const std::string& name) { return HIGHWATER_FIXTURES "/tls/" + name; }

inline std::string fixture(const std::string& name) {
  std::ifstream file(fixture_path(name));
  return {std::istreambuf_iterator<char>(file), {}};
}

}  // namespace highwater::io::tls
