#include "connect/connectors/jdbc/sink/table_writer.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstring>
#include <tuple>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/secrets.h"
#include "common/io/linux/clock.h"

namespace highwater::connect::jdbc_sink {
namespace {

using origins::TableOrigins;

constexpr int max_table_changes = 20;  // while one transaction is prepared
constexpr std::int64_t comment_pause_ms = 60'000;
constexpr int cascades_pause_factor = 20;  // of the time that their query takes

}  // namespace

TaskResult<Outcome> TableWriter::write(std::span<const Change> changes, const BeforeCommit& before_commit) {
  std::size_t count = changes.size();
  for (int attempts = 0; attempts < max_table_changes;) {
    HW_ASSIGN(count, database_->prepare(changes.first(count)));
    for (const std::string& warning : database_->take_warnings()) context_.report_warning(warning);
    const std::size_t tried = count;
    HW_ASSIGN(const bool has_changed, record_origins(changes.first(count)));
    std::optional<Outcome> outcome;
    if (!has_changed) {
      HW_TRY(note_tables(changes.first(count)));
      HW_TRY(report_unlisted_deletes(changes.first(count)));
      HW_TRY(report_cascades(changes.first(count)));
      const Listed listed = find_listed(changes.first(count));
      HW_ASSIGN(outcome, listed.indexes.empty() ? commit(changes.first(count), before_commit)
                                                : write_listed(changes.first(count), listed, count, before_commit));
    }
    attempts += count == tried ? 1 : 0;
    if (!outcome) continue;
    outcome->deferred = changes.size() - count;
    return std::move(*outcome);
  }
  return retriable("the tables are being altered");
}

TaskResult<std::optional<Outcome>> TableWriter::commit(std::span<const Change> changes,
                                                       const BeforeCommit& before_commit) {
  if (!before_commit) return database_->attempt(changes, Database::Ending::commit);
  return database_->commit(changes, [&](const Outcome& outcome) { return before_commit(changes, outcome); });
}

// A foreign key can be added at any time. A repair deletes no row that is referenced.
TaskResult<> TableWriter::report_cascades(std::span<const Change> changes) {
  std::set<const Statement*> seen;
  for (const Change& change : changes) {
    const Statement& statement = *change.statement;
    if (!statement.removes() || !statement.is_captured || origins::is_from_repair(*change.record)) continue;
    Table* table = seen.insert(&statement).second ? table_of(statement) : nullptr;
    if (table == nullptr) continue;
    if (const Instant begun = io::read_monotonic(); begun >= table->cascades_expire) {
      HW_ASSIGN(const Database::Answer keys, database_->count_cascades(statement.table));
      if (keys.refusal)
        context_.report_warning(
            fmt::format("Cannot tell whether deletes in {} cascade: {}", statement.table, keys.refusal->reason));
      table->has_cascades = keys.number > 0;
      table->cascades_expire = begun + (keys.refusal ? Duration::from_seconds(3600)
                                                     : (io::read_monotonic() - begun) * cascades_pause_factor);
    }
    if (table->has_cascades) HW_TRY(gaps_.report_rows(statement.table, "cascade", cascade_gap));
  }
  return {};
}

// -- The origins of a table --

TableWriter::Table* TableWriter::table_of(const Statement& statement) {
  const TableState* state = database_->prepared_state(statement.table);
  if (state == nullptr) return nullptr;
  Table& table = tables_[statement.table];
  if (table.state == *state) return &table;
  table.state = *state;
  table.origins = origins_in(state->comment);
  table.list = table.origins.list.empty() ? "" : state->qualifier + dialect_.quote_name(table.origins.list);
  table.list_keys.reset();
  return &table;
}

bool TableWriter::repeats_delete(const Change& change, const Table& table) {
  return change.statement->removes() && !change.origin.is_exact && table.has_events;
}

TaskResult<bool> TableWriter::record_origins(std::span<const Change> changes) {
  std::set<std::pair<const Statement*, std::string_view>> seen;
  std::set<std::string_view> changed;
  for (const Change& change : changes) {
    if (!seen.emplace(change.statement, change.origin.name).second || changed.contains(change.statement->table))
      continue;
    Table* table = table_of(*change.statement);
    if (table == nullptr) continue;
    const origins::Origin& origin = change.origin;
    table->has_events = table->has_events || (origin.is_exact && !origin.name.empty());
    const bool is_tombstone = change.statement->removes() && !origin.is_exact;
    if (!is_tombstone) {
      if (table->seen_origin.empty()) table->seen_origin = change.origin.name;
      table->has_other_origin = table->has_other_origin || !origins::may_delete(change.origin, table->seen_origin);
    }
    HW_ASSIGN(bool has_changed, check_list(change.statement->table, *table));
    // The name of a tombstone may be another spelling of the first origin's.
    const bool is_known = is_tombstone && (table->has_events || origins::may_delete(origin, table->origins.first));
    if (!has_changed && !is_known && !origin.name.empty()) {
      HW_ASSIGN(has_changed, record_origin(change, *table));
    }
    if (has_changed) changed.insert(change.statement->table);
  }
  return !changed.empty();
}

// Only those with origins in their comment. If such a table is later empty and lacks them, it is a new one.
TaskResult<> TableWriter::note_tables(std::span<const Change> changes) {
  std::set<std::tuple<const Statement*, std::int32_t, std::string_view>> seen;
  for (const Change& change : changes) {
    const kafka::Received& place = *change.record->origin;
    if (!seen.insert({change.statement, place.partition, place.topic}).second) continue;
    const Table* table = table_of(*change.statement);
    if (table != nullptr && !table->origins.first.empty())
      HW_TRY(context_.note_table({std::string(place.topic), place.partition}, change.statement->table));
  }
  return {};
}

// The list follows the types of the table's key.
TaskResult<bool> TableWriter::check_list(const std::string& name, Table& table) {
  if (table.list.empty() || table.list_keys) return false;
  table.list_keys.emplace();
  HW_ASSIGN(Database::Answer answer, database_->run(fmt::format("SELECT 1 FROM {} LIMIT 1", table.list)));
  KeyColumns keys;
  if (!answer.refusal) {
    HW_ASSIGN(const TableState list, database_->inspect(table.list));
    keys = key_columns_of_list(list);
  }
  bool has_changed = false;
  for (const TableState::Column& key : keys) {
    const auto column = std::ranges::find(table.state.columns, key.name, &TableState::Column::name);
    if (column == table.state.columns.end() || column->type == key.type || answer.refusal) continue;
    HW_ASSIGN(answer, database_->run(dialect_.side_tables.retype(table.list, *column)));
    HW_TRY(database_->inspect(table.list));
    has_changed = true;
  }
  if (answer.refusal)
    context_.report_warning(fmt::format("Cannot use {}, which records the source table of each row of {}: {}",
                                        table.list, name, answer.refusal->reason));
  if (!answer.refusal) table.list_keys = std::move(keys);
  return has_changed;
}

TaskResult<bool> TableWriter::record_origin(const Change& change, Table& table) {
  TableOrigins wanted = table.origins.with(change.origin.name, origins::Content::rows);
  if (table.origins.first.empty() && may_list() && origins::is_shard_of(change.statement->table, wanted.first))
    wanted.is_shared = true;
  const bool is_listed = list_statements(*change.statement) != nullptr;
  const bool is_list_lost = !table.list.empty() && table.list_keys->empty();
  const bool needs_list =
      wanted.is_shared && (table.list.empty() || is_list_lost) && table.may_create_list && may_list();
  if (is_list_lost || (wanted.is_shared && !is_listed && !needs_list && wanted.first != change.origin.name))
    wanted.first_has_rest = false;
  if ((wanted == table.origins && !needs_list) || monotonic_ms() < table.comment_at_ms) return false;
  return store_origins(change, table, std::move(wanted), needs_list ? NewList::yes : NewList::no);
}

// Empty if the server refuses it.
TaskResult<std::string> TableWriter::create_list(const Statement& statement, const Table& table) {
  std::uint32_t random = 0;
  std::memcpy(&random, crypto::secure_random(sizeof random).data(), sizeof random);
  std::string name = new_list_name(statement.table, random);
  const std::string quoted = table.state.qualifier + dialect_.quote_name(name);
  const KeyColumns keys = key_columns_of(statement, table.state, dialect_).value_or(KeyColumns());
  HW_ASSIGN(const Database::Answer answer, database_->run(create_list_sql(quoted, keys, dialect_)));
  if (!answer.refusal) return name;
  context_.report_warning(
      fmt::format("The table {} has several source tables, but the helper table that records the source of each row "
                  "cannot be created: {}. As a result, a delete removes the row regardless of its source table, and a "
                  "truncate event removes only the rows whose records are still in the topic",
                  statement.table, answer.refusal->reason));
  return "";
}

TaskResult<bool> TableWriter::store_origins(const Change& change, Table& table, TableOrigins wanted, NewList new_list) {
  const std::string& name = change.statement->table;
  HW_TRY(database_->begin({name}));
  HW_ASSIGN(const TableState current, database_->inspect(name));
  if (current != table.state) {
    HW_TRY(database_->end(Database::Ending::roll_back));
    return true;
  }
  if (table.origins.first.empty()) {
    HW_ASSIGN(const Database::Answer row, database_->run(fmt::format("SELECT 1 FROM {} LIMIT 1", name)));
    wanted.first_has_rest = !row.refusal && row.number == 0;
    if (wanted.first_has_rest) {
      using Remedy = origins::TableGaps::Remedy;
      HW_ASSIGN(const bool is_replaced, context_.has_written(name));
      if (is_replaced)
        HW_TRY(gaps_.report_replacement(name, options_.only_adds_rows() ? Remedy::reset : Remedy::repair));
    }
  }
  if (!table.origins.first.empty() && !table.origins.is_shared) {
    wanted.since_us = wall_clock_us();
    // Its deletes so far may have removed the rows of this origin.
    if (!table.origins.first_has_rest && options_.deletes) HW_TRY(gaps_.report_unknown_origins(name));
  }
  std::string list;
  if (new_list == NewList::yes) {
    HW_ASSIGN(list, create_list(*change.statement, table));
    table.may_create_list = false;
    if (!list.empty()) wanted.list = list;
    wanted.first_has_rest = wanted.first_has_rest && !list.empty();
  }
  HW_ASSIGN(const auto commented, database_->set_comment(name, with_origins(current.comment, wanted)));
  const bool is_stored = commented == Database::Commented::done;
  if (!is_stored && !list.empty())
    HW_TRY(database_->run("DROP TABLE " + current.qualifier + dialect_.quote_name(list)));
  HW_TRY(database_->end(Database::commit_if(is_stored)));
  // The first origin would take these rows for its own.
  if (commented == Database::Commented::busy && !table.origins.first.empty())
    return retriable(
        fmt::format("a long transaction or query prevents the sink from setting the comment of {}, where it must "
                    "record that the table has several source tables before it writes more rows",
                    name));
  if (!is_stored) table.comment_at_ms = monotonic_ms() + comment_pause_ms;
  if (!is_stored && !table.origins.first.empty()) {
    context_.report_warning(
        fmt::format("The sink is not permitted to set the comment of the table {}, where it records that the table has "
                    "several source tables. Without that comment, a truncate event of {} can also remove the rows of "
                    "{}. Give the sink's database user the right to set the table's comment",
                    name, table.origins.first, change.origin.name));
    HW_TRY(gaps_.report_missing_list(name));
  }
  if (is_stored && wanted.first != change.origin.name && !table.origins.is_shared)
    context_.log().info("The table {} has rows of {}, and now also receives rows of {}", name, wanted.first,
                        change.origin.name);
  if (is_stored) HW_TRY(database_->inspect(name));
  return is_stored;
}

// -- Tables with a list --

const TableWriter::ListStatements* TableWriter::list_statements(const Statement& statement) {
  const Table* table = table_of(statement);
  if (table == nullptr || !table->list_keys || table->list_keys->empty()) return nullptr;
  const auto [entry, is_new] = list_statements_.try_emplace({&statement, table->list});
  const auto keys = is_new ? key_columns_of(statement, table->state, dialect_) : std::nullopt;
  if (keys && names_of(*keys) == names_of(*table->list_keys)) {
    using enum Statement::Action;
    entry->second = {list_statement(look_up, statement, table->list, *keys),
                     list_statement(Statement::Action::write, statement, table->list, *keys),
                     list_statement(remove, statement, table->list, *keys), presence_statement(statement, *keys)};
  }
  return entry->second ? &*entry->second : nullptr;
}

TaskResult<> TableWriter::report_unlisted_deletes(std::span<const Change> changes) {
  std::set<const Statement*> seen;
  for (const Change& change : changes) {
    if (!change.statement->removes() || change.origin.name.empty() || !seen.insert(change.statement).second) continue;
    const Table* table = table_of(*change.statement);
    if (table == nullptr || list_statements(*change.statement) != nullptr || repeats_delete(change, *table)) continue;
    const std::string& name = change.statement->table;
    if (table->origins.is_shared || table->has_other_origin) {
      HW_TRY(gaps_.report_missing_list(name));
    } else if (!table->origins.first_has_rest) {
      using enum origins::TableGaps::Topics;
      const bool has_one_table = !options_.table_format.contains("${");
      HW_TRY(gaps_.check_adopted(name, std::string(change.record->origin->topic), change.origin,
                                 has_own_table(*change.record, options_) ? own
                                 : has_one_table                         ? all
                                                                         : unknown));
    }
  }
  return {};
}

TableWriter::Listed TableWriter::find_listed(std::span<const Change> changes) {
  Listed listed;
  list_rows_.clear();
  std::map<const Statement*, const ListStatements*> known;
  for (std::size_t index = 0; index < changes.size(); ++index) {
    const Change& change = changes[index];
    const auto [statements, is_new] = known.try_emplace(change.statement);
    if (is_new) statements->second = list_statements(*change.statement);
    if (statements->second == nullptr) continue;
    listed.places.push_back(listed.indexes.size());
    listed.indexes.push_back(index);
    listed.look_ups.push_back(
        {change.record, &list_rows_.emplace_back(list_row(change, {})), &statements->second->look_up});
    listed.tables.insert(change.statement->table);
  }
  for (std::size_t place = 0; place < listed.indexes.size(); ++place) {
    const Change& change = changes[listed.indexes[place]];
    if (tables_.at(change.statement->table).origins.rival_of_rest(change.origin).empty()) continue;
    listed.places.push_back(place);
    listed.look_ups.push_back({change.record, listed.look_ups[place].row, &known[change.statement]->presence});
  }
  return listed;
}

// Returns whether the change is written.
bool TableWriter::apply(const Change& change, ListedRow& row, Plan& planned) {
  const Table& known = tables_.at(change.statement->table);
  const origins::TableOrigins& table = known.origins;
  const origins::Origin& origin = change.origin;
  origins::Origin owner = row.owner;
  if (owner.name.empty() && row.is_present) owner.displaced = table.rival_of_rest(origin);
  const auto hand_to = [&](origins::Origin next) {
    row.has_changed = row.has_changed || !row.owner.name.empty() || !next.name.empty();
    row.owner = std::move(next);
    row.is_present = false;
  };
  if (!change.statement->removes()) {
    const bool is_written = origins::may_write(origin, owner);
    hand_to(is_written ? origin : owner);
    row.owner.displaced = origins::displaced_after(origin, owner, table);
    return is_written;
  }
  using enum origins::Deletion;
  const origins::Deletion deletion = origins::deletion_of(origin, owner, table);
  const std::string rival(origins::rival_of(owner, table));
  if (deletion == keeps && origin.is(rival)) {
    owner.displaced.clear();
    hand_to(owner);
  } else if (deletion != keeps && deletion != keeps_in_doubt) {
    hand_to(
        {.name = deletion == keeps_for_rival ? rival : "", .changed_us = origin.changed_us, .sent_us = origin.sent_us});
  }
  if (deletion != keeps_in_doubt || !repeats_delete(change, known))
    planned.deletions.emplace(change.statement->table, deletion);
  return deletion == removes || deletion == removes_in_doubt;
}

TableWriter::Plan TableWriter::plan(std::span<const Change> changes, const Listed& listed, const Outcome& found) {
  std::map<std::pair<std::string_view, std::vector<Value>>, ListedRow> rows;
  const auto row_of = [&](const Change& change) -> ListedRow& { return rows[{change.statement->table, change.key()}]; };
  for (const auto& [look_up, owner] : found.owners) {
    ListedRow& row = row_of(changes[listed.indexes[listed.places[look_up]]]);
    if (owner.name.empty()) row.is_present = true;
    if (!owner.name.empty()) row.owner = owner;
  }
  Plan planned;
  for (std::size_t index = 0, place = 0; index < changes.size(); ++index) {
    const Change& change = changes[index];
    if (place < listed.indexes.size() && listed.indexes[place] == index) {
      ++place;
      ListedRow& row = row_of(change);
      row.last = &change;
      if (!apply(change, row, planned)) continue;
    }
    planned.changes.push_back(change);
    planned.indexes.push_back(index);
  }
  // In two spellings, a key may be one row of the list, so its writes come last.
  for (const bool removes : {true, false}) {
    std::map<const Statement*, std::vector<const ListedRow*>> changed;
    for (const auto& [id, row] : rows)
      if (row.has_changed && row.owner.name.empty() == removes) changed[row.last->statement].push_back(&row);
    for (const auto& [statement, own] : changed) {
      const ListStatements* statements = list_statements(*statement);
      for (const ListedRow* row : own)
        planned.changes.push_back({row->last->record, &list_rows_.emplace_back(list_row(*row->last, row->owner)),
                                   removes ? &statements->remove : &statements->write});
    }
  }
  return planned;
}

TaskResult<std::optional<Outcome>> TableWriter::write_listed(std::span<const Change> changes, const Listed& listed,
                                                             std::size_t& count, const BeforeCommit& before_commit) {
  HW_TRY(database_->prepare(listed.look_ups));
  HW_TRY(database_->begin(listed.tables));
  HW_ASSIGN(const std::optional<Outcome> found, database_->attempt(listed.look_ups, Database::Ending::stay_open));
  // A key that does not fit is left to the table, whose refusal has the remedy.
  if (!found || (found->refusal && count > 1)) {
    HW_TRY(database_->end(Database::Ending::roll_back));
    if (found)
      count = std::max<std::size_t>(
          1, found->refusal->index ? listed.indexes[listed.places[*found->refusal->index]] : count / 2);
    return std::nullopt;
  }
  const Plan planned = plan(changes, listed, found->refusal ? Outcome() : *found);
  // Before the commit, after which a redelivery would not show it.
  for (const auto& [table, deletion] : planned.deletions) HW_TRY(gaps_.report_deletion(table, deletion));
  HW_TRY(database_->prepare(std::span(planned.changes).subspan(planned.indexes.size())));
  HW_ASSIGN(std::optional<Outcome> outcome, commit(planned.changes, before_commit));
  if (!outcome) return std::nullopt;
  for (std::size_t& index : outcome->unmatched) index = planned.indexes[index];
  if (outcome->refusal && outcome->refusal->index) {
    const std::size_t index = *outcome->refusal->index;
    // The index 0 would blame a change that was left out.
    const bool is_known = index < planned.indexes.size() && (index > 0 || planned.indexes[0] == 0);
    outcome->refusal->index = is_known ? std::optional(planned.indexes[index]) : std::nullopt;
  }
  return outcome;
}

}  // namespace highwater::connect::jdbc_sink
