#include "connect/runtime/config/unknown_keys.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/nearest_word.h"
#include "common/http/message.h"

namespace highwater::connect {
namespace {

// If a key with one of these in its name is ignored, data is exposed, lost or sent elsewhere.
constexpr std::string_view protective_words[] = {"include.list",
                                                 "exclude",
                                                 "whitelist",
                                                 "blacklist",
                                                 "mask",
                                                 "transforms",
                                                 "predicate",
                                                 "negate",
                                                 "query",
                                                 "ssl",
                                                 "tls",
                                                 "security",
                                                 "auth",
                                                 "user",
                                                 "credentials",
                                                 "access.key",
                                                 "role",
                                                 "sse",
                                                 "acl",
                                                 "proxy",
                                                 ".url",
                                                 "exactly.once",
                                                 "deadletterqueue.topic.name",
                                                 "slot.name",
                                                 "publication.name",
                                                 "pk.",
                                                 "primary.key",
                                                 "insert.mode",
                                                 "write.method",
                                                 "delete.enabled",
                                                 "restricted"};

bool protects(const ConfigKey& key) {
  // Without a required key the configuration is refused anyway, and the error should point to the misspelling.
  return key.type == KeyType::password || key.default_value == &required[0] || key.name == "include" ||
         std::ranges::any_of(protective_words, [&](std::string_view word) { return key.name.contains(word); });
}

std::string with_dots(std::string_view key) {
  std::string text = http::to_lower(key);
  std::ranges::replace_if(text, [](char letter) { return letter == '_' || letter == '-'; }, '.');
  return text;
}

// NearestWord allows more differences in a longer word, so it gets only the part that differs.
bool is_misspelling(std::string_view given, std::string_view known) {
  const auto same_start = static_cast<std::size_t>(std::ranges::mismatch(given, known).in1 - given.begin());
  given.remove_prefix(same_start);
  known.remove_prefix(same_start);
  while (!given.empty() && !known.empty() && given.back() == known.back()) {
    given.remove_suffix(1);
    known.remove_suffix(1);
  }
  if (known.empty()) return given.size() <= 2;
  const std::string context = given.size() < 5 ? "....." : "";  // it finds short words dissimilar
  const std::string padded = context + std::string(known);
  NearestWord nearest(context + std::string(given));
  nearest.offer(padded);
  return !nearest.found().empty();
}

}  // namespace

void KnownKeys::add(const std::string& prefix, const ConfigKey& key) {
  if (key.type != KeyType::unused && !key.name.ends_with('.'))
    entries_.push_back({prefix + std::string(key.name), protects(key)});
}

KnownKeys::Finding KnownKeys::judge(const std::string& unknown, const Properties& given) const {
  const std::string plain = with_dots(unknown);
  NearestWord nearest(plain), nearest_protective(plain);
  for (const Entry& entry : entries_) {
    if (given.contains(entry.name)) continue;
    nearest.offer(entry.name);
    if (entry.protects && is_misspelling(plain, with_dots(entry.name))) nearest_protective.offer(entry.name);
  }
  if (!nearest_protective.found().empty())
    return {fmt::format(R"(Unknown configuration "{}". Did you mean "{}"? Correct it or remove it.)", unknown,
                        nearest_protective.found()),
            true};
  return {fmt::format("The setting {} is unknown and has no effect{}", unknown,
                      nearest.found().empty() ? "" : fmt::format(". Did you mean {}?", nearest.found()))};
}

}  // namespace highwater::connect
