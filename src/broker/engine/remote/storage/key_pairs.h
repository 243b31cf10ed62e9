// The RSA keys that wrap each segment's data key: OAEP with SHA3-512 for the digest and for MGF1. Immutable, and safe
// on any thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/machines/configs/tiering_settings.h"

struct evp_pkey_st;

namespace highwater::engine {

class KeyPairs {
 public:
  using FileReader = std::function<Result<std::string>(const std::string& path)>;

  // Proves for each pair that its private key unwraps what its public key wraps. The failure names the setting.
  static Result<std::shared_ptr<const KeyPairs>> load(const std::vector<configs::KeyPairFiles>& files,
                                                      const FileReader& read);

  bool contains(std::string_view id) const { return pairs_.contains(id); }
  // The pair must exist.
  Result<std::string> wrap(std::string_view id, std::string_view data_key) const;
  // If that pair does not fit, the others are tried: brokers may have had different keys under one name.
  Result<std::string> unwrap(std::string_view id, std::string_view wrapped) const;

 private:
  struct Pair {
    std::string setting;
    std::shared_ptr<evp_pkey_st> public_key;
    std::shared_ptr<evp_pkey_st> private_key;
  };

  const Pair& pair(std::string_view id) const;

  std::map<std::string, Pair, std::less<>> pairs_;
};

}  // namespace highwater::engine
