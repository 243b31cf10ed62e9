// Where the common clients put a key by default. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace highwater::client {

std::int32_t java_partition(std::string_view key, std::int32_t count);
std::int32_t librdkafka_partition(std::string_view key, std::int32_t count);
std::int32_t sarama_partition(std::string_view key, std::int32_t count);

struct DefaultPartitioner {
  std::string_view name;  // stored in SQL commands
  std::int32_t (*partition)(std::string_view key, std::int32_t count);
};
inline constexpr std::array<DefaultPartitioner, 3> default_partitioners{
    {{"java", java_partition}, {"librdkafka", librdkafka_partition}, {"sarama", sarama_partition}}};

}  // namespace highwater::client
