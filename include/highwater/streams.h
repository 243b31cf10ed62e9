// Stream processing on Kafka topics, with the semantics of Kafka Streams. The manual is docs/clients/streams.md.
//
//   streams::Topology topology;
//   topology.stream<std::string, std::string>("lines")
//       .flat_map_values(split_words)
//       .group_by([](const std::string& word) { return word; })
//       .count({"counts"})
//       .to_stream()
//       .to("word-counts");
//   auto ended = streams::Application::run(topology, {{"bootstrap.servers", servers}, {"application.id", "words"}});
//
// - A function takes (value) or (key, value). Every task has its own copy of it.
// - A null key is passed as K{}. Functions are not called for a null value: such a record passes filter, peek and
//   map_values, and the other stateless operators drop it. A function returns null as an empty std::optional.
// - Records are repartitioned when an aggregate or a join follows a change of the key.
// - Streams and tables are handles into their Topology, which must stay in place while they are used.
//
// CMake: find_package(Highwater REQUIRED), then target_link_libraries(program PRIVATE Highwater::streams).
#pragma once

#include <highwater/streams/adapters.h>
#include <highwater/streams/application.h>
#include <highwater/streams/processor.h>
#include <highwater/streams/test_driver.h>

#include <concepts>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace highwater::streams {

template <class K, class V>
struct Stream;
template <class K, class V>
struct Table;

template <class K, class V>
struct GlobalTable {
  NodeId node = {};
};

// K is Windowed after windowed_by().
template <class K, class V>
struct GroupedStream {
  detail::Handle handle;
  std::optional<Windows> windows = {};

  GroupedStream<Windowed<K>, V> windowed_by(const Windows& kind) const {
    static_assert(std::same_as<typename detail::Keys<K>::Plain, K>,
                  "The key has a window already: select a new key first");
    return {handle, kind};
  }

  // add(A&, const V&) changes the aggregate in place. Session windows also need `merge`.
  template <class A, class Add>
  Table<K, A> aggregate(A initial, Add add, const Stored<std::type_identity_t<A>>& store = {},
                        const std::type_identity_t<std::function<void(A&, const A&)>>& merge = {}) const {
    Aggregator aggregator{detail::initializer(std::move(initial)), detail::updater<A, V>(std::move(add))};
    if (merge)
      aggregator.merge = [merge](void* total, const void* later) {
        merge(*static_cast<A*>(total), detail::as<A>(later));
      };
    return build<A>(std::move(aggregator), store);
  }
  Table<K, std::int64_t> count(const Stored<std::int64_t>& store = {}) const {
    return aggregate(
        std::int64_t{0}, [](std::int64_t& total, const V&) { ++total; }, store,
        [](std::int64_t& total, std::int64_t later) { total += later; });
  }
  // combine(const V&, const V&) returns a V. The first value is taken as it is.
  template <class Combine>
  Table<K, V> reduce(Combine combine, const Stored<V>& store = {}) const {
    const auto merge = [combine](void* total, const void* later) mutable {
      *static_cast<V*>(total) = combine(detail::as<V>(total), detail::as<V>(later));
    };
    return build<V>({.initialize = detail::initializer(V{}),
                     .add = [apply = merge](const Event& event, void* total) mutable { apply(total, event.value); },
                     .merge = merge,
                     .assign = [](void* total, const void* first) { *static_cast<V*>(total) = detail::as<V>(first); }},
                    store);
  }

  // Deduplication: the first or the last record of each key.
  Table<K, V> first(const Stored<V>& store = {}) const { return {rank({}, store)}; }
  Table<K, V> last(const Stored<V>& store = {}) const { return {rank({.later_wins = true}, store)}; }
  // The changes of the `limit` values with the highest score (a number or a string) of each key. The earlier record
  // wins a tie. A null value vacates a rank.
  template <class F>
  Stream<typename detail::Keys<K>::WithRank, V> top(std::int64_t limit, F score, const Stored<V>& store = {},
                                                    SortOrder order = SortOrder::descending) const {
    return {rank(detail::ranking<K, V>(limit, std::move(score), order), store)
                .template with_ranks<typename detail::Keys<K>::Plain>()};
  }

