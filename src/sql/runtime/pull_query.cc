#include "sql/runtime/pull_query.h"

#include <fmt/core.h>
#include <highwater/runtime.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/foundation/base/retry.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"
#include "sql/execution/index_order.h"
#include "sql/formats/internal_format.h"
#include "sql/plan/final_group.h"
#include "sql/pull/entry_reader.h"
#include "sql/runtime/cluster.h"
#include "sql/runtime/query_properties.h"
#include "streams/operators/query.h"

namespace highwater::sql {
namespace {

using RowSize = std::uint32_t;  // little-endian
constexpr std::int32_t any_partition = -1;
constexpr std::size_t rows_per_tick = 4096;
constexpr std::size_t rows_per_hurried_tick = 64;
// A server that scans sends an empty row at least once a second.
constexpr kafka::Milliseconds peer_silence_limit{15'000};

template <class T>
SqlResult<T> checked(streams::Result<T> result) {
  if (!result) return cluster_error("Cannot read the store", result.error());
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return std::move(*result);
  }
}

std::unexpected<Error> lost_snapshot(const Source& table) {
  return unavailable(
      ErrorCause::snapshot_too_old,
      fmt::format("The snapshot is too old: {} no longer has the state that this query reads, because it "
                  "has moved or restarted, or an hour has passed. Run the query or transaction again.",
                  quote_identifier(table.name)));
}

Error failed_row(const Source& table, std::string_view failure) {
  return invalid(ErrorCause::bad_value,
                 fmt::format("The answer would be wrong. {} has a row in which a value fails{}. Correct or delete the "
                             "row. To answer without such values instead, run: {}",
                             quote_identifier(table.name), failure, skip_statement(table)))
      .error();
}

class PullRun {
 public:
  PullRun(const PullQuery& query, Search search, RowSink& sink)
      : query_(query), plan_(query.plan), sink_(sink), search_(search) {}

  SqlResult<void> attach(const PersistentQueries& queries) {
    const RunningQueryPtr running = queries.running(query_.source);
    if (!running || !running->table) return unavailable(fmt::format("Query {} is not running.", query_.source.id));
    running_ = running;
    view_ = &*running->table;
    reader_.emplace(plan_, *view_);
    // A page that is kept saves little for a few rows.
    if (!plan_.keys && !query_.never_waits) pages_ = queries.pages();
    HW_ASSIGN(locations_, checked(running_->application.locate_all(view_->store)));
    keys_.clear();
    if (!plan_.keys) return {};
    for (const Row& key : *plan_.keys) {
      if (!view_->locates_keys) {
        keys_[any_partition].push_back(key);
        continue;
      }
      HW_ASSIGN(const streams::Location location, checked(running_->application.locate(view_->store, &key)));
      keys_[location.partition].push_back(key);
    }
    return {};
  }

  SqlResult<void> read_all(const Forwarding& forwarding) {
    HW_TRY(read_remaining(forwarding));
    if (search_ == Search::other_partitions || !may_have_missed_keys()) return {};
    search_ = Search::other_partitions;
    done_.clear();
    return read_remaining(forwarding);
  }

  SqlResult<void> read_remaining(const Forwarding& forwarding) {
    std::map<std::string, PartitionSet> remote;
    SqlResult<void> result;
    for (const streams::Location& location : locations_) {
      const std::int32_t partition = location.partition;
      const auto has_keys = [&](const auto& entry) { return is_searched(partition, entry.first); };
      if (done_.contains(partition) || (plan_.keys && std::ranges::none_of(keys_, has_keys))) continue;
      if (!location.is_local) {
        remote[location.active].insert(partition);
      } else if (auto read = read_partition(partition); !read) {
        result = std::move(read);
      }
    }
    for (const auto& [server, partitions] : remote) {
      auto read = forward(forwarding, server, partitions);
      if (!read && query_.reads_standbys) read = read_standbys(forwarding, partitions);
      if (!read) result = std::move(read);
    }
    return result;
  }

