// A model of a captured database: a log of transactions, each of which queries see only some time after its commit.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "connect/connectors/capture/table_events.h"
#include "connect/connectors/table_copy/test_copy.h"

namespace highwater::connect::capture::test_capture {

using table_copy::test_copy::Row;
using table_copy::test_copy::Rows;
using Tables = std::map<std::string, Rows>;

// The first two are copied by a sink. The events of the last have no key.
inline const std::string keyed_table = "db.parents", other_table = "db.children", keyless_table = "db.visits";
inline const std::vector<std::string> model_tables{keyed_table, other_table, keyless_table};

enum class Dialect : std::uint8_t { postgres, mysql };

struct Entry {
  enum class Kind : std::uint8_t {
    write,
    unlogged_write,  // the stream does not have it
    truncate,
    table_event,  // by which the source learns of unlogged writes
    signal,
  };
  using KeyedRow = std::optional<std::pair<std::int64_t, Row>>;

  Kind kind = Kind::write;
  std::string table;
  KeyedRow before;
  KeyedRow after;
  TableEvent event = TableEvent::changed_rows;
  std::string signal_type;

  void apply(Tables& tables) const {
    if (kind == Kind::truncate) tables[table].clear();
    if (before) tables[table].erase(before->first);
    if (after) tables[table].insert(*after);
  }
  bool locks(const std::string& name, const KeyedRow& row) const {
    return row && name == table && ((before && before->first == row->first) || (after && after->first == row->first));
  }
};

class ModelDatabase {
 public:
  static constexpr std::int64_t keys_per_table = 9;

  ModelDatabase(Dialect dialect, Random& random) : dialect_(dialect), random_(random) {
    for (const std::string& table : model_tables) latest_[table];
  }

  Dialect dialect() const { return dialect_; }
  const std::vector<std::vector<Entry>>& log() const { return log_; }
  // Of each transaction, whether a query sees it now.
  const std::vector<bool>& visible() const { return visible_; }
  bool shows_all_before(std::size_t end) const {
    return std::all_of(visible_.begin(), visible_.begin() + static_cast<std::ptrdiff_t>(end), std::identity());
  }
  const Tables& latest() const { return latest_; }

  Rows query(const std::string& table) const {
    Tables tables;
    for (std::size_t id = 0; id < log_.size(); ++id)
      for (const Entry& entry : log_[id])
        if (visible_[id] && entry.table == table) entry.apply(tables);
    return tables[table];
  }

  // MySQL's commits become visible in their order.
  void show(std::size_t id) {
    visible_[id] = true;
    if (dialect_ == Dialect::mysql) std::fill_n(visible_.begin(), id, true);
  }
  void show_all() { visible_.assign(log_.size(), true); }

  const std::string& any_table() { return model_tables[random_.below(model_tables.size())]; }

  // Inserts, updates, deletes and changes of keys.
  void write() {
    std::vector<Entry> entries;
    for (std::uint64_t count = 1 + random_.below(3); count > 0; --count) entries.push_back(change_row(any_table()));
    for (std::size_t id = 0; id < log_.size(); ++id)
      if (!visible_[id] && conflict(log_[id], entries)) show(id);
    log_.push_back(std::move(entries));
    visible_.push_back(false);
    if (random_.below(3) != 0) show(log_.size() - 1);
  }

  // Changes rows as far as the event admits. It is followed by `notice`.
  void write_unlogged(const std::string& table, TableEvent event, Entry notice) {
    std::vector<Entry> entries;
    for (std::int64_t id = 1; id <= keys_per_table; ++id) {
      Entry entry{.kind = Entry::Kind::unlogged_write, .table = table, .after = {{id, new_row()}}};
      if (latest_[table].contains(id)) entry.before = {id, latest_[table][id]};
      const bool is_admitted = event == TableEvent::gained_rows      ? !entry.before
                               : event == TableEvent::altered_values ? entry.before.has_value()
                                                                     : true;
      if (!is_admitted || random_.below(2) == 0) continue;
      if (event != TableEvent::gained_rows && event != TableEvent::altered_values && random_.below(2) == 0)
        entry.after.reset();
      entries.push_back(std::move(entry));
    }
    entries.push_back(std::move(notice));
    commit_alone(std::move(entries));
  }

  // As a statement that waits for all other transactions.
  void commit_alone(std::vector<Entry> entries) {
    for (const Entry& entry : entries) entry.apply(latest_);
    log_.push_back(std::move(entries));
    show_all();
  }

 private:
  Row new_row() { return {.n = ++versions_, .body = std::to_string(versions_)}; }

  Entry change_row(const std::string& table) {
    const Rows& rows = latest_[table];
    const std::int64_t id = random_.between(1, keys_per_table), other = random_.between(1, keys_per_table);
    Entry entry{.table = table, .after = {{id, new_row()}}};
    if (rows.contains(id)) {
      entry.before = {id, rows.at(id)};
      const std::uint64_t kind = random_.below(6);
      if (kind > 1) entry.after->second.body = rows.at(id).body;
      if (kind == 2 && !rows.contains(other)) entry.after->first = other;
      if (kind > 3) entry.after.reset();
    }
    entry.apply(latest_);
    return entry;
  }

  static bool conflict(const std::vector<Entry>& earlier, const std::vector<Entry>& later) {
    return std::ranges::any_of(later, [&](const Entry& entry) {
      return std::ranges::any_of(earlier, [&](const Entry& holder) {
        return holder.locks(entry.table, entry.before) || holder.locks(entry.table, entry.after);
      });
    });
  }

  Dialect dialect_;
  Random& random_;
  std::vector<std::vector<Entry>> log_;
  std::vector<bool> visible_;
  Tables latest_;
  std::int64_t versions_ = 0;
};

}  // namespace highwater::connect::capture::test_capture
