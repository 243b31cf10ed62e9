#include "connect/connectors/mysql/schema/table_edit.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "connect/connectors/mysql/schema/names.h"

namespace highwater::connect::mysql_schema {
namespace {

constexpr int first_with_generated_keys = 80030;
constexpr int tinyint_jdbc_type = 5;  // java.sql.Types.SMALLINT

template <class Items, class Projection>
auto find_named(Items& items, std::string_view name, Projection name_of) -> decltype(&items[0]) {
  const auto found = std::ranges::find_if(items, [&](const std::string& one) { return same_name(one, name); }, name_of);
  return found == items.end() ? nullptr : &*found;
}

// True for the usual ways to widen a column.
bool keeps_values(const Column& from, const Column& to, const std::string& table_charset) {
  if ((from.nullable && !to.nullable) || to.generated || (to.auto_increment && !from.auto_increment)) return false;
  if (from.type <= DataType::bigint)
    return to.type >= from.type && to.type <= DataType::bigint && to.is_unsigned == from.is_unsigned;
  const std::string& charset = to.charset.empty() ? table_charset : to.charset;
  if (has_charset(from.type) && charset != from.charset && charset != "utf8mb4") return false;
  if (from.type != to.type)
    return from.type == DataType::varchar && to.type == DataType::text && to.type_name != "TINYTEXT";
  if (!from.labels.empty()) return std::ranges::mismatch(from.labels, to.labels).in1 == from.labels.end();
  if (from.type == DataType::text || from.type == DataType::blob)
    return from.type_name == to.type_name || to.type_name.starts_with("LONG");
  return from.scale == to.scale &&
         (from.type == DataType::binary ? to.length == from.length : to.length >= from.length);
}

// Of an added column.
bool is_filled(const Column& column) {
  return !column.nullable || column.generated || column.auto_increment ||
         column.default_value.kind > Default::Kind::null;
}

std::unexpected<Failure> no_column(std::string_view name) {
  return failure("the statement names the column " + printable(name) +
                 ", which is not in the connector's definition of the table");
}

bool starts_with_parts(const Index& index, const Index& start) {
  return start.parts.size() <= index.parts.size() &&
         std::equal(start.parts.begin(), start.parts.end(), index.parts.begin());
}

class Editor {
 public:
  Editor(const Table& old, TableEdit edit, const Server& server, const Session& session)
      : old_(old), edit_(std::move(edit)), server_(server), session_(session) {}

  Result<Table> run(const std::string& database_charset) {
    if (edit_.charset == "default") edit_.charset = database_charset;
    table_.id = edit_.new_id.value_or(old_.id);
    table_.charset = !edit_.charset.empty()      ? edit_.charset
                     : !edit_.convert_to.empty() ? edit_.convert_to
                                                 : old_.charset;
    table_.engine = edit_.engine.value_or(old_.engine);
    table_.comment = edit_.comment.value_or(old_.comment);
    table_.is_sequence = edit_.is_sequence.value_or(old_.is_sequence);
    remove_unmet_conditions();
    HW_TRY(keep_old_columns());
    HW_TRY(place_new_columns());
    keep_generated_key_first();
    HW_TRY(finish_columns());
    HW_TRY(set_periods());
    HW_TRY(keep_old_indexes());
    HW_TRY(add_indexes());
    set_implicit_defaults();
    choose_key();
    count_hidden_columns();
    return std::move(table_);
  }

 private:
  using Definition = TableEdit::Definition;
  // A column of the new table.
  struct Slot {
    std::string name;
    std::string old_name;                    // empty for a new column
    const Column* column;                    // before adjustments
    const Definition* definition = nullptr;  // null for a column that is kept
  };

  // MariaDB tests IF [NOT] EXISTS against the old table, whatever the other clauses do.
  void remove_unmet_conditions() {
    std::vector<Definition> met;
    for (Definition& one : edit_.definitions) {
      const auto same_column = [&](const Definition& other) { return same_name(other.column.name, one.column.name); };
      const bool unmet =
          one.conditional && (one.replaces.empty() ? old_.find(one.column.name) || std::ranges::any_of(met, same_column)
                                                   : !old_.find(one.replaces));
      if (!unmet) met.push_back(std::move(one));
    }
    edit_.definitions = std::move(met);
    std::erase_if(edit_.adjustments, [&](const auto& one) { return one.conditional && !old_.find(one.column); });
  }

