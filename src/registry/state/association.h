// An association names the subject of a topic's keys or values. Serializers with Confluent's AssociatedNameStrategy ask
// for it instead of deriving the subject from the topic's name.
#pragma once

#include <cstddef>
#include <string>

#include "common/foundation/json/json.h"

namespace highwater::registry {

struct AssociationKey {
  std::string resource_name;       // the topic
  std::string resource_namespace;  // its cluster's id, or "-"
  std::string resource_type;       // "topic"
  std::string type;                // "key" or "value"
  std::string subject;             // qualified

  static AssociationKey read(const Json& object);
  void write(Json& object) const;
  auto operator<=>(const AssociationKey&) const = default;
};

struct Association {
  AssociationKey key;
  std::string resource_id;
  std::string guid;
  bool is_strong = false;  // the subject belongs to this resource alone, and can be deleted with the association
  bool is_frozen = false;  // only if strong: it cannot be changed, nor deleted without its subject

  // The members of a record's value and of the API's responses.
  static Association read(const Json& object);
  Json describe() const;
  const char* lifecycle() const { return is_strong ? "STRONG" : "WEAK"; }
  std::size_t bytes() const;
  bool operator==(const Association&) const = default;
};

}  // namespace highwater::registry
