// The messages of a login to Amazon MSK with an IAM identity, as AWS's library aws-msk-iam-auth sends them. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/object_store/aws_protocol.h"

namespace highwater::auth {

struct MskSigning {
  std::string_view region;
  std::int64_t now_ms = 0;
  std::int64_t lifetime_seconds = 900;
};

// Of the form us-east-1 or us-gov-west-1.
bool is_aws_region(std::string_view text);
// The region in a broker's name, such as b-1.demo.abc123.c2.kafka.eu-west-1.amazonaws.com. Empty if it has none.
std::string_view region_of_host(std::string_view host);

// The client's only message in the mechanism AWS_MSK_IAM. It is valid only for this broker.
std::string msk_iam_message(std::string_view host, const object_store::Credentials& credentials,
                            const MskSigning& signing);
bool is_msk_iam_acceptance(std::string_view response);

// For OAUTHBEARER: a signed URL, which is valid for every cluster of the region.
std::string msk_bearer_token(const object_store::Credentials& credentials, const MskSigning& signing);

// Whether a broker has refused a login only because it limits their rate.
bool is_msk_throttling(std::string_view error_message);

}  // namespace highwater::auth