  Result<void> keep_old_columns() {
    for (const TableEdit::Drop& drop : edit_.dropped_columns) {
      if (!drop.conditional && !old_.find(drop.name)) return no_column(drop.name);
    }
    for (const Column& column : old_.columns) {
      if (old_.implicit_period && (column.name == old_.row_start || column.name == old_.row_end)) continue;
      if (find_named(edit_.dropped_columns, column.name, &TableEdit::Drop::name)) continue;
      if (const Definition* changed = find_named(edit_.definitions, column.name, &Definition::replaces)) {
        slots_.push_back({changed->column.name, column.name, &changed->column, changed});
        continue;
      }
      slots_.push_back({column.name, column.name, &column});
      for (const TableEdit::Adjustment& one : edit_.adjustments) {
        if (!one.new_name.empty() && same_name(one.column, column.name)) slots_.back().name = one.new_name;
      }
    }
    return {};
  }

  Result<void> place_new_columns() {
    for (const Definition& one : edit_.definitions) {
      Slot slot{one.column.name, "", &one.column, &one};
      if (!one.replaces.empty()) {
        auto current = std::ranges::find(slots_, &one, &Slot::definition);
        if (current != slots_.end() && !one.first && one.after.empty()) continue;
        if (current == slots_.end()) {  // MariaDB lets MODIFY name a column that the same statement adds
          current = std::ranges::find_if(slots_, [&](const Slot& other) { return same_name(other.name, slot.name); });
          if (current == slots_.end() || !current->old_name.empty()) return no_column(one.replaces);
        }
        slot.old_name = current->old_name;
        slots_.erase(current);
      }
      auto place = one.first ? slots_.begin() : slots_.end();
      if (!one.after.empty()) {
        const Slot* before = find_named(slots_, one.after, &Slot::name);
        if (!before) return no_column(one.after);
        place = slots_.begin() + (before - slots_.data()) + 1;
      }
      slots_.insert(place, std::move(slot));
    }
    if (slots_.empty() || slots_.size() > max_columns) return failure("a table must have 1 to 4,096 columns");
    return {};
  }

  // In MySQL, FIRST means after the generated invisible primary key, which the server recognizes by its definition.
  void keep_generated_key_first() {
    if (server_.mariadb || server_.version < first_with_generated_keys || old_.columns.empty()) return;
    const Column& first = old_.columns[0];
    if (table_.engine != "innodb" || old_.engine != "innodb" || !same_name(first.name, "my_row_id") ||
        first.type != DataType::bigint || !first.is_unsigned || !first.auto_increment || !first.invisible ||
        old_.key != std::vector{first.name} || !find_named(old_.indexes, "PRIMARY", &Index::name)) {
      return;
    }
    const auto key = std::ranges::find(slots_, first.name, &Slot::old_name);
    if (key != slots_.end()) std::rotate(slots_.begin(), key, key + 1);
  }

  static Result<void> finish_labels(Column& column, const Definition& definition) {
    if (column.charset == "binary") return {};
    const bool wide = column.charset == "ucs2" || column.charset.starts_with("utf16") || column.charset == "utf32";
    for (std::string& label : column.labels) {
      const bool ascii = std::ranges::all_of(label, [](char c) { return static_cast<unsigned char>(c) < 0x80; });
      if (definition.encoded_labels && !column.charset.starts_with("utf8") && (wide || !ascii)) {
        return failure("the column " + printable(column.name) +
                       " has ENUM or SET values written as hexadecimal literals, which the connector cannot decode "
                       "from the character set " +
                       column.charset);
      }
      label.erase(label.find_last_not_of(' ') + 1);
    }
    return {};
  }

  void keep_tinyint(Column& column, const std::string& old_name) const {
    const auto place = column.type_name.starts_with("BOOL") ? old_.find(old_name) : std::nullopt;
    if (!place) return;
    const Column& old = old_.columns[*place];
    if (old.type > DataType::bigint || old.type_name.starts_with("BOOL")) return;
    column.type_name = "TINYINT";
    column.jdbc_type = tinyint_jdbc_type;
    column.length = 1;
  }

