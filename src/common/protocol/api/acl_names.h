// Kafka's names of the ACL enumerations, indexed by their wire codes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace highwater::api::acl_names {

inline constexpr std::array<std::string_view, 8> resources = {
    "UNKNOWN", "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"};
inline constexpr std::array<std::string_view, 5> patterns = {"UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED"};
inline constexpr std::array<std::string_view, 16> operations = {"UNKNOWN",
                                                                "ANY",
                                                                "ALL",
                                                                "READ",
                                                                "WRITE",
                                                                "CREATE",
                                                                "DELETE",
                                                                "ALTER",
                                                                "DESCRIBE",
                                                                "CLUSTER_ACTION",
                                                                "DESCRIBE_CONFIGS",
                                                                "ALTER_CONFIGS",
                                                                "IDEMPOTENT_WRITE",
                                                                "CREATE_TOKENS",
                                                                "DESCRIBE_TOKENS",
                                                                "TWO_PHASE_COMMIT"};
inline constexpr std::array<std::string_view, 4> permissions = {"UNKNOWN", "ANY", "DENY", "ALLOW"};

constexpr std::string_view name_of(std::span<const std::string_view> names, std::int8_t number) {
  const auto index = static_cast<std::size_t>(number);
  return number >= 0 && index < names.size() ? names[index] : names.front();
}

}  // namespace highwater::api::acl_names
