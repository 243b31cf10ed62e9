#include "mirror/cli/source_file.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "client/internal/settings.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/io/tls/client_pem.h"
#include "common/machines/sasl/jaas.h"
#include "common/program/text_file.h"
#include "connect/api/config.h"
#include "toolkit/framework/properties_file.h"

namespace highwater::mirror_cli {
namespace {

constexpr std::string_view registry_prefix = "schema.registry.";

// A value that cannot contain quotes or a semicolon loses them, as in our clients.
std::string word_of(const Properties& settings, std::string_view key) { return SettingReader(settings).word(key, ""); }

bool is_connection_key(std::string_view key) {
  constexpr std::string_view beginnings[] = {
      "bootstrap.servers", "security.protocol", "ssl.",      "sasl.",      "client.id",
      "client.rack",       "connections.",      "metadata.", "reconnect.", "request.timeout.ms",
      "socket.connection."};
  return std::ranges::any_of(beginnings, [&](std::string_view beginning) { return key.starts_with(beginning); });
}

bool has_reference(const Properties& settings) {
  return std::ranges::any_of(settings, [](const auto& entry) { return entry.second.contains("${"); });
}

// Java takes a relative path from the working directory. Downloaded stores usually lie beside the file.
std::string locate(const std::string& file, const std::string& location) {
  const std::string beside = file.substr(0, file.rfind('/') + 1) + location;
  const bool is_beside = !location.empty() && !location.starts_with('/') && access(location.c_str(), F_OK) != 0 &&
                         access(beside.c_str(), F_OK) == 0;
  return is_beside ? beside : location;
}

class SourceReader {
 public:
  SourceReader(const std::string& path, Properties settings) : path_(path), settings_(std::move(settings)) {}

  Result<SourceFile> read() {
    HW_TRY(refuse_placeholders());
    for (const char* key : {"sasl.jaas.config", "basic.auth.user.info", "schema.registry.basic.auth.user.info"})
      if (connect::trimmed_value(settings_, key).find_first_of("\"'") == 0) settings_[key] = word_of(settings_, key);
    take_registry_keys();
    HW_TRY(take_connection_keys());
    HW_TRY(embed_stores(file_.cluster));
    HW_TRY(check_security());
    if (const auto embedded = embed_stores(file_.registry); !embedded)
      return failure("of the registry: " + embedded.error().text);
    Properties registry;
    for (auto& [key, value] : file_.registry) registry[std::string(registry_prefix) + key] = std::move(value);
    file_.registry = std::move(registry);
    return std::move(file_);
  }

 private:
  Result<void> refuse_placeholders() const {
    for (const auto& [key, value] : settings_)
      if (value.contains("{{ ") && value.contains(" }}"))
        return failure(key + " still has a placeholder in {{ }}; fill it in, or remove the line");
    return {};
  }

  void take_registry_keys() {
    Properties registry = connect::take_prefix(settings_, registry_prefix);
    for (const std::string_view prefix : {"basic.auth.", "bearer.auth."})
      for (auto& [key, value] : connect::take_prefix(settings_, prefix))
        registry.emplace(std::string(prefix) + key, std::move(value));
    const std::string login_source = word_of(registry, "basic.auth.credentials.source");
    registry.erase("basic.auth.credentials.source");
    if (const auto login = sasl::parse_jaas_config(connect::trimmed_value(settings_, "sasl.jaas.config"));
        login && login_source == "SASL_INHERIT")
      registry["basic.auth.user.info"] = login->option("username") + ':' + login->option("password");
    if (registry.contains("url")) registry["url"] = word_of(registry, "url");
    if (!word_of(registry, "url").empty()) {
      file_.registry = std::move(registry);
    } else if (!registry.empty()) {
      file_.warnings.emplace_back("Schemas are not copied, because schema.registry.url is not set");
    }
  }