  // CONVERT TO keeps the labels, as in Debezium. The servers keep their bytes instead, which garbles non-ASCII labels.
  Result<void> finish_columns() {
    for (const Slot& slot : slots_) {
      if (table_.find(slot.name))
        return failure("the connector's definition of the table already has a column " + printable(slot.name));
      Column& column = table_.columns.emplace_back(*slot.column);
      column.name = slot.name;
      if (column.charset.empty()) set_charset(column, table_.charset);
      set_charset(column, edit_.convert_to.empty() || column.charset == "binary" ? column.charset : edit_.convert_to);
      if (slot.definition) HW_TRY(finish_labels(column, *slot.definition));
      if (slot.definition && session_.keeps_tinyint) keep_tinyint(column, slot.old_name);
    }
    for (const TableEdit::Adjustment& one : edit_.adjustments) {
      const Slot* slot = find_named(slots_, one.column, &Slot::old_name);
      if (!slot || slot->definition) slot = find_named(slots_, one.column, &Slot::name);
      if (!slot) return no_column(one.column);
      Column& column = table_.columns[static_cast<std::size_t>(slot - slots_.data())];
      column.default_value = one.default_value.value_or(column.default_value);
      column.invisible = one.invisible.value_or(column.invisible);
    }
    return {};
  }

  // What the new table calls a column of the old one, or empty. A column that is dropped and added again stays in its
  // indexes.
  std::string new_name(std::string_view old_name) const {
    const Slot* slot = find_named(slots_, old_name, [](const Slot& one) -> const std::string& {
      return one.old_name.empty() ? one.name : one.old_name;
    });
    return slot ? slot->name : "";
  }

  Result<void> set_periods() {
    for (const std::string& name : edit_.period.value_or(old_.period)) {
      const std::optional<std::size_t> position = table_.find(edit_.period ? name : new_name(name));
      if (!position) return no_column(name);
      table_.columns[*position].nullable = false;
      table_.period.push_back(table_.columns[*position].name);
    }
    if (!edit_.versioned.value_or(!old_.row_end.empty())) return {};
    if (!old_.implicit_period && !old_.row_end.empty()) {
      table_.row_start = new_name(old_.row_start);
      table_.row_end = new_name(old_.row_end);
    }
    for (const Definition& one : edit_.definitions) {
      if (one.row_start) table_.row_start = one.column.name;
      if (one.row_end) table_.row_end = one.column.name;
    }
    if (!table_.row_end.empty()) return {};
    table_.implicit_period = true;
    table_.row_start = "row_start";
    table_.row_end = "row_end";
    for (const std::string& name : {table_.row_start, table_.row_end}) {
      if (table_.find(name)) return failure("the connector's definition of the table already has a column " + name);
      table_.columns.push_back({.name = name,
                                .type = DataType::timestamp,
                                .type_name = "TIMESTAMP",
                                .jdbc_type = 2014,
                                .length = 6,
                                .nullable = false,
                                .generated = true,
                                .invisible = true});
    }
    return {};
  }

  Result<void> keep_old_indexes() {
    const bool unique_key_identifies = !old_.key.empty() && !find_named(old_.indexes, "PRIMARY", &Index::name);
    for (const TableEdit::Drop& drop : edit_.dropped_indexes) {
      // Only a key's index matters, so a name that the server chose differently is otherwise harmless.
      if (unique_key_identifies && !drop.conditional && !find_named(old_.indexes, drop.name, &Index::name)) {
        return failure("the statement drops the index " + printable(drop.name) +
                       ", which is not in the connector's definition of the table");
      }
    }
    for (Index index : old_.indexes) {
      if (find_named(edit_.dropped_indexes, index.name, &TableEdit::Drop::name)) continue;
      if (const auto* renamed = find_named(edit_.renamed_indexes, index.name, &TableEdit::IndexRename::from)) {
        index.name = renamed->to;
        index.for_foreign_key = false;
      }
      std::vector<Index::Part> parts;
      for (const Index::Part& part : index.parts) {
        std::string name = part.column.empty() ? "" : new_name(part.column);
        if (part.column.empty() || !name.empty()) parts.push_back({std::move(name), part.prefix, part.descending});
      }
      // An index ends with its last declared column, even if columns of a period remain in it.
      const auto of_period = [&](const Index::Part& part) {
        return part.column == table_.row_end || std::ranges::count(table_.period, part.column) > 0;
      };
      if (parts.size() < index.parts.size() && index.kind != Index::Kind::other && !parts.empty() &&
          !parts[0].column.empty() && std::ranges::all_of(parts, of_period)) {
        continue;
      }
      index.parts = std::move(parts);
      if (!index.parts.empty()) table_.indexes.push_back(std::move(index));
    }
    return {};
  }

