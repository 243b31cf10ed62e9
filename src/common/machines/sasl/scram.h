// Both sides of SCRAM (RFC 5802) as Kafka speaks it: no SASLprep, no channel binding, and the extension tokenauth for
// delegation tokens. The caller supplies nonces, looks up credentials and runs the slow password hashing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/foundation/crypto/scram.h"
#include "common/machines/sasl/mechanism.h"

namespace highwater::sasl {

inline constexpr std::int32_t scram_iterations_min = 4096;
// Bounds the work that a server can demand of a client. Kafka stores at most 16,384.
inline constexpr std::int32_t scram_iterations_max = 1'000'000;
inline constexpr std::size_t scram_message_bytes_max = 16 << 10;

// `mechanism` is one of the two SCRAM mechanisms.
crypto::ScramMechanism scram_variant(Mechanism mechanism);

struct ScramParameters {
  std::string salt;
  std::int32_t iterations = scram_iterations_min;

  bool operator==(const ScramParameters&) const = default;
};

struct ScramCredential {
  ScramParameters parameters;
  std::string stored_key;
  std::string server_key;
};

// These two take milliseconds.
std::string salt_password(Mechanism mechanism, std::string_view password, const ScramParameters& parameters);
ScramCredential derive_credential(Mechanism mechanism, std::string_view password, ScramParameters parameters);

struct ScramUser {
  std::string name;
  bool is_token = false;  // the name is the id of a delegation token
};

// Call the three methods once each, in order.
class ScramServer {
 public:
  explicit ScramServer(Mechanism mechanism) : mechanism_(mechanism) {}

  Result<ScramUser, Rejection> read_client_first(std::string_view message);
  // For an unknown user pass a credential without keys: the exchange then fails where a wrong password would.
  std::string server_first(ScramCredential credential, std::string_view nonce);
  // Verifies the proof. Returns the server's final message.
  Result<std::string, Rejection> read_client_final(std::string_view message) const;

 private:
  Mechanism mechanism_;
  std::string user_;
  std::string gs2_header_;
  std::string client_nonce_;
  std::string nonce_;
  std::string transcript_;
  ScramCredential credential_;
};

// Call the four methods once each, in order.
class ScramClient {
 public:
  ScramClient(Mechanism mechanism, std::string nonce) : mechanism_(mechanism), nonce_(std::move(nonce)) {}

  std::string client_first(const ScramUser& user);
  Result<ScramParameters> read_server_first(std::string_view message);
  std::string client_final(std::string_view salted_password);
  Result<void> read_server_final(std::string_view message) const;

 private:
  Mechanism mechanism_;
  std::string nonce_;
  std::string transcript_;
  std::string server_signature_;
};

// Decodes =2C and =3D. Returns nothing for an empty, overlong or malformed name.
std::optional<std::string> decode_sasl_name(std::string_view text);

}  // namespace highwater::sasl
