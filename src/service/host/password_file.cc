#include "service/host/password_file.h"

#include <crypt.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <memory>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/secrets.h"
#include "common/http/message.h"
#include "common/io/linux/identity/local_sources.h"
#include "common/machines/sasl/jaas.h"
#include "common/machines/sasl/text.h"
#include "service/host/client_settings.h"

namespace highwater::services {
namespace {

using Format = PasswordFileSettings::Format;

constexpr std::string_view connect_package = "org.apache.kafka.connect.rest.basic.auth.extension.";

// The start scripts of the replaced products each pass their own variable to the JVM.
Properties jvm_properties() {
  std::string options = io::java_options();
  for (const char* name : {"SCHEMA_REGISTRY_OPTS", "KAFKAREST_OPTS", "KSQL_OPTS", "CONTROL_CENTER_OPTS"})
    options += ' ' + io::environment_variable(name).value_or("");
  return sasl::parse_system_properties(options);
}

Result<PasswordFileSettings> read_jaas_entry(const std::string& section) {
  Properties system = jvm_properties();
  std::string_view path = system["java.security.auth.login.config"];
  sasl::consume(path, "=");
  sasl::consume(path, "file:");
  if (path.empty()) return failure("no JAAS file is named by -Djava.security.auth.login.config in KAFKA_OPTS");
  HW_ASSIGN(const std::string content, io::read_credential_file(std::string(path)));
  auto sections = sasl::parse_jaas_file(content, system);
  if (!sections) return failure(fmt::format("JAAS file {}: {}", path, sections.error().text));
  const std::vector<sasl::LoginModule>& modules = (*sections)[section];
  if (modules.size() == 1 && modules[0].class_name.ends_with(".PropertyFileLoginModule")) {
    const std::string file = modules[0].option("file");
    if (!file.empty() && modules[0].class_name.starts_with(connect_package))
      return PasswordFileSettings{file, Format::connect};
    if (!file.empty() && modules[0].class_name.starts_with("org.eclipse.jetty.")) return PasswordFileSettings{file};
  }
  return failure(fmt::format("the JAAS file {} needs a section {} with one PropertyFileLoginModule and its option file",
                             path, section));
}

// Groups of four digits in base 36, or a U and such a group for a byte above 127. Jetty: Password.deobfuscate.
std::optional<std::string> deobfuscate(std::string_view text) {
  std::string password;
  for (; !text.empty(); text.remove_prefix(4)) {
    const bool is_high = sasl::consume(text, "U");
    unsigned value = 0;
    if (text.size() < 4 || std::from_chars(text.data(), text.data() + 4, value, 36).ptr != text.data() + 4)
      return std::nullopt;
    password += static_cast<char>(is_high ? value >> 8 : (value / 256 + value % 256 - 254) / 2);
  }
  return password;
}

std::string md5_hex(std::string_view text) {
  std::array<unsigned char, 16> digest{};
  if (EVP_Digest(text.data(), text.size(), digest.data(), nullptr, EVP_md5(), nullptr) != 1) return {};
  std::string hex;
  for (const unsigned char byte : digest) hex += fmt::format("{:02x}", byte);
  return hex;
}

std::string crypt_hash(const std::string& password, const std::string& setting) {
  const auto data = std::make_unique<crypt_data>();
  const char* hash = crypt_rn(password.c_str(), setting.c_str(), data.get(), sizeof(crypt_data));
  return hash == nullptr ? "" : hash;
}

// Read as a plain password, the hash itself would log in.
bool looks_hashed(std::string_view text) {
  return (text.starts_with('$') && std::ranges::count(text, '$') >= 3) || text.starts_with("{SHA}") ||
         text.starts_with("{SSHA}") || text.starts_with("MD:");
}

bool is_same_read(const Result<std::string>& left, const Result<std::string>& right) {
  return left && right ? *left == *right : !left && !right;
}

}  // namespace

std::optional<PasswordFileSettings> PasswordFileSettings::read(Settings& settings, const kafka::Config& cluster) {
  const bool has_cluster_login = security_protocol(cluster).contains("sasl");
  constexpr std::string_view method_key = "authentication.method", extension_key = "rest.extension.classes";
  const auto peek = [&](std::string_view key) {
    return settings.all().contains(key) ? trimmed(settings.all().find(key)->second) : "";
  };
  std::string_view key = "highwater.login.password.file";
  Result<PasswordFileSettings> found = PasswordFileSettings{settings.text(key)};
  const bool has_extension = peek(extension_key) == std::string(connect_package) + "BasicAuthSecurityRestExtension";
  if (has_extension) settings.find(extension_key);
  if (!found->path.empty()) {
    if (has_extension) found->format = Format::connect;
  } else if (has_extension) {
    key = extension_key;
    found = read_jaas_entry("KafkaConnect");
  } else if (http::equals_ignoring_case(peek(method_key), "BASIC")) {
    // With SASL, BASIC alone means the cluster's users. Only a file has roles.
    const std::string_view roles = peek("authentication.roles");
    if (has_cluster_login && (roles.empty() || roles == "**")) return std::nullopt;
    key = has_cluster_login ? "authentication.roles" : method_key;
    found = read_jaas_entry(settings.text("authentication.realm"));
  } else {
    return std::nullopt;
  }
  if (!found) {
    const std::string_view other =
        has_cluster_login ? "roles need a password file, so use ACLs for users who log in with Kafka credentials"
                          : "the cluster can check logins only if security.protocol is "
                            "SASL_SSL or SASL_PLAINTEXT";
    settings.reject(key, fmt::format("there is no password file (highwater.login.password.file): {}; {}",
                                     found.error().text, other));
    return std::nullopt;
  }
  found->roles = settings.list("authentication.roles");
  if (std::ranges::count(found->roles, "**") > 0) found->roles.clear();
  return std::move(*found);
}

Result<PasswordFile::Account> PasswordFile::Account::parse(std::string_view value,
                                                           const PasswordFileSettings& settings) {
  const bool is_jetty = settings.format == Format::jetty;
  const std::size_t comma = is_jetty ? std::min(value.find(','), value.size()) : value.size();
  const auto is_wanted = [&](std::string_view role) {
    return std::ranges::count(settings.roles, role) + std::ranges::count(settings.roles, "*") > 0;
  };
  Account account{.has_role =
                      settings.roles.empty() || std::ranges::any_of(http::split_list(value.substr(comma)), is_wanted)};
  std::string_view text = is_jetty ? trimmed(value.substr(0, comma)) : value;
  if (is_jetty && sasl::consume(text, "OBF:")) {
    account.secret = deobfuscate(text).value_or("");
  } else if (is_jetty && sasl::consume(text, "MD5:")) {
    account.scheme = Scheme::md5;
    if (text.size() == 32) account.secret = http::to_lower(text);
  } else if ((is_jetty && sasl::consume(text, "CRYPT:")) || looks_hashed(text)) {
    account.scheme = Scheme::crypt;
    account.secret = text;
    const int salt = crypt_checksalt(account.secret.c_str());
    if (salt == CRYPT_SALT_INVALID || salt == CRYPT_SALT_METHOD_DISABLED)
      return failure("the hash is not in a crypt(3) format; create it with openssl passwd -6 or htpasswd -B");
  } else {
    account.secret = text;
  }
  if (account.secret.empty()) return failure("the password is empty or malformed");
  return account;
}

bool PasswordFile::Account::matches(const std::string& password) const {
  if (scheme == Scheme::plain) return crypto::equal_secrets(password, secret);
  return crypto::equal_secrets(scheme == Scheme::md5 ? md5_hex(password) : crypt_hash(password, secret), secret);
}

Result<std::vector<std::string>> PasswordFile::apply(std::string_view content) {
  const auto entries = parse_properties(content, is_utf8(content) ? TextEncoding::utf_8 : TextEncoding::latin_1);
  if (!entries) return failure(fmt::format("{}: {}", settings_.path, entries.error().text));
  decltype(accounts_) accounts;
  std::vector<std::string> problems;
  for (const auto& [user, value] : *entries) {
    if (auto account = Account::parse(value, settings_)) {
      accounts.emplace(user, std::move(*account));
    } else {
      problems.push_back(fmt::format("{}: user {}: {}", settings_.path, printable(user), account.error().text));
    }
  }
  const std::lock_guard lock(mutex_);
  accounts_ = std::move(accounts);
  return problems;
}

Result<void> PasswordFile::load() {
  HW_ASSIGN(const std::string content, io::read_credential_file(settings_.path));
  HW_ASSIGN(const std::vector<std::string> problems, apply(content));
  if (!problems.empty()) return failure(problems.front());
  applied_ = last_read_ = content;
  return {};
}

bool PasswordFile::reload_if_changed(const Logger& log) {
  const Result<std::string> before = std::exchange(last_read_, io::read_credential_file(settings_.path));
  if (!is_same_read(before, last_read_) || is_same_read(applied_, last_read_)) return false;
  applied_ = last_read_;
  const auto problems = applied_ ? apply(*applied_) : std::unexpected(applied_.error());
  if (!problems) {
    log.error("Keeping the previous users: {}", problems.error().text);
    return false;
  }
  for (const std::string& problem : *problems) log.error("{}. This user cannot log in", problem);
  log.info("Reloaded the password file {}", settings_.path);
  return true;
}

PasswordFile::Verdict PasswordFile::check(std::string_view user, const std::string& password) const {
  std::unique_lock lock(mutex_);
  if (accounts_.empty()) return Verdict::rejected;
  const auto found = accounts_.find(user);
  const bool is_known = found != accounts_.end();
  const Account account = (is_known ? found : accounts_.begin())->second;  // so that an unknown name takes as long
  lock.unlock();
  if (!account.matches(password) || !is_known) return Verdict::rejected;
  return account.has_role ? Verdict::accepted : Verdict::lacks_role;
}

}  // namespace highwater::services
