// References such as ${NAME:PATH:KEY} in configuration values, and the providers that `config.providers` declares for
// them (KIP-297, KIP-421, KIP-887, KIP-993). Kafka's file, directory and environment providers are built in; the class
// selects one, or the name if there is no class. Unlike in Kafka, a reference that cannot be resolved is a failure: as
// text it could become a password. Kafka: AbstractConfig, ConfigTransformer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/properties.h"
#include "common/foundation/regex/regex.h"

namespace highwater::auth {

inline constexpr std::string_view providers_key = "config.providers";

// `config.providers` or a key below it.
bool is_provider_key(std::string_view key);

// Who writes the references. It decides what they may read.
enum class ReferenceSource : std::uint8_t {
  server_file,     // the names file, directory and env need no declaration
  client,          // only declared providers, and those that -Dorg.apache.kafka.automatic.config.providers allows
  broker_request,  // only declared providers, regular files, and 100 references in a value
  connector,       // the same, and a provider without its parameter reads nothing
};

struct ResolvedValue {
  struct Substitution {
    std::size_t start;  // in `text`
    std::size_t size;
    std::string reference;
  };
  std::string text;
  std::vector<Substitution> substitutions;
};

// Immutable once it is set up, and then thread-safe. No failure quotes what a provider has read.
class ConfigProviders {
 public:
  static constexpr std::size_t value_bytes_max = 16 << 20;

  ConfigProviders() = default;
  // Fails for a class that is not built in, and for a malformed pattern. Reads no file.
  static Result<ConfigProviders> read(const Properties& declarations, ReferenceSource source);
  // Makes references fail that name a provider of `declarations` which this object lacks.
  void refuse_names_of(const Properties& declarations);

  // Whether the key is part of a declaration and has an effect.
  bool uses(std::string_view key) const;
  // Blocks on files. Other text in ${...}, such as ${topic}, stays, and so do references in what a provider returns.
  Result<ResolvedValue> resolve(std::string_view key, std::string_view value) const;

 private:
  enum class Kind : std::uint8_t { undeclared, file, directory, env };
  struct Provider {
    Kind kind = Kind::undeclared;
    std::string limit_key;                          // allowed.paths or allowlist.pattern, with its prefix
    std::optional<std::vector<std::string>> paths;  // no value: all
    std::optional<Regex> variables;                 // no value: all
  };

  Result<void> declare(const std::string& name, const Properties& declarations);
  bool is_for_requests() const;
  Result<std::string> look_up(std::string_view name, const Provider& provider, std::string_view address) const;
  Result<std::string> read_file(const Provider& provider, const std::string& path) const;

  ReferenceSource source_ = ReferenceSource::client;
  std::map<std::string, Provider, std::less<>> providers_;
};

}  // namespace highwater::auth