  SqlResult<void> read_partition(std::int32_t partition) {
    if (is_over()) return {};
    HW_TRY(check_lag(partition));
    if (query_.stop == 0) HW_TRY(check_revision(partition));
    const streams::OrderedRead how{query_.stop, reader_->is_raw(), query_.never_waits, pages_};
    streams::Query range{.to = &how,
                         .earliest_start = plan_.earliest_start,
                         .latest_start = plan_.latest_start,
                         .partition = partition,
                         .allows_stale = query_.reads_standbys};
    const auto read = [&] { return read_store(range, [this](const auto& event) { return visit(event); }); };
    const std::uint64_t before = rows_;
    SqlResult<void> result;
    // For a moment after a change of the table's types, the query that runs may have another order.
    if (std::optional<SqlResult<void>> indexed = read_index(range)) {
      result = std::move(*indexed);
    } else if (plan_.ranges && plan_.ranges->order == view_->order->name()) {
      result = read_ranges(range, *plan_.ranges, *view_->order, "",
                           [this](const streams::Event& event) { return &reader_->key_of(event); });
    } else if (!plan_.keys) {
      result = read();
    }
    for (const auto& [expected, keys] : keys_) {
      if (!is_searched(partition, expected)) continue;
      for (const Row& key : keys) {
        range.key = &key;
        if (result && continues_ && count_visit()) result = read();
      }
    }
    if (final_error_) return std::unexpected(*final_error_);
    return conclude(result, {partition}, before);
  }

  // After a failure in the middle of a partition, a retry would repeat rows.
  const std::optional<Error>& final_error() const { return final_error_; }
  bool is_over() const { return !continues_ || final_error_; }

 private:
  SqlResult<void> read_store(const streams::Query& query, const auto& visitor) {
    streams::Result<void> read = running_->application.query(view_->store, query, [&](const streams::Event& event) {
      const bool is_empty_page = event.key == nullptr && event.value == nullptr;
      return is_empty_page ? continues_ = sink_.tick() : visitor(event);
    });
    if (!read && read.error().kind == streams::Error::Kind::timed_out) return lost_snapshot(*plan_.table);
    return checked(std::move(read));
  }

  // Returns nothing if the partition has no index for the query at its cut.
  std::optional<SqlResult<void>> read_index(const streams::Query& query) {
    if (!plan_.indexed || query_.stop == 0 || !view_->indexes) return std::nullopt;
    const OrderedKey& key = *plan_.indexed->key;
    const KeyRanges& ranges = plan_.indexed->ranges;
    std::optional<IndexKeyReader> keys;
    if (ranges.limit) keys.emplace(*plan_.table, key.columns, *view_);
    const std::uint64_t before = rows_;
    SqlResult<void> result = read_ranges(query, ranges, key.order, stored_index_name(*view_, key.columns, ranges.order),
                                         [&](const streams::Event& event) { return keys->read(event); });
    if (!result && result.error().cause == ErrorCause::snapshot_too_old && rows_ == before) return std::nullopt;
    return result;
  }

  // `key_of` may return null or an empty row if it cannot tell an entry's key.
  SqlResult<void> read_ranges(streams::Query query, const KeyRanges& wanted, const KeyOrder& order,
                              const std::string& index, const auto& key_of) {
    const auto read = [&](streams::Cursor cursor, const std::optional<RangeLimit>& limit) {
      cursor.index = index;
      query.from = &cursor;
      RangeCounter counter(order, limit);
      return read_store(query, [&](const streams::Event& event) {
        const Row* key = counter.needs_keys() ? key_of(event) : &no_key_;
        const std::uint64_t before = rows_;
        if (key == nullptr || (key->empty() && key != &no_key_)) return visit(event);
        if (!counter.needs(*key) || !visit(event)) return false;
        if (rows_ > before) counter.count(*key);
        return !counter.is_complete();
      });
    };
    HW_TRY(read({.from = std::string(unplaced_keys)}, std::nullopt));
    for (const KeyRange& range : wanted.ranges) {
      if (!continues_ || !count_visit()) break;
      streams::Cursor cursor{.from = range.from, .to = range.to, .descends = wanted.limit && wanted.limit->descends};
      if (wanted.limit && std::cmp_less(wanted.limit->rows, cursor.page_entries))
        cursor.page_entries = static_cast<std::size_t>(wanted.limit->rows) + 1;
      HW_TRY(read(std::move(cursor), wanted.limit));
    }
    return {};
  }

