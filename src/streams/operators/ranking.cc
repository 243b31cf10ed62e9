// Top-N and deduplication. The first rows of a key are an aggregate, so every kind of window applies. A second node
// turns each update of that list into one event per changed rank.
#include <fmt/format.h>

#include <algorithm>

#include "streams/operators/aggregate.h"
#include "streams/operators/regroup.h"
#include "streams/operators/row_list.h"

namespace highwater::streams {
namespace {

constexpr std::int64_t max_rank = 1'000;

// A copy has its own codec.
class StreamRanker {
 public:
  StreamRanker(Ranking ranking, std::shared_ptr<const Codec> rows)
      : ranking_(std::move(ranking)), model_(std::move(rows)) {}
  StreamRanker(const StreamRanker& other) : StreamRanker(other.ranking_, other.model_) {}

  bool admits(const Event& event, const RowList& list) {
    return std::cmp_less(list.size(), ranking_.limit) || precedes(sort_key(event), list[list.last()].id);
  }
  void add(const Event& event, RowList& list) {
    if (!rows_) rows_ = model_->clone();
    row_.clear();
    const Result<bool> encoded = rows_->encode(event.value, row_);
    if (encoded.value_or(false)) return insert(sort_key(event), row_, list);
    list.error = encoded ? Error{.text = "a row was serialized as null"} : encoded.error();
  }
  void merge(const RowList& later, RowList& list) const {
    if (later.error) list.error = later.error;
    std::vector<RowList::Entry> entries;
    for (std::size_t at = 0; at < later.end(); at = entries.back().next) entries.push_back(later[at]);
    if (ranking_.later_wins) std::ranges::reverse(entries);  // tied rows keep their order
    for (const RowList::Entry& entry : entries) insert(entry.id, entry.row, list);
  }

 private:
  std::string_view sort_key(const Event& event) {
    key_.clear();
    if (ranking_.sort_key) ranking_.sort_key(event, key_);
    return key_.bytes();
  }
  bool precedes(std::string_view later, std::string_view earlier) const {
    return ranking_.later_wins ? later <= earlier : later < earlier;
  }
  void insert(std::string_view id, std::string_view row, RowList& list) const {
    std::size_t at = 0;
    while (at < list.end() && !precedes(id, list[at].id)) at = list[at].next;
    if (std::cmp_greater_equal(list.size(), ranking_.limit)) {
      if (at == list.end()) return;
      list.erase(list.last());
    }
    list.insert(at, id, row);
  }

  Ranking ranking_;
  std::shared_ptr<const Codec> model_;
  std::unique_ptr<Codec> rows_;
  SortKey key_;
  std::string row_;
};

Aggregator stream_ranking(const Ranking& ranking, const Format& format) {
  const StreamRanker ranker(ranking, format.value);
  Aggregator aggregator = row_list_aggregator();
  aggregator.add = [own = ranker](const Event& event, void* list) mutable { own.add(event, RowList::at(list)); };
  aggregator.merge = [ranker](void* list, const void* later) { ranker.merge(RowList::at(later), RowList::at(list)); };
  aggregator.changes = [own = ranker](const Event& event, const void* list) mutable {
    return own.admits(event, RowList::at(list));
  };
  return aggregator;
}

// Its second store has all rows in order, since any of them may move up. The list is only a copy of the first ones:
// repeating changes after a crash makes both right again. A row's id is its sort key, then its key.
class TableRankNode final : public AggregateNode {
 public:
  TableRankNode(Task& task, const NodeSpec& spec, Ranking ranking, const Format& rows)
      : AggregateNode(task, spec, row_list_aggregator()),
        ranking_(std::move(ranking)),
        row_format_(rows),
        ordered_(task.store(spec.stores.back())),
        row_keys_(*rows.key, task.error()),
        rows_(*rows.value, task.error()) {}

  void process(const Event& change, Side) override {
    FieldReader reader(raw_bytes(change.value).value_or(""));
    const NullableBytes old_row = reader.field();
    const NullableBytes new_row = reader.field();
    const NullableBytes row_key = reader.field();
    const NullableBytes group = raw_bytes(change.key);
    if (!reader.is_complete() || !row_key || !group)
      return task_.fail("The repartition topic of " + spec_.name + " has an invalid record");
    const Slot slot = slot_of(format_, change.window);
    if (store_.has_expired(slot)) return drop(DropCause::expired);
    prefix_.clear();
    if (format_.window != KeyWindow::none) append_slot(prefix_, slot);
    append_escaped(prefix_, *group);

    Cell* cell = store_.find(*group, slot);
    const RowList* list = cell == nullptr ? nullptr : &RowList::at(aggregate_of(*cell));
    bool is_affected = list == nullptr || std::cmp_less(list->size(), ranking_.limit);
    const auto apply = [&](std::string_view row, NullableBytes value) {
      const std::string_view key = ordered_key(change, *row_key, row);
      is_affected = is_affected || key.substr(prefix_.size()) <= (*list)[list->last()].id;
      ordered_.put(key, slot, value, change.timestamp);
    };
    if (old_row) apply(*old_row, std::nullopt);
    if (new_row) apply(*new_row, new_row);
    if (!is_affected || task_.error()) return;
    read_first_rows();
    if (first_rows_.bytes() != (list == nullptr ? "" : list->bytes())) replace(*group, slot, change);
  }

