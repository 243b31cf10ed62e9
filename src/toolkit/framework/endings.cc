#include "toolkit/framework/endings.h"

#include "toolkit/framework/console.h"
#include "toolkit/framework/kafka_version.h"

namespace highwater::tools {

int tell_usage(OptionRules rules, std::string_view sentence) {
  complain("{}\n{}", sentence, options_text(rules));
  return failed;
}

int tell_thrown(const Refusal& refusal) {
  if (refusal.type == terse_type) {
    complain("{}\n", refusal.text);
    return failed;
  }
  complain("{}\n{}\n", refusal.text, refusal.as_thrown());
  return failed;
}

int tell_refusal(OptionRules rules, const Refusal& refusal) {
  return refusal.type.empty() ? tell_usage(rules, refusal.text) : tell_thrown(refusal);
}

std::optional<int> help_or_version(const Options& options, std::string_view purpose) {
  if (options.given_none() || options.has("help")) return tell_usage(options.rules(), purpose);
  if (!options.has("version")) return std::nullopt;
  say("{}\n", kafka_version);
  return success;
}

}  // namespace highwater::tools
