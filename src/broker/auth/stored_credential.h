// The SCRAM credential or delegation token in the metadata log that a login rests on. Its connection ends with it. A
// changed password or a renewed token is still the same credential.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"
#include "common/machines/metadata/image.h"
#include "common/machines/sasl/mechanism.h"

namespace highwater::auth {

class StoredCredential {
 public:
  // `image` is the one that the login was checked against. Returns nothing for a mechanism other than SCRAM.
  static std::optional<StoredCredential> of(sasl::Mechanism mechanism, const sasl::Identity& identity,
                                            const metadata::MetadataImage& image);

  // Returns why the credential no longer holds, or nothing while it does.
  std::optional<std::string_view> revocation(const metadata::MetadataImage& image, WallTime now) const;

 private:
  metadata::ScramKey user_;
  std::string token_id_;  // empty for a password
  Offset checked_at_ = no_offset;
};

}  // namespace highwater::auth