  bool index_exists(const TableEdit::NewIndex& added) const {
    const auto name_of = [](const Index& index) -> std::string_view {
      if (index.kind == Index::Kind::primary) return "PRIMARY";
      return index.name.empty() ? index.parts[0].column : index.name;
    };
    const std::string_view name = name_of(added.index);
    if (find_named(old_.indexes, name, &Index::name) &&
        !find_named(edit_.dropped_indexes, name, &TableEdit::Drop::name)) {
      return true;
    }
    return std::any_of(edit_.indexes.data(), &added, [&](const TableEdit::NewIndex& earlier) {
      return earlier.index.kind == added.index.kind && same_name(name_of(earlier.index), name);
    });
  }

  Result<void> add_indexes() {
    for (const TableEdit::NewIndex& added : edit_.indexes) {
      if (added.conditional && index_exists(added)) continue;
      // Without foreign_key_checks, MariaDB keeps and shows the foreign key of a dropped column.
      const auto is_gone = [&](const Index::Part& part) { return !table_.find(part.column); };
      if (added.index.for_foreign_key && std::ranges::any_of(added.index.parts, is_gone)) continue;
      if (table_.indexes.size() == max_indexes) return failure("the table has more than 256 indexes");
      Index& index = table_.indexes.emplace_back(added.index);
      if (added.without_overlaps) {
        for (auto name = table_.period.rbegin(); name != table_.period.rend(); ++name) index.parts.push_back({*name});
      }
      for (Index::Part& part : index.parts) {
        if (part.column.empty()) continue;
        const std::optional<std::size_t> position = table_.find(part.column);
        if (!position) return no_column(part.column);
        part.column = table_.columns[*position].name;
      }
    }
    remove_redundant_indexes();
    for (Index& index : table_.indexes) finish_index(index);
    return {};
  }

  void remove_redundant_indexes() {
    std::vector<Index>& indexes = table_.indexes;
    for (auto index = indexes.begin(); index != indexes.end();) {
      const auto serves = [&](const Index& other) { return &other != &*index && starts_with_parts(other, *index); };
      index = index->for_foreign_key && std::ranges::any_of(indexes, serves) ? indexes.erase(index) : index + 1;
    }
  }

  void finish_index(Index& index) {
    if (index.kind == Index::Kind::primary) index.name = "PRIMARY";
    if (index.name.empty()) {
      const std::string stem =
          find_named(index.parts, "", &Index::Part::column) ? "functional_index" : index.parts[0].column;
      std::string name = stem;
      for (int n = 2; same_name(name, "PRIMARY") || find_named(table_.indexes, name, &Index::name); ++n) {
        name = stem + "_" + std::to_string(n);
      }
      index.name = std::move(name);
    }
    // The server extends the unique keys of a system-versioned table, and shows that unless the column is implicit.
    if (index.kind != Index::Kind::other && !table_.row_end.empty() && !table_.implicit_period &&
        !find_named(index.parts, table_.row_end, &Index::Part::column) &&
        !find_named(index.parts, table_.row_start, &Index::Part::column)) {
      index.parts.push_back({table_.row_end});
    }
    if (index.kind != Index::Kind::primary) return;
    for (const Index::Part& part : index.parts) {
      if (const auto position = table_.find(part.column)) table_.columns[*position].nullable = false;
    }
  }

  void set_implicit_defaults() {
    bool first_timestamp = true;
    for (std::size_t i = 0; i < slots_.size(); ++i) {
      Column& column = table_.columns[i];
      if (!column.nullable && column.default_value.kind == Default::Kind::null) column.default_value = {};
      if (column.type != DataType::timestamp) continue;
      const bool first = std::exchange(first_timestamp, false);
      const Definition* definition = slots_[i].definition;
      if (!definition || session_.explicit_defaults_for_timestamp || column.nullable || column.generated ||
          column.default_value.kind != Default::Kind::none) {
        continue;
      }
      if (first && !definition->on_update) {
        column.default_value = {Default::Kind::now};
      } else {
        column.default_value = {Default::Kind::string, "0000-00-00 00:00:00"};
      }
    }
  }