 private:
  std::string_view ordered_key(Event event, std::string_view row_key, std::string_view row) {
    sort_key_.clear();
    row_keys_.decode_key(row_format_, row_key, event);
    event.value = rows_.decode(row);
    if (ranking_.sort_key && !task_.error()) ranking_.sort_key(event, sort_key_);
    return buffer_.assign(prefix_).append(sort_key_.bytes()).append(row_key);
  }
  void read_first_rows() {
    const auto limit = static_cast<std::size_t>(ranking_.limit);
    first_rows_.assign({});
    Cursor cursor{.from = prefix_, .to = prefix_, .page_entries = limit + 1};
    cursor.to->back() = '\1';
    for (; !cursor.is_done && first_rows_.size() < limit; cursor.grow_pages())
      for (const StoredEntry& entry : ordered_.next_page(cursor))
        if (first_rows_.size() < limit)
          first_rows_.insert(first_rows_.end(), std::string_view(entry.key).substr(prefix_.size()), entry.value);
  }
  void replace(std::string_view group, Slot slot, Event event) {
    begin_update(event.timestamp);
    Cell& cell = store_.modify(group, slot);
    RowList::at(aggregate_of(cell)) = first_rows_;
    cell.exists = first_rows_.size() > 0;
    cell.timestamp = std::max(cell.timestamp, event.timestamp);
    event.key = keys_.decode(group);
    publish(cell, event);
  }

  Ranking ranking_;
  const Format& row_format_;
  Store& ordered_;
  Serializer row_keys_;
  Serializer rows_;
  SortKey sort_key_;
  RowList first_rows_;
  std::string prefix_;  // of the keys of the current group in ordered_
  std::string buffer_;
};

class RankChangeNode final : public Node {
 public:
  RankChangeNode(Task& task, const NodeSpec& spec, const Format& rows)
      : Node(task, spec), rows_(*rows.value, task.error()) {}

  void process(const Event& event, Side) override {
    Event result = with_value(event, nullptr);
    std::size_t old_at = 0;
    std::size_t new_at = 0;
    for (result.rank = 1; !task_.error(); ++result.rank) {
      const NullableBytes old_row = take(event.old_value, old_at);
      const NullableBytes new_row = take(event.value, new_at);
      if (!old_row && !new_row) return;
      if (old_row == new_row) continue;
      result.value = rows_.decode(new_row);
      if (!task_.error()) forward(result);
    }
  }

 private:
  static NullableBytes take(const void* list, std::size_t& position) {
    if (list == nullptr || position == RowList::at(list).end()) return std::nullopt;
    const RowList::Entry entry = RowList::at(list)[position];
    position = entry.next;
    return entry.row;
  }

  Serializer rows_;
};

NodeId add_ranks(GraphBody& graph, NodeId lists, const Ranking& ranking, const Format& rows) {
  if (ranking.limit < 1 || ranking.limit > max_rank)
    graph.refuse(fmt::format("A ranking must keep 1 to {} rows per key, not {}", max_rank, ranking.limit));
  store_row_lists(graph, lists);
  if (ranking.limit == 1) {
    graph[lists].combining = Combining::never;  // a row keeps its headers
    return add_first_rows(graph, lists, rows, 1);
  }
  graph.send_old_values(lists);
  return graph.add({"rank", {lists}, node_factory<RankChangeNode>(rows)});
}

}  // namespace

NodeId Graph::rank(NodeId stream, Ranking ranking, StoreSpec store) {
  return add_ranks(*body_, aggregate(stream, stream_ranking(ranking, store.format), store), ranking, store.format);
}

NodeId Graph::rank_windows(NodeId stream, Windows windows, Ranking ranking, StoreSpec store) {
  const NodeId lists = aggregate_windows(stream, windows, stream_ranking(ranking, store.format), store);
  return add_ranks(*body_, lists, ranking, store.format);
}

NodeId Graph::rank_table(NodeId table, Mapper group, Format rows, Ranking ranking, StoreSpec store) {
  GraphBody& graph = *body_;
  const Format grouped{store.format.key, rows.value, store.format.window, store.format.window_size};
  const NodeId input = add_regrouping(graph, table, std::move(group), store.name, grouped, rows);
  const std::size_t lists = graph.add_store(graph.table_store({store.name, grouped, store.retention}, input), "rank");
  const StoreDefinition ordered{.name = graph.stores[lists].name + "-rows",
                                .format = raw_format(),
                                .has_slots = grouped.window != KeyWindow::none,
                                .retention = graph.stores[lists].retention,
                                .is_queryable = false};
  const NodeId node = graph.add({.kind = "aggregate",
                                 .parents = {input},
                                 .create = node_factory<TableRankNode>(ranking, rows),
                                 .stores = {lists, graph.add_store(ordered, "")},
                                 .table = TableKind::stored});
  return add_ranks(graph, node, ranking, rows);
}

}  // namespace highwater::streams
