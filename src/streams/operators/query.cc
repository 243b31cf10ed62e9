#include "streams/operators/query.h"

#include <algorithm>

#include "common/foundation/base/try.h"
#include "streams/operators/plan.h"

namespace highwater::streams {
namespace {

// Each page costs a lock and a search, but the store's owner waits while it is read.
constexpr std::size_t max_page_entries = 512;

}  // namespace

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
    how_ = *static_cast<const OrderedRead*>(query.to);
    range_.stop = how_.stop;
  }
}

bool QueryReader::visit_entry(const EntryView& entry, const Visitor& visit) {
  const Window window = window_of(format_, entry.slot);
  if (format_.window != KeyWindow::none && (window.start < query_.earliest_start || window.start > query_.latest_start))
    return true;
  const RawEntry raw(entry, keys_);
  const Event event{.key = how_.is_raw ? nullptr : raw.key(),
                    .value = how_.is_raw ? &raw : values_.decode(entry.value),
                    .window = window,
                    .timestamp = entry.timestamp};
  return error_ || visit(event);
}

Result<bool> QueryReader::read(const NextPage& next_page, const Visitor& visit) {
  EntryPage copied;
  bool continues = true;
  for (Cursor cursor = range_; continues && !cursor.is_done && !error_;) {
    HW_ASSIGN(const PagePtr shared, next_page(cursor, copied));
    const EntryPage& page = shared ? *shared : copied;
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

void index_entries(Graph& graph, std::string_view store, const std::shared_ptr<IndexList>& indexes) {
  for (StoreDefinition& definition : const_cast<GraphBody&>(graph.body()).stores)
    if (definition.name == store) definition.indexes = indexes;
}

Result<void> query_store(Store& store, const Query& query, const Visitor& visit) {
  QueryReader reader(store.definition(), query);
  const auto next_page = [&](Cursor& cursor, EntryPage& page) { return store.read_page(cursor, {}, page); };
  const Result<bool> read = reader.read(next_page, visit);
  if (!read) return std::unexpected(read.error());
  return {};
}

}  // namespace highwater::streams
