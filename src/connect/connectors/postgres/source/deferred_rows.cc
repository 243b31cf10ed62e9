#include "connect/connectors/postgres/source/deferred_rows.h"

#include <fmt/format.h>

#include <iterator>
#include <utility>

#include "connect/api/held_rows.h"
#include "connect/connectors/capture/envelope.h"

namespace highwater::connect::postgres_source {
namespace {

namespace field = capture::envelope_field;

const Value& part(const Record& record, std::size_t place) { return record.value.value.items()[place]; }

}  // namespace

// The waiting event of the row that the change begins with. Equal rows can stand for each other.
std::optional<Record> DeferredRows::extract(const Record& change) {
  for (auto [place, end] = places_.equal_range(part(change, field::before)); place != end; ++place) {
    std::optional<Record>& held = held_[place->second];
    if (held->key.value != change.key.value) continue;
    places_.erase(place);
    return std::exchange(held, std::nullopt);
  }
  return std::nullopt;
}

void DeferredRows::hold(Record record) {
  bytes_ += sizeof(Record) + record.value.value.memory_bytes();
  places_.emplace(part(record, field::after), held_.size());
  held_.emplace_back(std::move(record));
}

Result<void> DeferredRows::take(std::vector<Record>& records, std::size_t first) {
  const auto start = records.begin() + static_cast<std::ptrdiff_t>(first);
  std::vector<Record> given(std::make_move_iterator(start), std::make_move_iterator(records.end()));
  records.erase(start, records.end());
  Result<void> taken;
  bool is_cancelled = false;  // the delete that a tombstone follows
  for (Record& record : given) {
    const std::string_view operation = record.value.value.is_null() ? "" : part(record, field::op).as_string();
    if (has_overflowed_ && (operation == "u" || operation == "d") && !std::exchange(has_failed_, true))
      taken = failure(
          fmt::format("one transaction updates or deletes rows after it has written over {} of rows with new keys "
                      "(inserts or key updates), which is more than the connector can buffer for reordering",
                      held_bytes_text));
    if (operation == "t") *this = {};
    std::optional<Record> earlier = operation == "u" || operation == "d" ? extract(record) : std::nullopt;
    if (operation == "d") is_cancelled = earlier.has_value();
    if (operation == "u" && earlier) {
      const auto fields = record.value.value.mutable_items();
      fields[field::before] = {};
      fields[field::op] = Value::string("c");
      record.headers = std::move(earlier->headers);
      hold(std::move(record));
    } else if (operation == "c" && !has_overflowed_) {
      hold(std::move(record));
    } else if (!is_cancelled || operation == "c") {
      records.push_back(std::move(record));
    }
  }
  if (bytes_ <= held_bytes_max(WhenFull::gives_up)) return taken;
  release(records);
  has_overflowed_ = true;
  return taken;
}

void DeferredRows::release(std::vector<Record>& records) {
  for (std::optional<Record>& record : held_)
    if (record) records.push_back(std::move(*record));
  *this = {};
}

}  // namespace highwater::connect::postgres_source
