// Finds out from a topic's records how its producers partition keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/internal/partitioner.h"

namespace highwater::sql {

class Clients;

// Places keys as the producers of a topic do, so that the records of a key keep their order.
struct KeyPlacer {
  client::PartitionerGuess partitioner = {};
  std::int32_t partitions = 1;

  // Nothing leaves the choice to Java's partitioner.
  std::optional<std::int32_t> partition_of(std::optional<std::string_view> key) const {
    return key ? partitioner.foreign_partition(*key, partitions) : std::nullopt;
  }
};

// Reads the first and the last records of each partition.
KeyPlacer sample_key_placer(Clients& clients, const std::string& topic);

}  // namespace highwater::sql