 private:
  detail::Handle results(detail::Handle next) const {
    if (!windows) return next;
    next.format.window = windows->kind == Windows::Kind::session ? KeyWindow::session : KeyWindow::time;
    next.format.window_size = windows->size;
    return next;
  }
  detail::Handle rank(Ranking ranking, const Stored<V>& store) const {
    detail::Handle next = results(handle.partitioned(store.name));
    next.format.value = store.serde.or_else(next.format.value);
    return next.at(windows
                       ? next.graph->rank_windows(next.node, *windows, std::move(ranking), {store.name, next.format})
                       : next.graph->rank(next.node, std::move(ranking), {store.name, next.format}));
  }
  template <class A>
  Table<K, A> build(Aggregator aggregator, const Stored<A>& store) const {
    detail::Handle next = results(handle.partitioned(store.name)).template with_values<V, A>();
    next.format.value = store.serde.or_else(next.format.value);
    if (!windows) return {next.at(next.graph->aggregate(next.node, std::move(aggregator), {store.name, next.format}))};
    return {
        next.at(next.graph->aggregate_windows(next.node, *windows, std::move(aggregator), {store.name, next.format}))};
  }
};

template <class K, class V>
struct GroupedTable {
  detail::Handle handle;
  Mapper group;
  Format rows = {};  // of the table

  // When a row changes, subtract(A&, const V&) removes its old value and add(A&, const V&) adds the new one.
  template <class A, class Add, class Subtract>
  Table<K, A> aggregate(A initial, Add add, Subtract subtract,
                        const Stored<std::type_identity_t<A>>& store = {}) const {
    const Format result{handle.format.key, store.serde.or_else(handle.with_values<V, A>().format.value)};
    const Aggregator aggregator{detail::initializer(std::move(initial)), detail::updater<A, V>(std::move(add)),
                                detail::updater<A, V>(std::move(subtract))};
    return {{handle.graph,
             handle.graph->aggregate_table(handle.node, group, handle.format, aggregator, {store.name, result}),
             result}};
  }
  Table<K, std::int64_t> count(const Stored<std::int64_t>& store = {}) const {
    return aggregate(
        std::int64_t{0}, [](std::int64_t& total, const V&) { ++total; }, [](std::int64_t& total, const V&) { --total; },
        store);
  }
  // As GroupedStream::top(). `score` takes only the value, and the row with the lower serialized key wins a tie.
  template <class F>
  Stream<Ranked<K>, V> top(std::int64_t limit, F score, const Stored<V>& store = {},
                           SortOrder order = SortOrder::descending) const {
    const auto of_value = [score](const V& value) mutable { return std::invoke(score, value); };
    const Format result{handle.format.key, store.serde.or_else(rows.value)};
    const NodeId ranks =
        handle.graph->rank_table(handle.node, group, {rows.key, result.value, rows.window, rows.window_size},
                                 detail::ranking<K, V>(limit, of_value, order), {store.name, result});
    return {detail::Handle{handle.graph, ranks, result}.with_ranks<K>()};
  }
};

// The latest value of each key. In a join's function, a side that may be missing is a pointer.
template <class K, class V>
struct Table {
  detail::Handle handle;

  Stream<K, V> to_stream() const { return {handle}; }
  Table with_serdes(const Serdes<K, V>& serdes) const { return {to_stream().with_serdes(serdes).handle}; }
  // Stores the result of a filter, a mapping or a join, for queries.
  Table materialize(const Stored<V>& store) const { return to_stream().to_table(store); }

  template <class F>
  Table filter(F keep) const {
    return {handle.at(handle.graph->filter_table(
        handle.node, [keep](const Event& event) mutable { return detail::call<K, V>(keep, event); }))};
  }
  template <class F, class R = detail::Mapped<K, V, F>>
  Table<K, R> map_values(F function) const {
    return {
        handle.with_values<V, R>().at(handle.graph->map_table(handle.node, detail::mapper<K, V>(std::move(function))))};
  }
  template <class F, class G = detail::Mapped<K, V, F>>
  GroupedTable<G, V> group_by(F key) const {
    return {handle.with_keys<K, G>(), detail::mapper<K, V>(std::move(key)), handle.format};
  }

