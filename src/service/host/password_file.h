// Users and passwords in a file, in the formats of Jetty's and of Kafka Connect's PropertyFileLoginModule.
#pragma once

#include <highwater/client.h>

#include <cstdint>
#include <map>
#include <mutex>

#include "common/foundation/base/log.h"
#include "service/host/settings.h"

namespace highwater::services {

struct PasswordFileSettings {
  enum class Format : std::uint8_t {
    jetty,    // NAME: PASSWORD[,ROLE...]
    connect,  // NAME: PASSWORD
  };

  std::string path;
  Format format = Format::jetty;
  std::vector<std::string> roles;  // a user needs one of them; "*" stands for any. Empty: no role is needed

  // Nothing if no file is named. `cluster` tells whether the brokers could check the passwords instead.
  static std::optional<PasswordFileSettings> read(Settings& settings, const kafka::Config& cluster);
};

// Thread-safe.
class PasswordFile {
 public:
  enum class Verdict : std::uint8_t { accepted, rejected, lacks_role };

  explicit PasswordFile(PasswordFileSettings settings) : settings_(std::move(settings)) {}

  // Fails if the file cannot be read, or has an entry that cannot be used.
  Result<void> load();
  // Returns true if the users were replaced. Unusable entries are left out; an unreadable file changes nothing. A
  // change counts once two calls have read the same, so that a file that is being written ends no login.
  bool reload_if_changed(const Logger& log);
  // Takes as long as the password's hash function.
  Verdict check(std::string_view user, const std::string& password) const;

 private:
  struct Account {
    enum class Scheme : std::uint8_t { plain, md5, crypt };

    Scheme scheme = Scheme::plain;
    std::string secret;
    bool has_role = true;

    static Result<Account> parse(std::string_view value, const PasswordFileSettings& settings);
    bool matches(const std::string& password) const;
  };

  // Returns the problems of single entries.
  Result<std::vector<std::string>> apply(std::string_view content);

  PasswordFileSettings settings_;
  Result<std::string> applied_, last_read_;  // only load() and reload_if_changed() use these
  mutable std::mutex mutex_;
  std::map<std::string, Account, std::less<>> accounts_;
};

}  // namespace highwater::services
