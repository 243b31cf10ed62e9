// The ACLs of an image, ordered for authorization. Like the image it is a persistent value: a copy is free and one
// change costs O(log n). Kafka: AclCache.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/foundation/base/persistent_map.h"
#include "common/foundation/base/uuid.h"

namespace highwater::metadata {

struct AclImage {
  std::int8_t resource_type = 0;
  std::string resource_name;
  std::int8_t pattern_type = 0;
  std::string principal;
  std::string host;
  std::int8_t operation = 0;
  std::int8_t permission_type = 0;

  bool operator==(const AclImage&) const = default;
};

// A key with only its leading fields set sorts before all ACLs that share them. A stored key borrows from its value.
struct AclKey {
  std::string_view section;  // empty in by_resource(), the principal in by_principal()
  std::int8_t resource_type = 0;
  std::int8_t pattern_type = 0;
  std::string_view resource_name;
  std::string_view principal;
  std::string_view host;
  std::int8_t operation = 0;
  std::int8_t permission_type = 0;
  Uuid id;

  auto operator<=>(const AclKey&) const = default;
};

class AclIndex {
 public:
  using Map = PersistentMap<AclKey, std::shared_ptr<const AclImage>>;

  void add(const Uuid& id, const AclImage& acl);
  void remove(const Uuid& id, const AclImage& acl);
  bool contains(const AclImage& acl) const;

  const Map& by_resource() const { return by_resource_; }
  const Map& by_principal() const { return by_principal_; }
  // True if nothing changed since one was copied from the other.
  bool is_same_as(const AclIndex& other) const { return by_resource_.is_same_as(other.by_resource_); }

 private:
  Map by_resource_;
  Map by_principal_;
};

}  // namespace highwater::metadata