  template <JoinKind kind = JoinKind::inner, class W, class F, class R = detail::Joined<kind, V, W, F>>
  Table<K, R> join(const Table<K, W>& other, F combine) const {
    return {handle.with_values<V, R>().at(handle.graph->join_tables(handle.node, other.handle.node, kind,
                                                                    detail::joiner<kind, V, W>(std::move(combine))))};
  }
  // Joins each row with the row of `other` whose key `foreign_key` returns.
  template <JoinKind kind = JoinKind::inner, class O, class W, class G, class F,
            class R = detail::Joined<kind, V, W, F>>
  Table<K, R> join_foreign(const Table<O, W>& other, G foreign_key, F combine,
                           const Stored<std::type_identity_t<R>>& store = {}) const {
    static_assert(std::same_as<detail::Mapped<K, V, G>, O>, "The foreign key must have the other table's key type");
    detail::Handle next = handle.with_values<V, R>();
    next.format.value = store.serde.or_else(next.format.value);
    return {next.at(handle.graph->join_foreign_key(handle.node, other.handle.node, kind,
                                                   detail::mapper<K, V>(std::move(foreign_key)),
                                                   detail::joiner<kind, V, W>(std::move(combine)), handle.format,
                                                   other.handle.format, {store.name, next.format}))};
  }
  // The same with every version of the result in time order, as a later join with a stream needs it.
  template <JoinKind kind = JoinKind::inner, class O, class W, class G, class F,
            class R = detail::Joined<kind, V, W, F>>
  Table<K, R> join_foreign_ordered(const Table<O, W>& other, G foreign_key, F combine,
                                   const Stored<std::type_identity_t<R>>& store = {}) const {
    static_assert(std::same_as<detail::Mapped<K, V, G>, O>, "The foreign key must have the other table's key type");
    detail::Handle next = handle.with_values<V, R>();
    next.format.value = store.serde.or_else(next.format.value);
    return {next.at(handle.graph->join_foreign_key_ordered(
        handle.node, other.handle.node, kind, detail::mapper<K, V>(std::move(foreign_key)),
        detail::joiner<kind, V, W>(std::move(combine)), handle.format, other.handle.format,
        {store.name, next.format}))};
  }
};

template <class K, class V>
struct Stream {
  detail::Handle handle;

  // For the stores and topics that follow.
  Stream with_serdes(const Serdes<K, V>& serdes) const {
    return {{handle.graph, handle.node, serdes.over(handle.format), handle.is_rekeyed}};
  }
  void to(std::string topic, const Serdes<K, V>& serdes = {}) const {
    handle.graph->sink(handle.node, std::move(topic), serdes.over(handle.format));
  }

