#include "streams/operators/query.h"

#include <algorithm>

#include "common/foundation/base/try.h"
#include "streams/operators/plan.h"

namespace highwater::streams {
namespace {

// Each page costs a lock and a search, but the store's owner waits while it is read.
constexpr std::size_t max_page_entries = 512;
constexpr std::size_t full_page_bytes = 128 << 10;

}  // namespace

void EntryPage::read(Store& store, Cursor& cursor) {
  entries_.clear();
  std::size_t size = 0;
  store.visit_page(cursor, [this, &size](const EntryView& entry) {
    const std::size_t offset = size;
    size += entry.key.size() + entry.value.size();
    if (size > bytes_.size()) bytes_.resize(std::max(size, 2 * bytes_.size()));
    entry.key.copy(bytes_.data() + offset, entry.key.size());
    entry.value.copy(bytes_.data() + offset + entry.key.size(), entry.value.size());
    entries_.emplace_back() = {entry.slot, entry.timestamp, offset, entry.key.size(), entry.value.size()};
    return size < full_page_bytes;
  });
}

EntryView EntryPage::operator[](std::size_t index) const {
  const Entry& entry = entries_[index];
  const char* key = bytes_.data() + entry.offset;
  return {{key, entry.key_size}, entry.slot, entry.timestamp, {key + entry.key_size, entry.value_size}};
}

QueryReader::QueryReader(const StoreDefinition& store, const Query& query)
    : format_(store.format), query_(query), keys_(*format_.key, error_), values_(*format_.value, error_) {
  if (query.key != nullptr) {
    const NullableBytes key = keys_.encode(query.key);
    range_.key = key.value_or("");
    range_.is_done = !key;
    if (format_.window != KeyWindow::none) range_.from_slot.time = query.earliest_start;
    if (format_.window == KeyWindow::time) range_.to_slot.time = query.latest_start;
  } else if (!store.order) {
    range_.from = keys_.encode(query.from).value_or("");
    range_.to = keys_.encode(query.to);
  } else if (query.from != nullptr) {
    range_ = *static_cast<const Cursor*>(query.from);
  }
  if (store.order && query.to != nullptr) {
    const OrderedRead& how = *static_cast<const OrderedRead*>(query.to);
    range_.stop = how.stop;
    is_raw_ = how.is_raw;
  }
}

bool QueryReader::visit_entry(const EntryView& entry, const Visitor& visit) {
  const Window window = window_of(format_, entry.slot);
  if (format_.window != KeyWindow::none && (window.start < query_.earliest_start || window.start > query_.latest_start))
    return true;
  const RawEntry raw(entry, keys_);
  const Event event{.key = is_raw_ ? nullptr : raw.key(),
                    .value = is_raw_ ? &raw : values_.decode(entry.value),
                    .window = window,
                    .timestamp = entry.timestamp};
  return error_ || visit(event);
}

Result<bool> QueryReader::read(const NextPage& next_page, const Visitor& visit) {
  EntryPage page;
  bool continues = true;
  for (Cursor cursor = range_; continues && !cursor.is_done && !error_;) {
    HW_TRY(next_page(cursor, page));
    cursor.page_entries = std::min(4 * cursor.page_entries, max_page_entries);
    // A read at a stop may pass millions of later entries. An empty event lets its visitor keep time meanwhile.
    if (page.size() == 0 && cursor.stop != 0 && !cursor.is_done) continues = visit(Event());
    for (std::size_t i = 0; continues && !error_ && i < page.size(); ++i) continues = visit_entry(page[i], visit);
  }
  if (error_) return std::unexpected(*error_);
  return continues;
}

void order_keys(Graph& graph, std::string_view store, const KeyOrder& order) {
  for (StoreDefinition& definition : const_cast<GraphBody&>(graph.body()).stores)
    if (definition.name == store) definition.order = order;
}

Result<void> query_store(Store& store, const Query& query, const Visitor& visit) {
  QueryReader reader(store.definition(), query);
  const auto next_page = [&](Cursor& cursor, EntryPage& page) -> Result<void> {
    page.read(store, cursor);
    return {};
  };
  const Result<bool> read = reader.read(next_page, visit);
  if (!read) return std::unexpected(read.error());
  return {};
}

}  // namespace highwater::streams
