// The options of the JAAS entry for Amazon MSK, with the names of aws-msk-iam-auth's MSKCredentialProvider. Pure.
#pragma once

#include <string>

#include "common/machines/sasl/jaas.h"
#include "common/object_store/credentials.h"

namespace highwater::auth {

struct MskOptions {
  object_store::CredentialOptions credentials;  // its region is that of STS, and may be empty
  std::string profile;                          // replaces AWS_PROFILE
  std::string region;                           // of brokers whose names have none
  bool uses_fips = false;
  bool may_use_chain = true;

  // An unknown option is refused, since ignoring a misspelled one would log in under another identity. The failure
  // quotes no value.
  static Result<MskOptions> read(const sasl::LoginModule& entry);

  // One search, which may block. `broker_region` is the default for STS.
  object_store::StoreResult<object_store::Credentials> find_credentials(
      const std::string& broker_region, const object_store::CredentialContext& context) const;
};

}  // namespace highwater::auth