  bool is_searched(std::int32_t partition, std::int32_t expected) const {
    return expected == any_partition || (partition == expected) == (search_ == Search::expected_partition);
  }

  // Only the number of rows shows that all keys were found, because other servers send no keys.
  bool may_have_missed_keys() const {
    if (!plan_.keys || !view_->locates_keys || !view_->has_foreign_placement) return false;
    return rows_ < plan_.keys->size() || (plan_.table->window && plan_.keys->size() > 1);
  }

  SqlResult<void> check_lag(std::int32_t partition) const {
    if (!query_.reads_standbys || !query_.max_lag) return {};
    for (const streams::TaskStatus& task : running_->application.status().tasks) {
      if (task.partition != partition || task.role == streams::TaskStatus::Role::active) continue;
      if (task.changelog_lag > *query_.max_lag)
        return unavailable(fmt::format("A standby replica of partition {} is {} records behind, which exceeds {}.",
                                       partition, task.changelog_lag, max_lag_property));
    }
    return {};
  }

  // After a replacement in place, the stored rows have the earlier columns until their groups were emitted again.
  SqlResult<void> check_revision(std::int32_t partition) const {
    const Plan& plan = *running_->plan;
    if (plan.revision == 0 || !final_group(plan)) return {};
    if (query_.never_waits) return unavailable("The table's revision must be read.");
    bool is_current = false;
    const auto compare = [&](const streams::Event& event) {
      is_current = *static_cast<const std::string_view*>(event.value) == std::to_string(plan.revision);
      return false;
    };
    HW_TRY(checked(running_->application.query(
        "revision", {.partition = partition, .allows_stale = query_.reads_standbys}, compare)));
    if (is_current) return {};
    return unavailable(query_.source.paused
                           ? "The table's columns were changed while its query is paused. RESUME the query to make the "
                             "table readable again."
                           : "Its rows are being replaced after a change of the table's definition. Try again later.");
  }

  bool count_visit() {
    return (++visited_ & ((query_.never_waits ? rows_per_hurried_tick : rows_per_tick) - 1)) != 0 ||
           (continues_ = sink_.tick());
  }

  SqlResult<void> conclude(SqlResult<void> result, const PartitionSet& partitions, std::uint64_t rows_before) {
    if (result) done_.insert(partitions.begin(), partitions.end());
    if (!result && (rows_ != rows_before || result.error().kind != ErrorKind::unavailable ||
                    result.error().cause == ErrorCause::snapshot_too_old))
      final_error_ = result.error();
    return result;
  }

  bool emit() {
    ++rows_;
    return continues_ = sink_.add({row_});
  }

  bool visit(const streams::Event& event) {
    if (!count_visit()) return false;
    std::string error;
    const streams::Result<bool> matches = reader_->read(event, row_, error);
    if (!matches) {
      final_error_ = checked(matches).error();
      return continues_ = false;
    }
    if (!reader_->failure().empty()) {
      final_error_ = failed_row(*plan_.table, reader_->failure());
      return continues_ = false;
    }
    if (!error.empty() && plan_.fails_on_error) {
      final_error_ = invalid(ErrorCause::bad_value, error + ".").error();
      return continues_ = false;
    }
    if (!error.empty()) query_.log({.text = error});
    return !*matches || emit();
  }

  // Removes the complete rows from the buffer.
  SqlResult<void> take_rows(std::string& buffer) {
    std::string_view rest = buffer;
    for (RowSize size = 0; continues_ && rest.size() >= sizeof(size); rest.remove_prefix(sizeof(size) + size)) {
      std::memcpy(&size, rest.data(), sizeof(size));
      if (rest.size() - sizeof(size) < size) break;
      if (size == 0) continue;
      HW_TRY(checked(decode_internal(rest.substr(sizeof(size), size), plan_.columns.size(), row_)));
      emit();
    }
    buffer.erase(0, buffer.size() - rest.size());
    return {};
  }

