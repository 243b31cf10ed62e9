#include "common/auth/providers/config_providers.h"

#include <doctest/doctest.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "common/auth/providers/references.h"

namespace highwater::auth {
namespace {

using enum ReferenceSource;

struct Secrets {
  Secrets() {
    REQUIRE(mkdtemp(folder.data()) != nullptr);
    std::filesystem::create_directory(folder + "/in");
    std::ofstream(folder + "/in/store") << "word=wat\xC3\xA9r\nagain=${env:HIGHWATER_TEST_WORD}\n";
    std::ofstream(folder + "/in/word") << "whole";
    std::ofstream(folder + "/in/latin") << "word=\xE9";
    std::ofstream(folder + "/inner") << "word=outside";
    setenv("HIGHWATER_TEST_WORD", "seven", 1);
  }
  ~Secrets() { std::filesystem::remove_all(folder); }

  std::string at(const std::string& name, const std::string& path, const std::string& key) const {
    return "${" + name + ":" + folder + path + ":" + key + "}";
  }

  std::string folder = "/tmp/highwater_providers_XXXXXX";
};

Properties declaring(const std::string& kind, const std::string& parameter = "", const std::string& value = "") {
  Properties declarations{
      {"config.providers", "other, p"},
      {"config.providers.p.class", "org.apache.kafka.common.config.provider." + kind + "ConfigProvider"}};
  if (!parameter.empty()) declarations["config.providers.p.param." + parameter] = value;
  return declarations;
}

// The value, or "!" and the failure.
std::string outcome(const Properties& declarations, const std::string& value, ReferenceSource source = server_file) {
  const auto providers = ConfigProviders::read(declarations, source);
  if (!providers) return "!" + providers.error().text;
  const auto resolved = providers->resolve("k", value);
  return resolved ? resolved->text : "!" + resolved.error().text;
}

}  // namespace

TEST_CASE_FIXTURE(Secrets, "the class selects the provider, whatever its name") {
  CHECK(outcome(declaring("File"), "<" + at("p", "/in/store", "word") + ">") == "<wat\xC3\xA9r>");
  CHECK(outcome(declaring("Directory"), at("p", "/in", "word")) == "whole");
  CHECK(outcome(declaring("EnvVar"), "${p:HIGHWATER_TEST_WORD}${p::HIGHWATER_TEST_WORD}") == "sevenseven");
  CHECK(outcome({{"config.providers", "file"}, {"config.providers.file.class", "EnvVarConfigProvider"}},
                "${file:HIGHWATER_TEST_WORD}") == "seven");
  CHECK(outcome(declaring("Vault"), "").starts_with("!config.providers.p.class: Highwater cannot run"));
}

TEST_CASE_FIXTURE(Secrets, "other text stays, and so do references in a resolved value") {
  for (const char* text : {"${topic}", "${vault:k}", "${env:HOME", "$env:HOME}", "${a${env:HOME}", "}${"})
    CHECK(outcome({}, text) == text);
  CHECK(outcome({}, at("file", "/in/store", "again")) == "${env:HIGHWATER_TEST_WORD}");
}

TEST_CASE_FIXTURE(Secrets, "a reference that cannot be resolved fails with its key and its cause") {
  const std::pair<std::string, std::string> cases[] = {
      {"${env:HIGHWATER_TEST_UNSET}", "HIGHWATER_TEST_UNSET is not set"},
      {"${env:path:HIGHWATER_TEST_WORD}", "expected ${env:VARIABLE}"},
      {"${file:word}", "expected ${file:PATH:KEY}"},
      {at("file", "/none", "word"), "/none"},
      {at("file", "/in/store", "user"), "does not have the key user"},
      {at("file", "/in/latin", "word"), "not UTF-8"},
      {at("file", std::string("/in/store\0", 10), "word"), "zero byte"},
      {at("directory", "/in", "latin"), "not UTF-8"},
      {at("directory", "/in", "."), "not a regular file"},
      {at("directory", "", "in/word"), "expected ${directory:DIRECTORY:FILE}"},
      {"${other:k}", "config.providers.other.class"},
      {"${unlisted:k}", "must be declared"}};
  Properties declarations = declaring("File");
  declarations["config.providers.unlisted.class"] = "EnvVarConfigProvider";
  for (const auto& each : cases) {
    const std::string text = outcome(declarations, each.first);
    CHECK_MESSAGE((text.starts_with("!cannot resolve a reference in k: ") && text.contains(each.second)), text);
  }
}

TEST_CASE_FIXTURE(Secrets, "allowed paths hold against dots, links and longer names") {
  std::filesystem::create_symlink(folder + "/inner", folder + "/in/link");
  const Properties files = declaring("File", "allowed.paths", "/none, " + folder + "/in");
  CHECK(outcome(files, at("p", "/in/store", "word")) == "wat\xC3\xA9r");
  for (const char* path : {"/inner", "/in/../inner", "/in/link", "/in/none/../link"})
    CHECK(outcome(files, at("p", path, "word")).contains("allowed.paths does not allow"));
  const Properties directories = declaring("Directory", "allowed.paths", folder + "/in");
  CHECK(outcome(directories, at("p", "/in", "word")) == "whole");
  CHECK(outcome(directories, at("p", "/in", "link")).contains("allowed.paths does not allow"));
  CHECK(outcome(declaring("File", "allowed.paths", ""), at("p", "/inner", "word")) == "outside");
}

TEST_CASE_FIXTURE(Secrets, "the pattern must match the whole name of a variable") {
  const auto with = [](const char* pattern) {
    return outcome(declaring("EnvVar", "allowlist.pattern", pattern), "${p:HIGHWATER_TEST_WORD}");
  };
  CHECK(with("HIGHWATER_.*") == "seven");
  CHECK(with("HIGHWATER").contains("does not allow the variable"));
  CHECK(with("").contains("does not allow the variable"));
  CHECK(with("(").starts_with("!config.providers.p.param.allowlist.pattern: "));
}

TEST_CASE_FIXTURE(Secrets, "only the file of a server has providers that it does not declare") {
  const std::string reference = "${env:HIGHWATER_TEST_WORD}";
  CHECK(outcome({}, reference, server_file) == "seven");
  CHECK(outcome({}, reference, client) == reference);
  CHECK(outcome({}, reference, broker_request).contains("in the server's properties file"));
  CHECK(outcome({}, reference, connector).contains("in the server's properties file"));
  const Properties declared{{"config.providers", "env"}};
  CHECK(outcome(declared, reference, client) == "seven");
  CHECK(outcome(declared, reference, broker_request) == "seven");
  CHECK(outcome(declared, reference, connector).contains("allowlist.pattern"));
  CHECK(outcome(declaring("File"), at("p", "/inner", "word"), connector).contains("allowed.paths"));
}

TEST_CASE_FIXTURE(Secrets, "a request can neither block on a pipe nor cause unbounded work") {
  REQUIRE(mkfifo((folder + "/pipe").c_str(), 0600) == 0);
  CHECK(outcome(declaring("File"), at("p", "/pipe", "word"), broker_request).contains("not a regular file"));
  std::string many;
  for (int count = 0; count < 101; ++count) many += at("p", "/in", "word");
  CHECK(outcome(declaring("Directory"), many, broker_request).contains("more than 100 references"));
  CHECK(outcome(declaring("Directory"), many).size() == 505);
  std::ofstream(folder + "/in/word") << std::string(1 << 20, 'x');
  CHECK(outcome(declaring("Directory"), many).contains("larger than 16 MiB"));
}

TEST_CASE_FIXTURE(Secrets, "the system property limits the providers of clients") {
  setenv("KAFKA_OPTS",
         "-Dorg.apache.kafka.automatic.config.providers=org.apache.kafka.common.config.provider.EnvVarConfigProvider",
         1);
  CHECK(outcome(declaring("EnvVar"), "${p:HIGHWATER_TEST_WORD}", client) == "seven");
  CHECK(outcome(declaring("File"), "", client).contains("FileConfigProvider is not listed"));
  CHECK(outcome(declaring("File"), "", server_file).empty());
  unsetenv("KAFKA_OPTS");
}

TEST_CASE_FIXTURE(Secrets, "no declaration is left for a client to use a second time") {
  Properties settings = declaring("EnvVar", "allowlist.pattern", ".*");
  settings["k"] = "${p:HIGHWATER_TEST_WORD}";
  CHECK(resolve_client_settings(settings).value() == Properties{{"k", "seven"}});
  Properties file{{"k", "${p:HIGHWATER_TEST_WORD}"}, {"producer.word", at("file", "/inner", "word")}};
  for (const auto& [key, value] : settings) file["producer." + key] = value;
  CHECK(resolve_service_file(file).value() ==
        Properties{{"k", "${p:HIGHWATER_TEST_WORD}"}, {"producer.k", "seven"}, {"producer.word", "outside"}});
}

}  // namespace highwater::auth
