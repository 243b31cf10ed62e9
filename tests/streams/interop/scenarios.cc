// Runs the script of driver_comparison.py through the TestDriver, and prints each line followed by its results.
#include <cstdint>
#include <expected>
#include <iostream>
#include <sstream>

#include "streams/driver/test_scenarios.h"

int main() {
  using namespace highwater::streams;
  const auto nullable = [](std::string_view text) { return text == "null" ? std::nullopt : std::optional(text); };
  Result<TestDriver> driver = std::unexpected(Error{});
  for (std::string line; std::getline(std::cin, line);) {
    std::cout << line << '\n';
    std::istringstream words(line);
    std::string topic, key, value;
    std::int64_t number = 0;
    words >> topic >> key >> value >> number;
    if (topic == "case") {
      Scenario scenario{key, value, number};
      words >> scenario.second >> scenario.grace;
      Topology topology;
      scenario.build(topology);
      driver = TestDriver::open(topology);
      continue;
    }
    if (!driver || !driver->pipe({.topic = topic, .key = nullable(key), .value = nullable(value), .timestamp = number}))
      return 1;
    for (const OutputRecord& record : driver->read("out"))
      std::cout << "> " << record.key.value_or("null") << ' ' << record.value.value_or("null") << ' '
                << record.timestamp << '\n';
  }
}
