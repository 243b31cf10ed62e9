#include "connect/connectors/mysql/source/cascades.h"

#include <fmt/core.h>

#include <algorithm>
#include <tuple>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/schema/names.h"

namespace highwater::connect::mysql_source {
namespace {

using mysql_schema::Cascade;

// An empty list is not known.
bool may_overlap(const std::vector<std::string>& left, const std::vector<std::string>& right) {
  return left.empty() || right.empty() ||
         std::ranges::find_first_of(left, right, mysql_schema::same_name) != left.end();
}

std::string unlogged_key(const TableId& child) {
  return fmt::format(
      "A foreign key of {} changes its rows through an ON DELETE or ON UPDATE action (such as CASCADE or SET NULL), "
      "and the server does not write those changes to the binlog",
      child.to_string());
}

bool is_read_again(const TableId& child, const Options& options) {
  return !decide(capture::TableEvent::cascaded, capture::HasKey::yes, options.policy_for(child.to_string())).is_gap;
}

}  // namespace

TaskResult<Cascades::Known*> Cascades::fetch(const TableId& id) {
  if (const auto found = known_.find(id); found != known_.end()) return &found->second;
  if (!connection_) {
    HW_ASSIGN(connection_, open_database(options_, context_));
  }
  HW_ASSIGN(const auto present, read_table(*connection_, id, server_.dialect));
  Known& known = known_[id];
  if (present) known = {present->table, read_cascades(present->ddl, server_.dialect, {.database = id.database})};
  // The server's version of a key has the present names of its columns.
  const auto present_keys = known.keys;
  for (const Cascade& stated : schemas_.cascades().of(id)) {
    const auto is_same = [&](const Cascade& key) {
      return key.parent == stated.parent && key.on_delete == stated.on_delete && key.on_update == stated.on_update;
    };
    if (std::ranges::none_of(present_keys, is_same)) known.keys.push_back(stated);
  }
  return &known;
}

TaskResult<> Cascades::add_child(const TableId& id) {
  known_.erase(id);
  HW_ASSIGN(const Known* const known, fetch(id));
  if (known->keys.empty()) {
    known_.erase(id);
    children_.erase(id);
  } else if (options_.captures(id) && children_.insert(id).second) {
    context_.log().warn("{}{}", unlogged_key(id),
                        is_read_again(id, options_)
                            ? "; the table is read again whenever the foreign key may have changed its rows"
                            : "");
  }
  return {};
}

TaskResult<> Cascades::load() {
  if (server_.logs_cascades) return {};
  for (const TableId& id : schemas_.captured_tables())
    if (!schemas_.catalog().find(id)->indexes.empty()) HW_TRY(add_child(id));
  return link();
}

TaskResult<bool> Cascades::follow(const mysql_schema::Effect& effect) {
  if (server_.logs_cascades) return false;
  std::set<TableId> stale;
  for (const TableId& id : changed_tables(effect)) {
    const bool is_new = !schemas_.cascades().of(id).empty() || effect.moved.contains(id);
    if (known_.contains(id) || (is_new && options_.captures(id))) stale.insert(id);
    // The keys of children follow the names of a parent and its columns.
    for (const auto& [child, known] : known_)
      if (links_.contains(id) && std::ranges::count(known.keys, id, &Cascade::parent) > 0) stale.insert(child);
  }
  for (const TableId& id : stale) HW_TRY(add_child(id));
  if (!stale.empty()) HW_TRY(link());
  return !stale.empty();
}

TaskResult<> Cascades::link() {
  constexpr auto none = Cascade::Action::none;
  links_.clear();
  std::vector<Link> open;  // each key says which changes of its parent matter
  std::set<std::tuple<TableId, TableId, bool, bool, std::vector<std::string>>> seen;
  for (const TableId& child : children_)
    if (!options_.incomplete_tables.matches(child.to_string()))
      open.push_back(
          {child,
           {.parent = child, .on_delete = options_.skips('d') ? none : Cascade::Action::remove, .on_update = true}});
  for (std::size_t next = 0; next < open.size(); ++next) {
    const auto [captured, below] = open[next];
    if (!seen.emplace(captured, below.parent, below.on_delete != none, below.on_update, below.columns).second) continue;
    HW_ASSIGN(const Known* const known, fetch(below.parent));
    for (Cascade key : known->keys) {
      const bool update_matters = below.on_update && may_overlap(key.own_columns, below.columns);
      if (key.on_delete == Cascade::Action::remove ? below.on_delete == none : !update_matters) key.on_delete = none;
      key.on_update = key.on_update && update_matters;
      if (key.on_delete == none && !key.on_update) continue;
      open.push_back(links_.emplace(key.parent, Link{captured, key})->second);
    }
  }
  connection_.reset();
  show_children();
  return {};
}

void Cascades::show_children() {
  std::vector<TableGap> shown;
  for (const TableId& child : children_)
    if (!is_read_again(child, options_)) shown.push_back({child.to_string(), unlogged_key(child)});
  gaps_.set_lasting(capture::TableEvent::cascaded, std::move(shown));
}

std::set<TableId> Cascades::parents() const {
  std::set<TableId> tables;
  for (const auto& entry : links_) tables.insert(entry.first);
  return tables;
}

std::set<TableId> Cascades::children_of(const TableId& parent) const {
  std::set<TableId> tables;
  for (auto [link, last] = links_.equal_range(parent); link != last; ++link) tables.insert(link->second.captured);
  return tables;
}

// Also if that is not known.
bool Cascades::changes_columns(const mysql_binlog::Rows& rows, const Cascade& key) {
  auto parent = schemas_.catalog().find(key.parent);
  if (const auto known = known_.find(key.parent); !parent && known != known_.end()) parent = known->second.table;
  if (!parent || !rows_.start(rows)) return true;
  std::vector<std::size_t> cells;
  for (const std::string& name : key.columns.empty() ? parent->key : key.columns)
    cells.push_back(parent->find(name).value_or(SIZE_MAX));
  const auto differs = [&](std::size_t cell) {
    return cell >= rows_.before().size() || rows_.before()[cell] != rows_.after()[cell];
  };
  for (;;) {
    const auto has_row = rows_.next();
    if (!has_row || !*has_row) return !has_row;
    rows_.fill_after();
    if (std::ranges::any_of(cells, differs)) return true;
  }
}

TaskResult<> Cascades::check(const mysql_binlog::Rows& rows, const std::string& file, std::uint64_t position) {
  if (links_.empty() || rows.change == mysql_binlog::RowChange::insert || rows.ignores_foreign_keys) return {};
  const bool is_delete = rows.change == mysql_binlog::RowChange::remove;
  const auto [first, last] = links_.equal_range({rows.table->database, rows.table->table});
  for (const auto& [parent, found] : std::ranges::subrange(first, last)) {
    if (is_delete ? found.key.on_delete == Cascade::Action::none
                  : !found.key.on_update || !changes_columns(rows, found.key))
      continue;
    HW_TRY(incremental_.on_event(
        found.captured, capture::TableEvent::cascaded,
        fmt::format("The {} of {} at {} can change rows of {} through a foreign key, and the server does not write "
                    "those changes to the binlog",
                    is_delete ? "delete" : "update", parent.to_string(), Coordinates{file, position}.text(),
                    found.captured.to_string())));
  }
  return {};
}

}  // namespace highwater::connect::mysql_source