  Result<void> take_connection_keys() {
    for (const char* key : {"bootstrap.servers", "security.protocol", "sasl.mechanism"})
      if (settings_.contains(key)) settings_[key] = word_of(settings_, key);
    if (word_of(settings_, "bootstrap.servers").empty())
      return failure("bootstrap.servers is missing; add it, or use --source-server HOST:PORT");
    const std::string protocol = lower_case(word_of(settings_, "security.protocol"));
    std::vector<std::string_view> unused;
    std::size_t unknown = 0;
    for (const auto& [key, value] : settings_) {
      const bool is_security_key = key.starts_with("ssl.") || key.starts_with("sasl.");
      if (is_security_key && protocol.empty()) return failure(key + " is set, but security.protocol is not");
      if (const auto sentence = client::unknown_setting(key)) {
        // The second line of a value that was wrapped reads as a key, and may be a password.
        if (!client::similar_setting(key).empty()) {
          file_.warnings.push_back(*sentence);
        } else {
          ++unknown;
        }
      } else if (!is_connection_key(key) || (is_security_key && !protocol.contains(key.substr(0, key.find('.'))))) {
        unused.push_back(key);
      } else {
        file_.cluster[key] = trimmed(value);
      }
    }
    if (!unused.empty()) file_.warnings.push_back(fmt::format("A mirror does not use {}", fmt::join(unused, ", ")));
    if (unknown > 0)
      file_.warnings.push_back(fmt::format("{} of the file's lines are not Kafka client settings", unknown));
    return {};
  }

  // Keytabs, tokens and the values of references are the worker's.
  Result<void> check_security() const {
    const std::string mechanism = word_of(file_.cluster, "sasl.mechanism");
    if (mechanism == "GSSAPI" || mechanism == "OAUTHBEARER" || has_reference(file_.cluster)) return {};
    SettingReader reader(file_.cluster);
    link::Security security;
    client::read_security(reader, security);
    if (!reader.wrong()) return {};
    const WrongSetting wrong = *reader.wrong();
    return failure(wrong.reason.empty() ? fmt::format("{} must be one of {}", wrong.key, wrong.choices) : wrong.reason);
  }

  Result<void> embed_stores(Properties& settings) const {
    for (const std::string prefix : {"ssl.truststore.", "ssl.keystore."}) {
      Properties store;
      for (const auto& [key, value] : settings)
        if (key.starts_with(prefix) || (prefix == "ssl.keystore." && key == "ssl.key.password")) store[key] = value;
      if (store.empty() || has_reference(store)) continue;
      for (const std::string& key : {prefix + "location", prefix + "type"})
        if (store.contains(key)) store[key] = word_of(store, key);
      if (store.contains(prefix + "location")) store[prefix + "location"] = locate(path_, store[prefix + "location"]);
      HW_ASSIGN(const io::tls::ClientPem pem, io::tls::load_client_pem(io::tls::Settings(store)));
      for (const char* name : {"location", "password", "type"}) settings.erase(prefix + name);
      if (!pem.trusted.empty()) settings["ssl.truststore.certificates"] = pem.trusted;
      if (!pem.key.empty()) {
        settings.erase("ssl.key.password");
        settings["ssl.keystore.key"] = pem.key;
        settings["ssl.keystore.certificate.chain"] = pem.certificate;
      }
      if (!pem.trusted.empty() || !pem.key.empty()) settings[prefix + "type"] = "PEM";
    }
    return {};
  }

  const std::string& path_;
  Properties settings_;
  SourceFile file_;
};

}  // namespace

Result<SourceFile> read_source_file(const std::string& path, const std::optional<std::string>& servers) {
  HW_ASSIGN(const std::string text, program::read_text_file(path == "-" ? "/dev/stdin" : path));
  auto written = parse_properties(text, is_utf8(text) ? TextEncoding::utf_8 : TextEncoding::latin_1);
  if (!written) return failure(fmt::format("{}: {}.", path, written.error().text));
  for (const char* key : {"ssl.key.location", "ssl.certificate.location"})
    if (written->contains(key)) (*written)[key] = locate(path, word_of(*written, key));
  auto settings = tools::resolve_settings(*written);
  if (!settings) return failure(fmt::format("{}: {}.", path, settings.error().text));
  if (servers) (*settings)["bootstrap.servers"] = *servers;
  auto file = SourceReader(path, std::move(*settings)).read();
  if (!file) return failure(fmt::format("{}: {}.", path, file.error().text));
  return file;
}

}  // namespace highwater::mirror_cli
