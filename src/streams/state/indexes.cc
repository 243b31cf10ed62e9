#include "streams/state/indexes.h"

#include <algorithm>
#include <map>
#include <utility>

#include "streams/state/snapshots.h"

namespace highwater::streams {
namespace {

constexpr char record_tag = 'x';
constexpr std::int64_t never_saved = -1;
constexpr std::size_t entries_per_fill = 1024;

std::string store_name_of(const StoreDefinition& store, const IndexOrder& order) {
  return store.name + " by " + order.name;
}

void forget_changes(Store& index) {
  index.log_changes([](std::string_view /*key*/, NullableBytes /*value*/) {});
}

}  // namespace

void IndexList::set(std::vector<IndexOrder> orders) {
  const MutexLock lock(mutex_);
  if (std::ranges::equal(orders, *orders_, {}, &IndexOrder::name, &IndexOrder::name)) return;
  orders_ = std::make_shared<const std::vector<IndexOrder>>(std::move(orders));
  for (const std::function<void()>& wake : wakers_) wake();
}

IndexOrders IndexList::get() const {
  const MutexLock lock(mutex_);
  return orders_;
}

void IndexList::on_change(std::function<void()> wake) {
  const MutexLock lock(mutex_);
  wakers_.push_back(std::move(wake));
}

Indexes::Indexes(Store& store) : store_(store), orders_(store.definition_.indexes->get()) {
  std::map<std::string, std::int64_t> saved;  // by prefix
  const std::string first = store_.prefix_ + record_tag;
  const auto add = [&](std::string_view key, std::string_view value) {
    saved.emplace(key.substr(first.size()), FieldReader(value).number());
    return true;
  };
  if (const Result<void> read = store_.storage_->scan(first, store_.prefix_ + char{record_tag + 1}, add); !read)
    store_.fail(read.error());
  for (const IndexOrder& order : *orders_) {
    const auto found = saved.find(Store::prefix_of(store_name_of(store_.definition_, order)));
    if (found == saved.end() || found->second != store_.offset_) continue;
    saved.erase(found);
    open(order, store_.offset_);
  }
  for (const auto& [prefix, offset] : saved) delete_saved(prefix);
  orders_.reset();  // fill() adds the others
}

// The record comes first, so that entries in the storage can always be found and deleted.
void Indexes::open(const IndexOrder& order, std::int64_t saved_offset) {
  Index& index = indexes_.emplace_back(Index{order.name,
                                             order.create_placer(store_.definition_.format),
                                             {store_name_of(store_.definition_, order), store_.definition_.format}});
  index.saved_offset = saved_offset;
  if (saved_offset == never_saved) {
    index.rest = Cursor{.page_entries = entries_per_fill};
    write_record(Store::prefix_of(index.definition.name), never_saved);
  }
  index.store = std::make_unique<Store>(index.definition, store_.storage_, store_.error_);
}

void Indexes::write_record(std::string_view prefix, std::optional<std::int64_t> offset) {
  if (store_.error_) return;
  std::string value;
  append_int64(value, offset.value_or(0));
  store_.storage_->stage((store_.prefix_ + record_tag).append(prefix), offset ? NullableBytes(value) : std::nullopt);
  if (const Result<void> written = store_.storage_->write(); !written) store_.fail(written.error());
}

void Indexes::delete_saved(std::string_view prefix) {
  if (store_.error_) return;
  store_.storage_->stage_removal(prefix, std::string(prefix) + '\xff');
  write_record(prefix, std::nullopt);
}

void Indexes::follow_list() {
  IndexOrders wanted = store_.definition_.indexes->get();
  if (wanted == orders_) return;
  orders_ = std::move(wanted);
  std::erase_if(indexes_, [this](const Index& index) {
    if (std::ranges::count(*orders_, index.name, &IndexOrder::name) > 0) return false;
    delete_saved(index.store->prefix_);
    return true;
  });
  for (const IndexOrder& order : *orders_)
    if (std::ranges::count(indexes_, order.name, &Index::name) == 0) open(order, never_saved);
}

Store* Indexes::find(std::string_view name, std::int64_t stop) {
  const auto found = std::ranges::find(indexes_, name, &Index::name);
  return found != indexes_.end() && found->store->has_snapshot(stop) ? found->store.get() : nullptr;
}

void Indexes::for_each(const std::function<void(Store&)>& visit) {
  for (const Index& index : indexes_) visit(*index.store);
}

std::size_t Indexes::cached_bytes() const {
  std::size_t bytes = changed_.size() * sizeof(std::string);
  for (const Index& index : indexes_) bytes += index.store->cached_bytes();
  return bytes;
}

void Indexes::put(Index& index, const EntryView& entry, NullableBytes value) {
  key_buffer_.clear();
  if (!index.place(entry, key_buffer_)) return;
  append_trailing_key(key_buffer_, entry.key);
  index.store->put(key_buffer_, {}, value, entry.timestamp);
}

void Indexes::put_cell(const CachedRow& row, const Cell& cell, Edit edit) {
  if (!cell.exists) return;
  const bool is_unsealed = cell.is_modified && cell.object != nullptr;
  if (is_unsealed) store_.encode(cell, value_buffer_);
  const EntryView entry{row.key(), {}, cell.timestamp, is_unsealed ? value_buffer_ : cell.bytes};
  for (Index& index : indexes_) put(index, entry, edit == Edit::add ? NullableBytes(entry.value) : std::nullopt);
}

void Indexes::remove(const CachedRow& row, Cell& cell) {
  if (indexes_.empty() || cell.is_unindexed) return;
  cell.is_unindexed = true;
  changed_.emplace_back(row.key());
  put_cell(row, cell, Edit::remove);
}

void Indexes::add_changed() {
  for (const std::string& key : std::exchange(changed_, {})) {
    CachedRow* row = store_.rows_.find(key);
    if (row == nullptr || row->cells.empty() || !row->cells[0].is_unindexed) continue;
    row->cells[0].is_unindexed = false;
    put_cell(*row, row->cells[0], Edit::add);
  }
  for (const Index& index : indexes_) forget_changes(*index.store);
}

void Indexes::mark_cut(std::int64_t number) {
  add_changed();
  for (const Index& index : indexes_)
    if (!index.rest) index.store->mark_cut(number);
}

void Indexes::save() {
  for (Index& index : indexes_) {
    index.store->save();
    // A store that was never saved has no offset that could tell a later one from it.
    if (index.rest || store_.saved_offset_ == 0 || index.saved_offset == store_.saved_offset_) continue;
    write_record(index.store->prefix_, index.saved_offset = store_.saved_offset_);
  }
}

bool Indexes::fill() {
  follow_list();
  const auto index = std::ranges::find_if(indexes_, [](const Index& it) { return it.rest.has_value(); });
  if (index == indexes_.end() || !index->rest || store_.is_converting() || store_.error_) return false;
  add_changed();
  store_.visit_present(*index->rest, [&](const EntryView& entry) {
    put(*index, {store_.key_at(entry.key), {}, entry.timestamp, entry.value}, entry.value);
    return true;
  });
  forget_changes(*index->store);
  if (!index->rest->is_done) return true;
  index->rest.reset();
  // An idle store gets no further mark.
  if (store_.has_snapshots_)
    for (const std::int64_t stop : store_.snapshots_->unchanged_stops()) index->store->mark_cut(stop);
  return true;
}

}  // namespace highwater::streams
