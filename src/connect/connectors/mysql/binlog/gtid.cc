#include "connect/connectors/mysql/binlog/gtid.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "connect/api/lists.h"
#include "connect/api/scanning.h"
#include "connect/connectors/mysql/binlog/cursor.h"

namespace highwater::connect::mysql_binlog {
namespace {

constexpr std::uint64_t tagged_format = 1;  // in the first and the last byte of the count of sources

// Removes and returns what precedes the separator, without surrounding white space.
std::string_view next_part(std::string_view& text, char separator) {
  constexpr std::string_view blanks = " \t\r\n";
  std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  part.remove_prefix(std::min(part.find_first_not_of(blanks), part.size()));
  return part.substr(0, part.find_last_not_of(blanks) + 1);
}

std::optional<GtidSource> parse_uuid(std::string_view text) {
  const auto bytes = bytes_of_uuid(std::string(text));
  if (!bytes) return std::nullopt;
  GtidSource source;
  std::ranges::copy(*bytes, source.uuid.begin());
  return source;
}

std::optional<MariadbGtid> parse_mariadb(std::string_view text) {
  const auto domain = whole_number<std::uint32_t>(next_part(text, '-'));
  const auto server_id = whole_number<std::uint32_t>(next_part(text, '-'));
  const auto sequence = whole_number<std::uint64_t>(text);
  if (!domain || !server_id || !sequence) return std::nullopt;
  return MariadbGtid{*domain, *server_id, *sequence};
}

bool is_valid(GtidSet::Interval interval) {
  return interval.first >= 1 && interval.first <= interval.last && interval.last <= MysqlGtid::max_number;
}

std::unexpected<Failure> not_a_gtid(std::string_view part) {
  return failure(fmt::format("\"{}\" is not a GTID or a range of GTIDs", printable(part.substr(0, 100))));
}

std::string uuid_text(const GtidSource& source) { return uuid_text_of(as_text(source.uuid)); }

}  // namespace

bool is_gtid_tag(std::string_view text) {
  constexpr std::size_t max_bytes = 32;
  return !text.empty() && text.size() <= max_bytes && text[0] > '9' &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz_0123456789") == std::string_view::npos;
}

std::string to_text(const Gtid& gtid) {
  if (const auto* id = std::get_if<MariadbGtid>(&gtid))
    return fmt::format("{}-{}-{}", id->domain, id->server_id, id->sequence);
  const auto& [source, number] = std::get<MysqlGtid>(gtid);
  return uuid_text(source) + (source.tag.empty() ? "" : ":") + source.tag + ':' + std::to_string(number);
}

Result<GtidSet> GtidSet::parse(std::string_view text) {
  GtidSet set;
  while (!text.empty()) {
    const std::string_view part = next_part(text, ',');
    if (const auto gtid = parse_mariadb(part)) {
      set.raise_domain(*gtid);
    } else if (!part.empty()) {
      HW_TRY(set.parse_mysql(part));
    }
  }
  if (!set.intervals_.empty() && !set.domains_.empty()) return failure("the GTIDs are of both MySQL and MariaDB");
  return set;
}

Result<void> GtidSet::parse_mysql(std::string_view part) {
  std::string_view rest = part;
  auto source = parse_uuid(next_part(rest, ':'));
  if (!source || rest.empty()) return not_a_gtid(part);
  while (!rest.empty()) {
    std::string_view range = next_part(rest, ':');
    std::string tag(range);
    for (char& letter : tag) letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
    if (is_gtid_tag(tag) && !rest.empty()) {
      source->tag = std::move(tag);
      continue;
    }
    const bool has_end = range.contains('-');
    const std::uint64_t first = whole_number<std::uint64_t>(next_part(range, '-')).value_or(0);
    const Interval interval{first, has_end ? whole_number<std::uint64_t>(range).value_or(0) : first};
    if (!is_valid(interval)) return not_a_gtid(part);
    add_interval(*source, interval);
  }
  return {};
}

Result<GtidSet> GtidSet::decode(std::string_view bytes) {
  Cursor in(bytes);
  std::uint64_t sources = in.little(8);
  const bool has_tags = sources >> 56U == tagged_format;
  if (has_tags) sources = sources << 8U >> 16U;
  GtidSet set;
  for (; sources > 0 && !in.failed(); --sources) {
    GtidSource source;
    std::ranges::copy(in.take(source.uuid.size()), source.uuid.begin());
    if (has_tags) source.tag = in.take(in.varint());
    if (!source.tag.empty() && !is_gtid_tag(source.tag)) in.fail();
    for (std::uint64_t count = in.little(8); count > 0 && !in.failed(); --count) {
      const Interval interval{in.little(8), in.little(8) - 1};
      is_valid(interval) ? set.add_interval(source, interval) : in.fail();
    }
  }
  if (in.failed()) return failure("a GTID set is damaged");
  return set;
}

std::string GtidSet::text() const {
  std::string text = join_items(domains_, ",", [](const auto& domain) { return to_text(domain.second); });
  const GtidSource* previous = nullptr;
  for (const auto& [source, intervals] : intervals_) {
    if (previous == nullptr || previous->uuid != source.uuid) text += (text.empty() ? "" : ",") + uuid_text(source);
    previous = &source;
    if (!source.tag.empty()) text += ':' + source.tag;
    for (const auto [first, last] : intervals)
      text += first == last ? fmt::format(":{}", first) : fmt::format(":{}-{}", first, last);
  }
  return text;
}

std::string GtidSet::dump_argument() const {
  if (intervals_.empty()) return text();
  const bool has_tags = std::ranges::any_of(intervals_, [](const auto& entry) { return !entry.first.tag.empty(); });
  std::string bytes;
  append_little_endian(
      bytes, has_tags ? tagged_format << 56U | intervals_.size() << 8U | tagged_format : intervals_.size(), 8);
  for (const auto& [source, intervals] : intervals_) {
    bytes.append(source.uuid.begin(), source.uuid.end());
    if (has_tags) bytes += static_cast<char>(source.tag.size() << 1U) + source.tag;
    append_little_endian(bytes, intervals.size(), 8);
    for (const auto [first, last] : intervals) {
      append_little_endian(bytes, first, 8);
      append_little_endian(bytes, last + 1, 8);
    }
  }
  return bytes;
}

void GtidSet::add_interval(const GtidSource& source, Interval added) {
  auto& intervals = intervals_[source];
  const auto first = std::ranges::lower_bound(intervals, added.first - 1, {}, &Interval::last);
  const auto end = std::ranges::upper_bound(intervals, added.last + 1, {}, &Interval::first);
  if (first == end) {
    intervals.insert(first, added);
    return;
  }
  *first = {std::min(first->first, added.first), std::max(std::prev(end)->last, added.last)};
  intervals.erase(std::next(first), end);
}

void GtidSet::raise_domain(const MariadbGtid& gtid) {
  if (!contains(gtid)) domains_[gtid.domain] = gtid;
}

void GtidSet::add(const Gtid& gtid) {
  if (const auto* id = std::get_if<MariadbGtid>(&gtid)) {
    domains_[id->domain] = *id;
  } else {
    const auto& [source, number] = std::get<MysqlGtid>(gtid);
    add_interval(source, {number, number});
  }
}

void GtidSet::add_all(const GtidSet& other) {
  for (const auto& [domain, gtid] : other.domains_) raise_domain(gtid);
  for (const auto& [source, intervals] : other.intervals_)
    for (const Interval interval : intervals) add_interval(source, interval);
}

bool GtidSet::contains(const Gtid& gtid) const {
  if (const auto* id = std::get_if<MariadbGtid>(&gtid)) {
    const auto last = domains_.find(id->domain);
    return last != domains_.end() && last->second.sequence >= id->sequence;
  }
  const auto& [source, number] = std::get<MysqlGtid>(gtid);
  const auto found = intervals_.find(source);
  if (found == intervals_.end()) return false;
  const auto interval = std::ranges::lower_bound(found->second, number, {}, &Interval::last);
  return interval != found->second.end() && interval->first <= number;
}

GtidSet GtidSet::without(const GtidSet& other) const {
  GtidSet rest;
  for (const auto& [domain, gtid] : domains_)
    if (!other.contains(gtid)) rest.domains_[domain] = gtid;
  const std::vector<Interval> none;
  for (const auto& [source, intervals] : intervals_) {
    const auto found = other.intervals_.find(source);
    const std::vector<Interval>& removed = found == other.intervals_.end() ? none : found->second;
    for (auto [first, last] : intervals) {
      auto hole = std::ranges::lower_bound(removed, first, {}, &Interval::last);
      for (; hole != removed.end() && hole->first <= last; ++hole) {
        if (hole->first > first) rest.add_interval(source, {first, hole->first - 1});
        first = hole->last + 1;
      }
      if (first <= last) rest.add_interval(source, {first, last});
    }
  }
  return rest;
}

}  // namespace highwater::connect::mysql_binlog