  template <class F>
  Stream filter(F keep) const {
    return {transform([keep](const Event& event, Output& out) mutable {
      if (event.value == nullptr || detail::call<K, V>(keep, event)) out.forward(event);
    })};
  }
  // The records that pass the test, and the others.
  template <class F>
  std::pair<Stream, Stream> split(F test) const {
    return {filter(test), Stream{transform([test](const Event& event, Output& out) mutable {
              if (event.value != nullptr && !detail::call<K, V>(test, event)) out.forward(event);
            })}};
  }
  template <class F>
  Stream peek(F action) const {
    return {transform([action](const Event& event, Output& out) mutable {
      if (event.value != nullptr) detail::call<K, V>(action, event);
      out.forward(event);
    })};
  }
  template <class F, class R = detail::Mapped<K, V, F>>
  Stream<K, R> map_values(F function) const {
    return {transform([apply = detail::mapper<K, V>(std::move(function))](Event event, Output& out) mutable {
              event.value = apply(event);
              out.forward(event);
            }).template with_values<V, R>()};
  }
  // The function returns a container of values.
  template <class F, class R = typename detail::Returned<K, V, F>::value_type>
  Stream<K, R> flat_map_values(F function) const {
    return {transform([function](Event event, Output& out) mutable {
              if (event.value == nullptr) return out.drop(DropCause::null_value);
              for (const R& value : detail::call<K, V>(function, event)) {
                event.value = &value;
                out.forward(event);
              }
            }).template with_values<V, R>()};
  }
  template <class F, class G = detail::Mapped<K, V, F>>
  Stream<G, V> select_key(F function) const {
    return {transform([apply = detail::mapper<K, V>(std::move(function))](Event event, Output& out) mutable {
              if (event.value == nullptr) return out.drop(DropCause::null_value);
              event.key = apply(event);
              out.forward(event);
            }).template with_keys<K, G>()};
  }
  // The function returns a std::pair of key and value; for flat_map, a container of pairs.
  template <class F>
  auto map(F function) const {
    return unpack<detail::Mapped<K, V, F>>(map_values(std::move(function)).handle.node);
  }
  template <class F>
  auto flat_map(F function) const {
    return unpack<typename detail::Returned<K, V, F>::value_type>(flat_map_values(std::move(function)).handle.node);
  }
  Stream merge(const Stream& other) const {
    return {{handle.graph, handle.graph->merge(handle.node, other.handle.node), handle.format,
             handle.is_rekeyed || other.handle.is_rekeyed}};
  }
  Stream repartition(std::string name = {}, std::optional<std::int32_t> partitions = {}) const {
    return {{handle.graph, handle.graph->repartition(handle.node, std::move(name), handle.format, partitions),
             handle.format}};
  }

  // Results of final windows, sessions and outer joins have old timestamps. This holds records back to sort them.
  Stream sort_by_time(std::string store = {}) const {
    const detail::Handle input = handle.partitioned(store);
    return {input.at(handle.graph->sort_by_time(input.node, {std::move(store), input.format}))};
  }

  // `retention` is for windowed keys: see StoreSpec.
  Table<K, V> to_table(const Stored<V>& store = {}, Milliseconds retention = {}) const {
    const detail::Handle input = with_serdes({.value = store.serde}).handle.partitioned(store.name);
    return {input.at(handle.graph->to_table(input.node, {store.name, input.format, retention}))};
  }
  GroupedStream<K, V> group_by_key() const { return {handle}; }
  template <class F>
  auto group_by(F key) const {
    return select_key(std::move(key)).group_by_key();
  }

  // In `combine`, a side that may be missing is a pointer: join<JoinKind::left>(other, [](const V&, const W*) {...}).
  template <JoinKind kind = JoinKind::inner, class W, class F, class R = detail::Joined<kind, V, W, F>>
  Stream<K, R> join(const Stream<K, W>& other, const JoinWindows& windows, F combine,
                    const std::string& name = {}) const {
    const StoreSpec left_store{name.empty() ? name : name + "-left", handle.format};
    const StoreSpec right_store{name.empty() ? name : name + "-right", other.handle.format};
    const detail::Handle left = handle.partitioned(left_store.name);
    const detail::Handle right = other.handle.partitioned(right_store.name);
    return {left.with_values<V, R>().at(handle.graph->join_streams(left.node, right.node, kind, windows,
                                                                   detail::joiner<kind, V, W>(std::move(combine)),
                                                                   left_store, right_store))};
  }
  template <JoinKind kind = JoinKind::inner, class W, class F, class R = detail::Joined<kind, V, W, F>>
  Stream<K, R> join(const Table<K, W>& table, F combine) const {
    detail::Handle left = handle.partitioned();
    if (const Milliseconds delay = handle.graph->disorder(table.handle.node); delay.count() > 0)
      left.node = handle.graph->sort_by_time(left.node, {"", left.format}, delay);
    return {left.with_values<V, R>().at(handle.graph->join_stream_table(
        left.node, table.handle.node, kind, detail::joiner<kind, V, W>(std::move(combine))))};
  }
  template <JoinKind kind = JoinKind::inner, class O, class W, class G, class F,
            class R = detail::Joined<kind, V, W, F>>
  Stream<K, R> join(const GlobalTable<O, W>& table, G key, F combine) const {
    static_assert(std::same_as<detail::Mapped<K, V, G>, O>, "The lookup key must have the global table's key type");
    return {handle.with_values<V, R>().at(handle.graph->join_global(handle.node, table.node, kind,
                                                                    detail::mapper<K, V>(std::move(key)),
                                                                    detail::joiner<kind, V, W>(std::move(combine))))};
  }