  SqlResult<void> forward(const Forwarding& forwarding, const std::string& server, const PartitionSet& partitions) {
    if (is_over()) return {};
    if (server.empty()) return unavailable("A partition is currently not assigned to any server.");
    if (query_.never_waits) return unavailable("A partition is on another server.");
    Json body = forwarding.body();
    Json& list = body.add(std::string(partitions_member(search_)), Json::array());
    for (const std::int32_t partition : partitions) list.push(partition);
    const std::string text = body.dump();
    const std::uint64_t before = rows_;
    std::string buffer;
    SqlResult<void> result;
    Instant silence = io::deadline_after(peer_silence_limit);
    http::ClientRequest request{"POST", server + std::string(forwarded_pull_path), forwarding.headers(), text,
                                Duration{}};
    request.on_data = [&](std::string_view bytes) {
      result = take_rows(buffer.append(bytes));
      silence = io::deadline_after(peer_silence_limit);
      return result && continues_;
    };
    request.is_cancelled = [&] {
      continues_ = continues_ && sink_.tick();
      return !continues_ || io::has_passed(silence);
    };
    const auto response = forwarding.client.send(request);
    if (!continues_) return {};
    if (result && !response) {
      const auto seconds = peer_silence_limit.count() / 1000;
      result = unavailable(io::has_passed(silence) ? fmt::format("{} has sent nothing for {} s.", server, seconds)
                                                   : response.error().text);
    }
    if (result && !response->ok()) {
      const Json failure = Json::parse(response->body).value_or(Json());
      const std::string& reason = failure["message"].text();
      result = unavailable(fmt::format("{} responded with {}: {}", server, response->status, reason));
      if (failure["error_code"].as_int() == lost_snapshot_code) result = lost_snapshot(*plan_.table);
      // An expression has failed there, and would again.
      if (response->status == 400 && (plan_.fails_on_error || plan_.table->has_envelope))
        result = invalid(ErrorCause::bad_value, reason);
    }
    return conclude(result, partitions, before);
  }

  SqlResult<void> read_standbys(const Forwarding& forwarding, const PartitionSet& partitions) {
    for (const std::int32_t partition : partitions) {
      SqlResult<void> read = read_partition(partition);
      for (const std::string& server : locations_.at(static_cast<std::size_t>(partition)).standbys)
        if (!read) read = forward(forwarding, server, {partition});
      HW_TRY(read);
    }
    return {};
  }

  const PullQuery& query_;
  const PullPlan& plan_;
  RowSink& sink_;
  Search search_;
  RunningQueryPtr running_;
  const TableView* view_ = nullptr;  // of running_
  std::optional<EntryReader> reader_;
  std::shared_ptr<streams::PageCache> pages_;
  const Row no_key_;
  std::vector<streams::Location> locations_;
  std::map<std::int32_t, std::vector<Row>> keys_;  // by their expected partition
  PartitionSet done_;                              // in this search
  Row row_;
  std::uint64_t rows_ = 0;
  std::uint64_t visited_ = 0;
  bool continues_ = true;
  std::optional<Error> final_error_;
};

class VisitingSink final : public RowSink {
 public:
  VisitingSink(const RowVisitor& visit, RowSink& result) : visit_(visit), result_(result) {}

  bool add(const PushedRow& row) override { return visit_(row.columns); }
  bool tick() override { return result_.tick(); }

 private:
  const RowVisitor& visit_;
  RowSink& result_;
};

class ServerPullHost final : public PullHost {
 public:
  ServerPullHost(const ScanReader& read, StateBudget& budget, const SpillOpener& spill, RowSink& sink)
      : read_(read), spill_(spill), share_(budget), sink_(sink) {}

