// Whether consumers with one schema can read the records of another, by the rules of Confluent Schema Registry. Pure.
// Where Confluent ignores a keyword (contains, propertyNames, if, the schemas of patternProperties) or a Protobuf
// group, a change that narrows it is refused here.
#pragma once

#include <highwater/serde/parsed_schema.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace highwater::registry {

inline constexpr std::size_t max_incompatibilities = 100;

// Lenient assumes that JSON records have only the properties that their schema declares.
enum class Policy : std::uint8_t { strict, lenient };

struct Incompatibility {
  std::string type;   // Confluent's errorType, such as TYPE_CHANGED
  std::string place;  // a field or a JSON pointer
  std::string reason;

  std::string text() const;
};
using Incompatibilities = std::vector<Incompatibility>;

Incompatibilities incompatibilities(const serde::ParsedSchema& reader, const serde::ParsedSchema& writer,
                                    Policy policy = Policy::strict);

// The level BACKWARD, as a serde::MemoryRegistry::Check.
std::vector<std::string> backward_incompatibilities(const serde::ParsedSchema& next, const serde::ParsedSchema& latest);

}  // namespace highwater::registry
