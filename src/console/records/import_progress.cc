#include "console/records/import_progress.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "toolkit/records/record_export.h"

namespace highwater::console {

ImportProgress::ImportProgress(std::string_view file, std::string_view scope, std::size_t records)
    : fingerprint_(decoding::text_checksum(file) + decoding::text_checksum(scope) + '.'), is_written_(records) {}

// FINGERPRINT.FIRST.BITS, where the bits are those of the records from the first unwritten one on.
std::string ImportProgress::token() const {
  const auto first = static_cast<std::size_t>(std::ranges::find(is_written_, false) - is_written_.begin());
  std::string bits;
  for (std::size_t i = 0; first + i < size(); ++i) {
    if (!is_written_[first + i]) continue;
    bits.resize((i / 8) + 1);
    bits.back() = static_cast<char>(static_cast<unsigned char>(bits.back()) | (1U << (i % 8)));
  }
  return fmt::format("{}{}.{}", fingerprint_, first, crypto::encode_base64url(bits));
}

bool ImportProgress::resume(std::string_view token) {
  if (!token.starts_with(fingerprint_)) return false;
  token.remove_prefix(fingerprint_.size());
  const std::size_t dot = token.find('.');
  if (dot == std::string_view::npos) return false;
  const auto first = whole_number<std::size_t>(token.substr(0, dot));
  const auto bits = crypto::decode_base64url(token.substr(dot + 1));
  if (!first || *first > size() || !bits) return false;
  std::fill_n(is_written_.begin(), *first, true);
  for (std::size_t i = 0; i < 8 * bits->size() && *first + i < size(); ++i)
    is_written_[*first + i] = (static_cast<unsigned char>((*bits)[i / 8]) >> (i % 8) & 1U) != 0;
  return true;
}

}  // namespace highwater::console