  SqlResult<void> read(std::size_t scan, const RowVisitor& visit) override { return read_joined(scan, {}, visit); }
  SqlResult<void> read_joined(std::size_t scan, std::span<const JoinedValues> wanted,
                              const RowVisitor& visit) override {
    VisitingSink sink(visit, sink_);
    return read_(scan, wanted, sink);
  }
  bool tick() override { return sink_.tick(); }
  bool resize(std::size_t bytes) override { return share_.resize(bytes); }
  SqlResult<SpillFilePtr> open_spill_file() override { return spill_(); }
  const StateShare& share() const { return share_; }

 private:
  const ScanReader& read_;
  const SpillOpener& spill_;
  StateShare share_;
  RowSink& sink_;
};

}  // namespace

SqlResult<void> run_pull_query(const PullQuery& query, const PersistentQueries& queries, const Forwarding& forwarding,
                               kafka::Milliseconds limit, RowSink& sink) {
  PullRun run(query, Search::expected_partition, sink);
  for (Retry retry({Duration::from_ms(10), Duration::from_ms(200)}, io::deadline_after(limit)); sink.tick();) {
    SqlResult<void> result = run.attach(queries);
    if (result) result = run.read_all(forwarding);
    if (const std::optional<Error>& error = run.final_error()) return std::unexpected(*error);
    if (result || run.is_over()) return {};
    if (query.never_waits) return result;
    const streams::Status status = queries.report(query.source).status;
    const bool lasts = status.state == streams::State::failed || (status.error && is_unknown_topic(*status.error));
    if ((lasts && !query.source.successor) || queries.is_outdated(query.source) ||
        retry.is_over(io::read_monotonic())) {
      return unavailable(fmt::format("Table {} is not available now: {}", quote_identifier(query.plan.table->name),
                                     status.error ? status.error->text : result.error().text));
    }
    const kafka::BlockingScope blocking;
    io::wait_until(io::read_monotonic() + retry.next_delay());
  }
  return {};
}

SqlResult<void> run_local_pull_query(const PullQuery& query, const PersistentQueries& queries,
                                     const PartitionSet& partitions, Search search, RowSink& sink) {
  PullRun run(query, search, sink);
  HW_TRY(run.attach(queries));
  for (const std::int32_t partition : partitions) HW_TRY(run.read_partition(partition));
  return {};
}

bool has_local_indexes(const PersistentQuery& source, const PersistentQueries& queries, const Catalog& catalog,
                       streams::CutNumber stop) {
  const RunningQueryPtr running = queries.running(source);
  if (!running || !running->table) return false;
  const TableView& view = *running->table;
  const auto locations = running->application.locate_all(view.store);
  const streams::OrderedRead how{stop, true};
  const auto has_index = [&](const IndexPtr& index) {
    const OrderedKey key(with_key_of(*index, *source.target));
    const streams::Cursor cursor{.from = std::string(unplaced_keys),
                                 .index = stored_index_name(view, key.columns, key.order.name())};
    return std::ranges::all_of(*locations, [&](const streams::Location& it) {
      return !it.is_local ||
             running->application.query(view.store, {.from = &cursor, .to = &how, .partition = it.partition},
                                        [](const streams::Event& /*event*/) { return false; });
    });
  };
  return locations && std::ranges::all_of(catalog.indexes_of(source.target->name), has_index);
}

SqlResult<void> run_pull_tree(const PullTree& tree, const ScanReader& read, StateBudget& budget,
                              const SpillOpener& spill, RowSink& sink) {
  ServerPullHost host(read, budget, spill, sink);
  PullState state(host);
  tree.rows(state, [&](RowView row) { return sink.add({row}); });
  if (const SqlResult<void> result = state.result(); !result)
    return std::unexpected(host.share().explain(result.error()));
  return {};
}

void append_forwarded_row(std::string& out, std::span<const Value> row) {
  const std::size_t start = out.size();
  out.append(sizeof(RowSize), '\0');
  if (row.empty()) return;
  encode_internal(Row(row.begin(), row.end()), out);
  const auto size = static_cast<RowSize>(out.size() - start - sizeof(RowSize));
  std::memcpy(&out[start], &size, sizeof(size));
}

}  // namespace highwater::sql
