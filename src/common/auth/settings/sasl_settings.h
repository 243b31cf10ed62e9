// The settings of one SASL mechanism, for a client or for one listener of a node, and its JAAS login module. Reading
// may block on the JAAS file. Kafka: JaasContext, ChannelBuilders.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/properties.h"
#include "common/machines/sasl/jaas.h"
#include "common/machines/sasl/mechanism.h"

namespace highwater::auth {

// Amazon MSK's own mechanism, which only clients have.
inline constexpr std::string_view msk_mechanism = "AWS_MSK_IAM";

// Splits at commas and drops blanks and empty items.
std::vector<std::string> split_list(std::string_view text);

class SaslSettings {
 public:
  // `listener` is empty for a client. `values` outlives the settings. Fails for a missing or malformed JAAS entry, a
  // number out of range, and any Java class whose behaviour is not built in.
  static Result<SaslSettings> read(const Properties& values, std::string_view listener, sasl::Mechanism mechanism);

  // Whether a client logs in with an IAM identity: by AWS_MSK_IAM, or by OAUTHBEARER with the handler of AWS's library.
  static bool selects_msk(const Properties& values);
  // For such a client, which may name the classes of that library. mechanism() tells only whether it is OAUTHBEARER.
  static Result<SaslSettings> read_for_msk(const Properties& values);

  // Fails if the key, with any prefix, selects a Java class for SASL whose behaviour is not built in.
  static Result<void> check_class(std::string_view key, std::string_view name);

  sasl::Mechanism mechanism() const { return mechanism_; }
  const sasl::LoginModule& login_module() const { return login_module_; }

  // A node's key is looked up with the prefix of listener and mechanism, with that of the listener, and bare.
  std::string text(std::string_view key, std::string_view fallback = {}) const;
  // For the keys in the table of numbers, which has their defaults.
  double number(std::string_view key) const;
  Duration milliseconds(std::string_view key) const {
    return Duration::from_ms(static_cast<std::int64_t>(number(key)));
  }
  // The name of a configured Java class without its package; empty if the key is not set.
  std::string simple_class_name(std::string_view key) const;
  std::string system_property(std::string_view name) const;

  // A failure that begins with where the login module was found.
  std::unexpected<Failure> jaas_failure(std::string_view what) const;

 private:
  SaslSettings(const Properties& values, std::string_view listener, sasl::Mechanism mechanism);
  Result<void> check_values() const;
  Result<void> find_login_module(std::string_view mechanism, const std::string& wanted);
  Result<std::vector<sasl::LoginModule>> read_jaas_section(const std::string& path);

  const Properties* values_;
  std::string listener_;               // lower case
  std::vector<std::string> prefixes_;  // most specific first
  sasl::Mechanism mechanism_;
  bool is_for_msk_ = false;
  Properties system_properties_;
  sasl::LoginModule login_module_;
  std::string jaas_origin_;
};

}  // namespace highwater::auth
