#include "sql/types/libc_weights.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <clocale>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <vector>

#include "common/foundation/base/utf8.h"

namespace highwater::sql {
namespace {

class LibcLocale {
 public:
  explicit LibcLocale(locale_t locale)
      : locale_(locale), loses_weights_(strcoll_l((acute + std::string("1a")).c_str(), "1á", locale) < 0) {}
  LibcLocale(const LibcLocale&) = delete;
  LibcLocale& operator=(const LibcLocale&) = delete;
  ~LibcLocale() { freelocale(locale_); }

  std::string weights(std::string_view text) const {
    std::string key = transformed(text);
    if (!loses_weights_) return key;
    const std::string kept = without_lost_characters(text);
    if (kept == text) return key;
    const std::string_view own = second_level(key);
    return key.replace(static_cast<std::size_t>(own.data() - key.data()), own.size(), second_level(transformed(kept)));
  }

 private:
  // How the second level reads a character. Each byte of an undefined one counts as a backward character.
  enum class Reading : std::uint8_t { forward, ignored, backward, undefined };
  static constexpr std::uint32_t readings = 4;
  static constexpr char acute[] = "\u0301";
  static constexpr char undefined_byte[] = "\xff";

  std::string transformed(std::string_view text) const {
    const std::string terminated(text);
    std::string key((8 * text.size()) + 16, 0);
    for (std::size_t room = 0; key.size() > room;) {
      room = key.size();
      key.resize(strxfrm_l(key.data(), terminated.c_str(), room + 1, locale_));
    }
    return key;
  }

  static std::string_view second_level(std::string_view key) {
    constexpr char separator = '\1';
    key.remove_prefix(key.contains(separator) ? key.find(separator) + 1 : key.size());
    return key.substr(0, key.find(separator));
  }

  Reading probe(std::string_view character) const {
    const std::string key = transformed(character);
    if (key == transformed(std::string(character.size(), undefined_byte[0]))) return Reading::undefined;
    const std::string between = transformed(fmt::format("{}{}1", acute, character));
    if (second_level(between).starts_with(second_level(transformed("1")))) return Reading::backward;
    return second_level(key).empty() ? Reading::ignored : Reading::forward;
  }

  Reading reading_of(std::uint32_t point, std::string_view character) const {
    std::atomic<std::uint32_t>& entry = known_[point % known_.size()];
    std::uint32_t known = entry.load(std::memory_order_relaxed);
    if (known / readings != point) {
      known = (point * readings) + static_cast<std::uint32_t>(probe(character));
      entry.store(known, std::memory_order_relaxed);
    }
    return static_cast<Reading>(known % readings);
  }

  // Such as the Catalan "l·".
  bool is_one_letter(std::string_view first, std::string_view sign) const {
    return sign.size() > 1 &&
           second_level(transformed(fmt::format("{}{}", first, sign))) !=
               fmt::format("{}{}", second_level(transformed(first)), second_level(transformed(sign)));
  }

  // A run of backward characters loses some before its last: one if a character follows the run, and one for each
  // ignored character right before it, unless that has ended another run. An undefined byte, which has no weight
  // there, keeps the neighbours of a lost one apart.
  std::string without_lost_characters(std::string_view text) const {
    std::string kept;
    std::vector<std::string_view> run;
    std::string_view previous;  // the last forward character
    std::size_t lost = 0;
    const auto end_run = [&] {
      for (std::size_t i = 0; i < run.size(); ++i)
        kept += i + lost + 1 < run.size() || i + 1 == run.size() ? run[i] : undefined_byte;
      run.clear();
      lost = 0;
    };
    while (!text.empty()) {
      const auto next = first_code_point(text);
      const std::string_view character = text.substr(0, next ? next->bytes : 1);
      text.remove_prefix(character.size());
      const Reading reading = next ? reading_of(next->value, character) : Reading::undefined;
      if (reading == Reading::backward && run.empty() && is_one_letter(previous, character)) {
        kept += character;
      } else if (reading == Reading::undefined) {
        run.insert(run.end(), character.size(), undefined_byte);
      } else if (reading == Reading::backward) {
        run.push_back(character);
      } else {
        lost = reading == Reading::ignored || !run.empty() ? lost + 1 : 0;
        if (!run.empty()) end_run();
        kept += previous = character;
      }
    }
    end_run();
    return kept;
  }

  locale_t locale_;
  bool loses_weights_;
  mutable std::array<std::atomic<std::uint32_t>, 1024> known_{};  // code points with their readings
};

}  // namespace

// Rows are in UTF-8, whatever the database's encoding is.
Result<Collator::Mapping> libc_weights(std::string_view name) {
  const std::string wanted = fmt::format("{}.UTF-8{}", name.substr(0, name.find_first_of(".@")),
                                         name.substr(std::min(name.find('@'), name.size())));
  const locale_t opened = newlocale(LC_COLLATE_MASK, wanted.c_str(), nullptr);
  if (opened == nullptr) return failure(fmt::format("its host lacks the locale {}", wanted));
  return [locale = std::make_shared<const LibcLocale>(opened)](std::string_view text) { return locale->weights(text); };
}

}  // namespace highwater::sql
