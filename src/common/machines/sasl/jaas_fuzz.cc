// JAAS strings and files, JVM options and Kerberos rules. Any text is parsed or refused with a cause, and a parsed
// login module survives being written and parsed again.
#include "common/foundation/base/check.h"
#include "common/machines/sasl/jaas.h"
#include "common/machines/sasl/kerberos_names.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {
namespace {

std::string in_quotes(std::string_view text) {
  std::string result = "\"";
  for (const char c : text) {
    if (std::string_view("\"\\\r\n").contains(c)) result += '\\';
    result += c;
  }
  return result + '"';
}

void check_round_trip(const sasl::LoginModule& entry) {
  std::string text = in_quotes(entry.class_name) + " required";
  for (const auto& [name, value] : entry.options) text += ' ' + in_quotes(name) + '=' + in_quotes(value);
  const auto again = sasl::parse_jaas_config(text + ';');
  HW_CHECK(again && again->class_name == entry.class_name && again->options == entry.options);
}

}  // namespace

static void run(ByteView input) {
  const std::string_view text = as_text(input);
  if (const auto entry = sasl::parse_jaas_config(text)) {
    check_round_trip(*entry);
  } else {
    HW_CHECK(entry.error().text.starts_with("line "));
  }
  if (const auto file = sasl::parse_jaas_file(text, sasl::parse_system_properties(text.substr(0, 64)))) {
    for (const auto& [name, modules] : *file)
      for (const sasl::LoginModule& entry : modules) check_round_trip(entry);
  }
  if (const auto names = sasl::KerberosNames::parse({std::string(text)}, "R"))
    HW_CHECK(!names->user_of("app/host@R").value_or("").contains('@'));
}

static std::vector<Input> seeds() {
  std::vector<Input> all;
  for (const std::string_view text :
       {R"(a.B required u="x\"\101\n" v='y' w=true /* c */;)",
        "// -Dd=e\nKafkaServer { A optional k=\"${d}${/}\"; B required; };", "RULE:[2:$1@$0](.*@R)s/(.*)@.*/$1/g/L"})
    all.emplace_back(text.begin(), text.end());
  return all;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
