#include "serde/json_schema/backtracking.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::json_schema {
namespace {

constexpr std::uint32_t max_heap_kib = 64 * 1024;
// A step of the validator takes about as long as 8 items, and an item as long as 8 bytes of a scan.
constexpr std::int64_t bytes_per_item = 8, bytes_per_step = 8 * bytes_per_item;

template <class T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

struct Meter {
  std::string_view source;
  std::int64_t bytes_left;
  std::size_t position = 0;
};

// The bytes that an item may read before it fails, which no change of the position shows.
std::size_t hidden_bytes(std::string_view item, const pcre2_callout_block& state) {
  std::size_t count = 1;
  if (const std::size_t brace = item.rfind('{');
      brace != std::string_view::npos && item.contains('}') && (brace < 2 || item.substr(brace - 2, 2) != "\\x"))
    std::from_chars(item.data() + brace + 1, item.data() + item.size(), count);
  const bool is_back_reference = item.starts_with("(?P=") || (item.size() > 1 && item[0] == '\\' &&
                                                              std::string_view("123456789gk").contains(item[1]));
  std::size_t length = 1;
  for (std::size_t group = 1; is_back_reference && group < state.capture_top; ++group)
    length += 1 + state.offset_vector[(2 * group) + 1] - state.offset_vector[2 * group];
  return std::min(count * length, state.subject_length);
}

int measure(pcre2_callout_block* state, void* data) {
  Meter& meter = *static_cast<Meter*>(data);
  const std::size_t from = std::exchange(meter.position, state->current_position);
  const std::size_t moved = std::max(from, meter.position) - std::min(from, meter.position);
  const std::string_view item = meter.source.substr(state->pattern_position, state->next_item_length);
  meter.bytes_left -=
      bytes_per_item + static_cast<std::int64_t>(moved + state->capture_top + hidden_bytes(item, *state));
  return meter.bytes_left < 0 ? PCRE2_ERROR_CALLOUT : 0;
}

}  // namespace

struct BacktrackingPattern::Program {
  std::string source;
  Owned<pcre2_code> code{nullptr, pcre2_code_free};
};

BacktrackingPattern::BacktrackingPattern(std::string source) : program_(std::make_unique<Program>()) {
  program_->source = std::move(source);
}

BacktrackingPattern::~BacktrackingPattern() = default;

highwater::Result<std::unique_ptr<const BacktrackingPattern>> BacktrackingPattern::compile(std::string source) {
  auto pattern = std::make_unique<BacktrackingPattern>(std::move(source));
  Program& program = *pattern->program_;
  const Owned<pcre2_compile_context> context(pcre2_compile_context_create(nullptr), pcre2_compile_context_free);
  pcre2_set_compile_extra_options(context.get(), PCRE2_EXTRA_ALLOW_SURROGATE_ESCAPES);
  constexpr std::uint32_t options =
      PCRE2_UTF | PCRE2_DOLLAR_ENDONLY | PCRE2_MATCH_UNSET_BACKREF | PCRE2_NEVER_BACKSLASH_C | PCRE2_AUTO_CALLOUT;
  int error = 0;
  PCRE2_SIZE offset = 0;
  program.code.reset(pcre2_compile(reinterpret_cast<PCRE2_SPTR>(program.source.c_str()), program.source.size(), options,
                                   &error, &offset, context.get()));
  if (program.code != nullptr) return pattern;
  std::array<char, 256> reason{};
  pcre2_get_error_message(error, reinterpret_cast<PCRE2_UCHAR*>(reason.data()), reason.size());
  return failure(reason.data());
}

std::size_t BacktrackingPattern::compiled_bytes() const {
  std::size_t bytes = 0;
  pcre2_pattern_info(program_->code.get(), PCRE2_INFO_SIZE, &bytes);
  return bytes;
}

std::optional<bool> BacktrackingPattern::search(std::string_view text, std::int64_t& steps) const {
  if (!is_utf8(text)) return search(text_value(text).as_string(), steps);
  const Owned<pcre2_match_context> context(pcre2_match_context_create(nullptr), pcre2_match_context_free);
  const Owned<pcre2_match_data> data(pcre2_match_data_create(1, nullptr), pcre2_match_data_free);
  Meter meter{program_->source, steps * bytes_per_step};
  pcre2_set_callout(context.get(), measure, &meter);
  pcre2_set_heap_limit(context.get(), max_heap_kib);
  const int status = pcre2_match(program_->code.get(), reinterpret_cast<PCRE2_SPTR>(text.empty() ? "" : text.data()),
                                 text.size(), 0, 0, data.get(), context.get());
  steps = (meter.bytes_left / bytes_per_step) - 1;
  if (status < 0 && status != PCRE2_ERROR_NOMATCH) return std::nullopt;
  return status >= 0;
}

}  // namespace highwater::serde::json_schema