  // A unique key stays the key while it qualifies, so that a new index does not change the records' keys.
  void choose_key() {
    std::vector<std::string> previous;
    for (const std::string& name : old_.key) previous.push_back(new_name(name));
    for (const Index& index : table_.indexes) {
      if (index.kind == Index::Kind::other) continue;
      std::vector<std::string> names;
      for (const Index::Part& part : index.parts) {
        const std::optional<std::size_t> position = table_.find(part.column);
        if (position && !table_.columns[*position].nullable) names.push_back(part.column);
      }
      if (names.size() != index.parts.size()) continue;
      const bool primary = index.kind == Index::Kind::primary;
      if (primary || table_.key.empty() || names == previous) table_.key = std::move(names);
      if (primary) return;
    }
  }

  // MariaDB hashes a unique key that is too long for the engine. The lowest limit is MyISAM's 1,000 bytes.
  bool may_be_hashed(const Index& index) const {
    if (!server_.mariadb || index.kind != Index::Kind::unique) return false;
    std::int64_t bytes = 0;
    for (const Index::Part& part : index.parts) {
      const std::optional<std::size_t> position = table_.find(part.column);
      if (!position) continue;
      const Column& column = table_.columns[*position];
      const bool unbounded =
          column.type == DataType::text || column.type == DataType::blob || column.type == DataType::geometry;
      if (unbounded && part.prefix == 0) return true;
      bytes += std::int64_t{4} * (part.prefix > 0 ? part.prefix : column.length.value_or(4));
    }
    return index.using_hash || bytes > 1000;
  }

  void count_hidden_columns() {
    for (const Index& index : table_.indexes) {
      if (may_be_hashed(index)) ++table_.max_hidden_columns;
      for (const Index::Part& part : index.parts) table_.max_hidden_columns += part.column.empty() ? 1 : 0;
    }
  }

  const Table& old_;
  TableEdit edit_;
  const Server& server_;
  const Session& session_;
  std::vector<Slot> slots_;
  Table table_;
};

}  // namespace

bool changes_values(const Table& old, const TableEdit& edit) {
  const auto is_changed = [&](const TableEdit::Definition& one) {
    const Column& column = one.column;
    const auto place = old.find(one.replaces);
    if (!place) return is_filled(column) || old.find(column.name).has_value();
    return old.columns[*place].name != column.name || !keeps_values(old.columns[*place], column, old.charset);
  };
  return (!edit.convert_to.empty() && edit.convert_to != "utf8mb4") ||
         std::ranges::any_of(edit.definitions, is_changed) ||
         std::ranges::any_of(edit.adjustments, [](const auto& one) { return !one.new_name.empty(); });
}

std::map<std::string, std::string> former_names(const Table& old, const TableEdit& edit) {
  std::map<std::string, std::string> names;
  for (const TableEdit::Adjustment& one : edit.adjustments)
    if (const auto place = old.find(one.column); place && !one.new_name.empty())
      names[one.new_name] = old.columns[*place].name;
  for (const TableEdit::Definition& one : edit.definitions) {
    const auto place = old.find(one.replaces);
    const bool is_unmet = one.conditional && (one.replaces.empty() ? old.find(one.column.name).has_value() : !place);
    if (!is_unmet) names[one.column.name] = place ? old.columns[*place].name : "";
  }
  return names;
}

bool changes_key(const Table& old, const Table& changed) {
  if (changed.key.empty()) return false;
  if (old.key != changed.key) return true;
  return std::ranges::any_of(changed.key, [&](const std::string& name) {
    const auto before = old.find(name), after = changed.find(name);
    if (!before || !after) return true;
    const Column& from = old.columns[*before];
    Column to = changed.columns[*after];
    to.generated = false;
    // A strict server refuses a number that does not fit.
    return (from.type > DataType::bigint || to.type > DataType::bigint) && !keeps_values(from, to, changed.charset);
  });
}

bool may_lose_rows(const Table& old, const Table& copy) {
  return std::ranges::any_of(copy.indexes, [&](const Index& index) {
    const auto is_stricter = [&](const Index& earlier) {
      return earlier.kind != Index::Kind::other && std::ranges::all_of(earlier.parts, [&](const Index::Part& part) {
               return std::ranges::count(index.parts, part) > 0;
             });
    };
    return index.kind != Index::Kind::other && std::ranges::none_of(old.indexes, is_stricter);
  });
}

Result<Table> apply_edit(const Table& old, TableEdit edit, const std::string& database_charset, const Server& server,
                         const Session& session) {
  return Editor(old, std::move(edit), server, session).run(database_charset);
}

}  // namespace highwater::connect::mysql_schema
