// The parts of an ACL as files spell them.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "apply/file/yaml.h"

namespace highwater::declared {

inline constexpr std::array<std::pair<std::string_view, kafka::Acl::Resource>, 6> resource_words{{
    {"topic", kafka::Acl::Resource::topic},
    {"group", kafka::Acl::Resource::group},
    {"cluster", kafka::Acl::Resource::cluster},
    {"transactional-id", kafka::Acl::Resource::transactional_id},
    {"delegation-token", kafka::Acl::Resource::delegation_token},
    {"user", kafka::Acl::Resource::user},
}};
inline constexpr std::string_view cluster_resource_name = "kafka-cluster";

std::string_view word_of(kafka::Acl::Resource resource);
// As "DescribeConfigs".
std::string word_of(kafka::Acl::Operation operation);
// Also reads DESCRIBE_CONFIGS.
std::optional<kafka::Acl::Operation> read_operation(NodeReader& reader, const Node& node);
// "allow User:ann Read on topic prefix orders from 10.0.0.7"
std::string text_of(const kafka::Acl& acl);

}  // namespace highwater::declared
