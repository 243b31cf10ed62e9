// Our own serializers, for round_trips.py.
#include <fmt/format.h>
#include <highwater/serde.h>

#include <cstdlib>
#include <fstream>
#include <iostream>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

namespace {

namespace serde = highwater::serde;

template <class T>
T must(serde::Result<T> result) {
  if (result) return std::move(*result);
  std::cerr << result.error().text << '\n';
  std::_Exit(1);
}

std::string read_file(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

std::string from_hex(const std::string& hex) {
  std::string bytes;
  for (std::size_t i = 0; i < hex.size(); i += 2) bytes += static_cast<char>(std::stoi(hex.substr(i, 2), nullptr, 16));
  return bytes;
}

}  // namespace

int main(int count, char** words) {
  const std::vector<std::string> arguments(words + 1, words + count);
  const auto registry = must(serde::Registry::open({{"schema.registry.url", arguments.at(1)}}));
  const serde::Format format = serde::parse_format(arguments.at(2)).value_or(serde::Format::avro);
  if (arguments.at(0) == "read") {
    serde::Deserializer deserializer(registry);
    for (std::string line; std::getline(std::cin, line);)
      std::cout << must(deserializer.to_json(from_hex(line), serde::JsonStyle::standard)) << '\n';
    return 0;
  }
  const std::string &topic = arguments.at(3), &extension = arguments.at(4);
  must(registry->add(topic + "-address", {format, read_file("address." + extension)}));
  const auto schema = must(registry->add(
      topic + "-value", {format, read_file("order." + extension), {{arguments.at(5), topic + "-address", 1}}}));
  for (std::string line; std::getline(std::cin, line);) {
    for (const char byte : must(serde::serialize_json(schema, line, serde::JsonStyle::standard, "Order")))
      std::cout << fmt::format("{:02x}", static_cast<unsigned char>(byte));
    std::cout << '\n';
  }
}
