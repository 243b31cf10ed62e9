// The ACLs of an image, ordered for authorization. Like the image it is a persistent value: a copy is free and one
// change costs O(log n). Kafka: AclCache.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/persistent_map.h"
#include "common/foundation/base/uuid.h"
#include "common/machines/metadata/address_range.h"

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

struct IndexedAcl : AclImage {
  std::optional<AddressRange> range;  // if the host is one
};

// A key with only its leading fields set sorts before all ACLs that share them. A stored key borrows from its value.
struct AclKey {
  std::string_view section;  // the principal in by_principal(), otherwise empty
  std::int8_t resource_type = 0;
  std::int8_t pattern_type = 0;
  std::string_view resource_name;
  std::string_view principal;
  std::string_view host;  // the key of the range in by_range()
  std::int8_t operation = 0;
  std::int8_t permission_type = 0;
  Uuid id;

  auto operator<=>(const AclKey&) const = default;
};

class AclIndex {
 public:
  using Map = PersistentMap<AclKey, std::shared_ptr<const IndexedAcl>>;

  void add(const Uuid& id, const AclImage& acl);
  void remove(const Uuid& id, const AclImage& acl);
  bool contains(const AclImage& acl) const;

  const Map& by_resource() const { return by_resource_; }
  const Map& by_principal() const { return by_principal_; }
  // Those ACLs of by_resource() whose host is an address range.
  const Map& by_range() const { return by_range_; }

  // Whether an ALLOW for a range counts; a DENY always does. Earlier releases stored such ACLs and ignored them, so
  // they grant only from the metadata.version that has ranges, and an upgrade alone widens nobody's access.
  bool ranges_grant() const { return ranges_grant_; }
  struct RangeRules {
    bool grant = false;
  };
  void set_range_rules(RangeRules rules) { ranges_grant_ = rules.grant; }

  // True if nothing changed since one was copied from the other.
  bool is_same_as(const AclIndex& other) const {
    return by_resource_.is_same_as(other.by_resource_) && ranges_grant_ == other.ranges_grant_;
  }

 private:
  Map by_resource_;
  Map by_principal_;
  Map by_range_;
  bool ranges_grant_ = false;
};

}  // namespace highwater::metadata
