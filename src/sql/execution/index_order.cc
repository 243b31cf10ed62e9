#include "sql/execution/index_order.h"

#include <fmt/core.h>
#include <xxhash.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "streams/operators/query.h"
#include "streams/state/indexes.h"

namespace highwater::sql {
namespace {

std::string hex_digest(std::string_view text) {
  const XXH128_hash_t hash = XXH3_128bits(text.data(), text.size());
  return fmt::format("{:016x}{:016x}", hash.high64, hash.low64);
}

class EntryPlacer {
 public:
  EntryPlacer(const streams::Format& format, IndexKeyReader reader, KeyOrder order, bool is_raw)
      : keys_(*format.key, error_),
        values_(*format.value, error_),
        reader_(std::move(reader)),
        order_(std::move(order)),
        is_raw_(is_raw) {}

  // An entry that cannot be decoded has no place, so every read through the index meets it.
  bool place(const streams::EntryView& entry, std::string& out) {
    const streams::RawEntry raw(entry, keys_);
    const streams::Event event{.key = is_raw_ ? nullptr : raw.key(),
                               .value = is_raw_ ? &raw : values_.decode(entry.value),
                               .timestamp = entry.timestamp};
    const Row* key = error_ ? nullptr : reader_.read(event);
    if (std::exchange(error_, std::nullopt)) {
      order_.append(nullptr, out);
      return true;
    }
    if (key != nullptr) order_.append(key, out);
    return key != nullptr;
  }

 private:
  std::optional<streams::Error> error_;
  streams::Serializer keys_;
  streams::Serializer values_;
  IndexKeyReader reader_;
  KeyOrder order_;
  bool is_raw_;
};

}  // namespace

IndexKeyReader::IndexKeyReader(const Source& table, const Columns& keys, const TableView& view) {
  const Columns readable = table.readable_columns();
  for (const Column& key : keys)
    places_.push_back(
        static_cast<std::size_t>(std::ranges::find(readable, key.name, &Column::name) - readable.begin()));
  if (view.columns) {
    columns_ = view.columns->only(places_);
    readable_.resize(view.columns->width());
  } else {
    read_all_ = view.read;
  }
}

const Row* IndexKeyReader::read(const streams::Event& event) {
  key_.clear();
  if (columns_ && !columns_->read(event, readable_)) return &key_;
  const Row* readable = columns_ ? &readable_ : static_cast<const Row*>(read_all_(event));
  if (readable == nullptr) return nullptr;
  for (const std::size_t place : places_) key_.push_back(place < readable->size() ? (*readable)[place] : Value());
  return &key_;
}

std::string stored_rows_version(const Plan& plan, const Source& target) {
  std::string text = fmt::format("{}\n{}", plan.revision, schema_text(target.columns));
  for (const ResultColumn& column : plan.analysis.columns) text += '\n' + to_sql(*column.expr);
  if (const ExprPtr& having = plan.analysis.query.having) text += '\n' + to_sql(*having);
  return hex_digest(text);
}

std::string stored_index_name(const TableView& view, const Columns& keys, const std::string& order) {
  std::string text = view.version + order;
  for (const Column& key : keys) text.append(1, '\0').append(key.name);
  return hex_digest(text);
}

void set_indexes(const TableView& view, const SourcePtr& table, std::span<const IndexPtr> indexes) {
  if (!view.indexes) return;
  std::vector<streams::IndexOrder> orders;
  for (const IndexPtr& index : indexes) {
    const Source keyed = with_key_of(*index, *table);
    const Columns keys = keyed.columns_of(RecordPart::key);
    const KeyOrder order(keyed);
    const auto create = [reader = IndexKeyReader(*table, keys, view), order,
                         is_raw = view.columns != nullptr](const streams::Format& format) {
      return std::bind_front(&EntryPlacer::place, std::make_shared<EntryPlacer>(format, reader, order, is_raw));
    };
    std::string name = stored_index_name(view, keys, order.name());
    if (std::ranges::count(orders, name, &streams::IndexOrder::name) == 0) orders.push_back({std::move(name), create});
  }
  view.indexes->set(std::move(orders));
}

}  // namespace highwater::sql
