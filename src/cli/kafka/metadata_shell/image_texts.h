// What an image says of one thing, in the words of the toString() of Kafka's classes.
#pragma once

#include <string>

#include "common/machines/metadata/image.h"

namespace highwater::tools {

std::string broker_text(const metadata::BrokerImage& broker);
std::string controller_text(const metadata::ControllerImage& controller);
std::string partition_text(const metadata::PartitionImage& partition);
std::string acl_text(const metadata::AclImage& acl);
std::string credential_text(const metadata::ScramCredentialImage& credential);
std::string token_text(const std::string& id, const metadata::DelegationTokenImage& token);
std::string provenance_text(const metadata::MetadataImage& image);
// "Optional[4.3-IV0]"
std::string version_text(const metadata::MetadataImage& image);

}  // namespace highwater::tools