  // create(Context<G, R>) is called for each task and returns a function of const Record<K, V>&.
  template <class G, class R, class Create>
  Stream<G, R> process(Create create, std::vector<StoreSpec> stores = {}) const {
    const auto factory = [create](ProcessorContext& context) mutable {
      return [apply = create(Context<G, R>(context))](const Event& event) mutable {
        const K& key = detail::Keys<K>::of(event);
        apply(Record<K, V>{event.key == nullptr ? nullptr : &key, static_cast<const V*>(event.value), event.timestamp,
                           event.headers});
      };
    };
    const NodeId input = stores.empty() ? handle.node : handle.partitioned().node;
    return {handle.with_keys<K, G>().template with_values<V, R>().at(
        handle.graph->process(input, factory, std::move(stores)))};
  }

 private:
  detail::Handle transform(Transform function) const {
    return handle.at(handle.graph->transform(handle.node, std::move(function)));
  }

  template <class Pair, class G = detail::Pointee<typename Pair::first_type>,
            class R = detail::Pointee<typename Pair::second_type>>
  Stream<G, R> unpack(NodeId pairs) const {
    return {handle.with_keys<K, G>().template with_values<V, R>().at(
        handle.graph->transform(pairs, [](Event event, Output& out) {
          if (event.value == nullptr) return out.drop(DropCause::null_value);
          const Pair& pair = detail::as<Pair>(event.value);
          event.key = detail::address(pair.first);
          event.value = detail::address(pair.second);
          out.forward(event);
        }))};
  }
};

template <class K, class V>
struct Consumed {
  AnySerde<typename detail::Keys<K>::Plain> key = {};
  AnySerde<V> value = {};
  std::function<std::int64_t(const V&)> timestamp = {};  // event time; default: the record's timestamp
  Windows windows = {};                                  // for a Windowed key: those that produced it
  Milliseconds disorder = {};                            // for results of another topology: its Graph::disorder()
  Milliseconds retention = {};                           // for a table with a Windowed key: see StoreSpec
};

class Topology : public Graph {
 public:
  template <class K, class V>
  Stream<K, V> stream(std::string topic, const Consumed<K, V>& consumed = {}) {
    Format format{consumed.key.or_else(), consumed.value.or_else(), KeyWindow::none, consumed.windows.size};
    if (!std::same_as<typename detail::Keys<K>::Plain, K>)
      format.window = consumed.windows.kind == Windows::Kind::session ? KeyWindow::session : KeyWindow::time;
    TimestampExtractor extractor;
    if (consumed.timestamp)
      extractor = [extract = consumed.timestamp](const Event& event) {
        return event.value == nullptr ? event.timestamp : extract(detail::as<V>(event.value));
      };
    const NodeId node = source(std::move(topic), format, std::move(extractor));
    if (consumed.disorder.count() != 0) declare_disorder(node, consumed.disorder);
    return {{this, node, format}};
  }
  template <class K, class V>
  Table<K, V> table(std::string topic, const Stored<V>& store = {}, const Consumed<K, V>& consumed = {}) {
    return stream<K, V>(std::move(topic), consumed).to_table(store, consumed.retention);
  }
  template <class K, class V>
  GlobalTable<K, V> global_table(std::string topic, std::string store = {}, const Serdes<K, V>& serdes = {}) {
    return {Graph::global_table(std::move(topic), {std::move(store), serdes.over()})};
  }
};

}  // namespace highwater::streams
