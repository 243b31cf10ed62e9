#include "connect/connectors/origins/origin.h"

#include <fmt/core.h>

#include <algorithm>
#include <compare>
#include <cstdlib>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/crc32c.h"
#include "common/http/message.h"
#include "connect/api/change_headers.h"
#include "connect/api/config.h"

namespace highwater::connect::origins {
namespace {

using cdc::member_named;

// Between the clocks of two databases, of which MySQL's binlog may have only the seconds.
constexpr std::int64_t clock_margin_us = 5'000'000;
// ByLogicalTableRouter adds it, so no other origin has that key.
constexpr std::string_view table_key_field = "__dbz__physicalTableIdentifier";

const TypedValue* header_named(const Record& record, std::string_view key) {
  const auto found = std::ranges::find(record.headers, key, &Header::key);
  return found != record.headers.end() ? &found->value : nullptr;
}

TypedValue source_block_of(const Record& record) {
  if (const TypedValue* moved = header_named(record, source_block_header)) return *moved;
  return member_named(record.value, "op").value.type() == Type::string ? member_named(record.value, "source")
                                                                       : TypedValue();
}

std::int64_t as_micros(std::int64_t ms) { return std::clamp<std::int64_t>(ms, 0, INT64_MAX / 2000) * 1000; }

std::int64_t time_us_of(const TypedValue& block, std::int64_t otherwise) {
  if (const Value time = member_named(block, "ts_us").value; serde::is_integer(time.type()))
    return std::clamp<std::int64_t>(time.as_int(), 0, INT64_MAX / 2);
  const Value time = member_named(block, "ts_ms").value;
  return serde::is_integer(time.type()) ? as_micros(time.as_int()) : otherwise;
}

bool is_letter_or_digit(char letter) {
  return (letter >= '0' && letter <= '9') || (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z');
}

// Every database can store the result, also in a comment.
void append_escaped(std::string& name, std::string_view part) {
  for (const char letter : part) {
    if (is_letter_or_digit(letter) || letter == '.' || letter == '_' || letter == '-') {
      name += letter;
    } else {
      name += fmt::format("%{:02x}", static_cast<unsigned char>(letter));
    }
  }
}

void limit_length(std::string& name) {
  constexpr std::size_t checksum_bytes = 9;
  if (name.size() > max_name_bytes)
    name = fmt::format("{}-{:08x}", name.substr(0, max_name_bytes - checksum_bytes), crypto::crc32c(as_bytes(name)));
}

// Only its letters and digits, which no adjustment of a name changes.
std::string plain_letters(std::string_view name) {
  std::string letters;
  for (std::size_t at = 0; at < name.size(); at += name[at] == '%' ? 3U : 1U)
    if (is_letter_or_digit(name[at])) letters += name[at];
  return letters;
}

// `exact` with underscores in place of other characters.
bool is_adjusted_from(std::string_view adjusted, std::string_view exact) {
  const auto is_plain = [](char letter) { return is_letter_or_digit(letter) || letter == '.' || letter == '_'; };
  if (std::ranges::all_of(exact, is_plain) && std::ranges::none_of(http::split_list(exact, '.'), [](auto part) {
        return part.front() >= '0' && part.front() <= '9';
      }))
    return false;
  return plain_letters(adjusted) == plain_letters(exact);
}

Origin origin_by_schema(const Record& record) {
  constexpr std::string_view key_suffix = ".Key";
  const std::string_view key = record.key.schema.name();
  if (!key.ends_with(key_suffix)) return {};
  const std::string_view stem = key.substr(0, key.size() - key_suffix.size());
  if (record.value.value.is_null() ? record.key.schema.field_index(table_key_field).has_value()
                                   : record.value.schema.name() != fmt::format("{}.Value", stem))
    return {};
  Origin origin{.is_exact = false};
  append_escaped(origin.name, stem);
  const std::size_t last_dot = origin.name.rfind('.');
  if (last_dot != std::string::npos && last_dot > 0) origin.prefix_bytes = origin.name.rfind('.', last_dot - 1) + 1;
  return origin;
}

Origin origin_by_block(const TypedValue& source) {
  const Value prefix = member_named(source, "name").value, table = member_named(source, "table").value;
  Value space = member_named(source, "schema").value;
  if (space.is_null()) space = member_named(source, "db").value;
  if (table.type() != Type::string || space.type() != Type::string) return {};
  Origin origin;
  append_escaped(origin.name, prefix.type() == Type::string ? prefix.as_string() : "");
  origin.prefix_bytes = (origin.name += '.').size();
  append_escaped(origin.name, space.as_string());
  append_escaped(origin.name += '.', table.as_string());
  return origin;
}

// One connector sends its changes in their order, but two may be behind by different times.
std::partial_ordering order_of(const Origin& change, const Origin& other) {
  const bool is_same_connector = change.has_connector_of(other.name);
  const std::int64_t later_us =
      is_same_connector ? change.sent_us - other.sent_us : change.changed_us - other.changed_us;
  if (std::abs(later_us) <= (is_same_connector ? 0 : clock_margin_us)) return std::partial_ordering::unordered;
  return later_us <=> 0;
}

std::string_view name_in(std::string_view displaced, const TableOrigins& table) {
  if (displaced.starts_with(earlier_mark)) displaced.remove_prefix(1);
  if (displaced != first_origin) return displaced;
  return table.since_us != 0 ? std::string_view(table.first) : std::string_view();
}

}  // namespace

bool Origin::is(std::string_view other) const { return name == other || (!is_exact && is_adjusted_from(name, other)); }

bool Origin::has_connector_of(std::string_view other) const {
  return other.starts_with(std::string_view(name).substr(0, prefix_bytes));
}

bool Origin::may_replace(std::string_view other) const {
  return prefix_bytes > 0 && other != name && other.ends_with(std::string_view(name).substr(prefix_bytes - 1));
}

Origin origin_of(const Record& record) {
  const TypedValue source = source_block_of(record);
  Origin origin = source.value.is_null() ? origin_by_schema(record) : origin_by_block(source);
  if (origin.name.empty()) return origin;
  limit_length(origin.name);
  origin.prefix_bytes = std::min(origin.prefix_bytes, origin.name.size());
  origin.is_repair = is_from_repair(record);
  origin.sent_us = as_micros(record.timestamp.value_or(0));
  // After a transform, a field with such a name is a column.
  if (!source.value.is_null() && header_named(record, source_block_header) == nullptr)
    origin.sent_us = time_us_of(record.value, origin.sent_us);
  origin.changed_us = time_us_of(source, origin.sent_us);
  origin.is_update =
      !source.value.is_null() && (cdc::operation_code(record.value) == 'u' ||
                                  member_named(member_named(record.value, "_cdc"), "op").value == Value::string("U"));
  return origin;
}

bool is_snapshot_row(const Record& record) {
  const Value phase = member_named(source_block_of(record), "snapshot").value;
  return phase.type() == Type::string && phase.as_string() != "false" && phase.as_string() != "incremental";
}

// In doubt, an insert is the move to its origin, and an update is from before the move to the owner.
bool may_write(const Origin& origin, const Origin& owner) {
  if (origin.name.empty() || owner.name.empty() || origin.is(owner.name)) return true;
  const std::partial_ordering order = order_of(origin, owner);
  return origin.is_update ? order == std::partial_ordering::greater : order != std::partial_ordering::less;
}

std::string displaced_after(const Origin& writer, const Origin& owner, const TableOrigins& table) {
  if (writer.name.empty()) return {};
  if (owner.name.empty() || writer.is(owner.name)) return writer.is_repair ? "" : owner.displaced;
  if (!may_write(writer, owner)) return displaced_by_both(owner.displaced, earlier_mark + writer.name, table);
  const bool is_later = order_of(writer, owner) == std::partial_ordering::greater;
  return displaced_by_both(writer.is(rival_of(owner, table)) ? "" : owner.displaced,
                           is_later ? earlier_mark + owner.name : owner.name, table);
}

std::string displaced_by_both(std::string_view one, std::string_view other, const TableOrigins& table) {
  const std::string_view one_name = name_in(one, table), other_name = name_in(other, table);
  if (one_name.empty() || other_name.empty()) return std::string(one_name.empty() ? other : one);
  return std::string(one_name != other_name ? any_origin : one.starts_with(earlier_mark) ? other : one);
}

std::string_view rival_of(const Origin& owner, const TableOrigins& table) { return name_in(owner.displaced, table); }

Deletion deletion_of(const Origin& deleter, const Origin& owner, const TableOrigins& table) {
  const std::string_view rival = rival_of(owner, table);
  if (!may_delete(deleter, owner.name))
    return deleter.has_connector_of(owner.name) || deleter.is(rival) ? Deletion::keeps : Deletion::keeps_in_doubt;
  if (may_delete(deleter, rival)) return Deletion::removes;
  const bool may_be_newer = rival != any_origin && !owner.displaced.starts_with(earlier_mark);
  return may_be_newer && deleter.has_connector_of(rival) ? Deletion::keeps_for_rival : Deletion::removes_in_doubt;
}

bool may_delete(const Origin& origin, std::string_view owner) {
  return origin.name.empty() || owner.empty() || origin.is(owner);
}

bool is_named_after(std::string_view copy, std::string_view origin) {
  const std::string table = http::to_lower(origin.substr(origin.rfind('.') + 1)), name = http::to_lower(copy);
  const auto is_edge = [&](std::size_t at) { return at >= name.size() || !is_letter_or_digit(name[at]); };
  for (std::size_t at = name.find(table); at != std::string::npos; at = name.find(table, at + 1))
    if (is_edge(at - 1) && is_edge(at + table.size())) return true;
  return false;
}

bool is_shard_of(std::string_view copy, std::string_view origin) {
  const std::string_view table = origin.substr(origin.rfind('.') + 1);
  const std::string_view stem = table.substr(0, table.find_last_not_of("0123456789_") + 1);
  return !stem.empty() && stem != table && !is_named_after(copy, table) && is_named_after(copy, stem);
}

bool may_be_sibling(std::string_view topic, std::string_view origin) {
  return std::ranges::count(topic, '.') >= 2 && is_named_after(topic.substr(topic.rfind('.') + 1), origin);
}

TableOrigins TableOrigins::parse(std::string_view text) {
  TableOrigins parsed;
  for (const std::string_view word : http::split_list(text, ' ')) {
    const std::string_view key = word.substr(0, word.find('=')), value = word.substr(word.find('=') + 1);
    std::string escaped;
    append_escaped(escaped, replace_all(value, "%", ""));
    // Both names become part of SQL.
    if (escaped.contains('%') || value.size() > max_name_bytes) return {};
    if (key == "first") parsed.first = value;
    if (key == "rest") parsed.first_has_rest = value == "first";
    if (key == "shared") parsed.is_shared = value == "true";
    if (key == "list") parsed.list = value;
    if (key == "since") parsed.since_us = whole_number<std::int64_t>(value).value_or(0);
  }
  return parsed.first.empty() ? TableOrigins() : parsed;
}

std::string TableOrigins::text() const {
  return fmt::format("first={} rest={}{}{}{}{}", first, first_has_rest ? "first" : "unknown",
                     is_shared ? " shared=true" : "", list.empty() ? "" : " list=", list,
                     since_us == 0 ? "" : fmt::format(" since={}", since_us));
}

std::string TableOrigins::rival_of_rest(const Origin& change) const {
  if (change.name.empty() || change.is_repair || !is_shared) return {};
  if (!first_has_rest) return std::string(any_origin);
  if (since_us == 0 || change.is(first)) return {};
  return (change.sent_us - clock_margin_us <= since_us ? "" : std::string(1, earlier_mark)) + std::string(first_origin);
}

TableOrigins TableOrigins::with(std::string_view origin, Content content) const {
  if (first.empty()) return {.first = std::string(origin), .first_has_rest = content == Content::empty};
  TableOrigins next = *this;
  next.is_shared = is_shared || first != origin;
  return next;
}

Fate fate_of(Whose listed, Whose rest, unsigned key_marks) {
  if ((key_marks & marks::later) != 0) return Fate::kept;
  const Whose whose = listed != Whose::unknown ? listed : rest;
  if (whose != Whose::unknown) return whose == Whose::own ? Fate::removed : Fate::kept;
  return key_marks == marks::own ? Fate::removed : key_marks == marks::other ? Fate::kept : Fate::doubtful;
}

std::string_view header_text(const Record& record, std::string_view key) {
  const TypedValue* found = header_named(record, key);
  if (found == nullptr || (found->value.type() != Type::string && found->value.type() != Type::bytes)) return {};
  return found->value.as_string();
}

bool is_from_repair(const Record& record) { return header_named(record, repair_header) != nullptr; }

bool is_for_other_sink(const Record& record, std::string_view connector) {
  return cdc::is_for_other_sink(header_text(record, repair_header), connector);
}

cdc::Key key_change_of(const Record& record) {
  return header_named(record, cdc::old_key_header) != nullptr ? cdc::Key::changed : cdc::Key::same;
}

std::optional<cdc::PartitionEnds> partition_ends(const Record& truncate) {
  return cdc::parse_partition_ends(header_text(truncate, partition_ends_header));
}

}  // namespace highwater::connect::origins
