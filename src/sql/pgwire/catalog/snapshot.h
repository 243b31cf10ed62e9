// What one query can learn from PostgreSQL's catalog: the session, and the sources that its user may describe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/properties.h"
#include "sql/catalog/catalog.h"
#include "sql/pgwire/types.h"

namespace highwater::sql::pg {

inline constexpr Oid catalog_schema = 11, public_schema = 2200, information_schema = 13'000, database_oid = 5;

class Snapshot {
 public:
  // That of a primary key, or one of a view.
  struct IndexEntry {
    Oid oid = 0;
    std::string name;
    std::vector<std::size_t> columns;  // in Entry::columns()
    bool is_primary = true;
    bool is_unique = true;
    bool is_hash = false;
  };

  struct Entry {
    SourcePtr source;
    bool may_read = false;
    bool may_write = false;
    std::shared_ptr<const PlainView> view = {};  // if `source` is only the shape of one
    std::set<std::string> inputs = {};           // of a view, by the engine's names
    std::vector<IndexPtr> defined_indexes = {};
    // add() sets these.
    std::vector<IndexEntry> indexes = {};
    std::string name = {};
    std::string schema = "public";
    Oid schema_oid = public_schema;
    Oid oid = 0;
    Oid owner = 0;

    // As SELECT * gives them. The first key_width() are the primary key, which a stream or a view lacks.
    Columns columns() const;
    std::size_t key_width() const;
    // The index and the constraint of the primary key.
    Oid index() const { return oid + 1; }
    Oid constraint() const { return oid + 2; }
    // The rule of a view, by which pg_depend links it to its inputs.
    Oid rule() const { return oid + 3; }
    // Quoted, and with the schema unless that is public.
    std::string qualified(std::string_view own) const;
    std::string key_name() const { return name + "_pkey"; }
    std::string key_text() const;
    // Null if it has none with that OID.
    const IndexEntry* find_index(std::int64_t id) const;
    std::string index_definition(const IndexEntry& own) const;
    std::string description() const;
  };

  // What a read of a table would be told.
  struct Answer {
    std::optional<std::int64_t> age_ms;
    std::string condition;
  };

  explicit Snapshot(Properties session);

  // An OID follows from the name, so all servers give the same. `owner` may be empty.
  void add(Entry entry, std::string_view owner);
  // Call it before its sources are added.
  void add_schema(const std::string& name, std::string_view owner);
  void add(const DefinedFunctions& all);

  // By the OID of a source, of its index or of its constraint. Null if there is none.
  const Entry* find_owner(std::int64_t oid) const;
  // Of a source or an index, by the engine's name.
  std::optional<Oid> find_relation(const std::string& name) const;
  // NULL for what is no view, and if the statement names a source that the user may not describe.
  Value view_definition(const Entry& entry) const;
  std::string setting(std::string_view name) const;

  const Properties& settings() const { return settings_; }
  const std::map<Oid, Entry>& relations() const { return relations_; }
  const std::map<Oid, std::string>& schemas() const { return schemas_; }
  Oid schema_owner(Oid schema) const;
  const std::map<Oid, std::string>& roles() const { return roles_; }
  const std::map<Oid, std::shared_ptr<const DefinedFunction>>& functions() const { return functions_; }

  // Nothing if no query maintains the source. It may be null, and may block.
  std::function<std::optional<Answer>(const Source&)> answer_of;
  bool hides_sources = true;
  bool may_create = false;
  bool has_views_in_information_schema = true;

 private:
  Oid add_role(std::string_view name);
  Oid unused_oid(std::string_view name) const;

  Properties settings_;
  std::map<Oid, Entry> relations_;
  std::map<Oid, Oid> index_owners_;  // of the views' indexes, each of which has the OIDs of a source
  std::map<std::string, Oid> by_name_;
  std::map<Oid, std::string> schemas_ = {
      {catalog_schema, "pg_catalog"}, {public_schema, "public"}, {information_schema, "information_schema"}};
  std::map<std::string, Oid> own_schemas_;  // by the prefix of their sources' names
  std::map<Oid, Oid> schema_owners_;
  std::map<Oid, std::string> roles_ = {{10, "highwater"}};
  std::map<Oid, std::shared_ptr<const DefinedFunction>> functions_;
};

// As pg_get_keywords() has them: the words that need quotes, each with its category.
const std::map<std::string, char, std::less<>>& postgres_keywords();
// As quote_ident(). It also quotes the few words that only the engine reserves.
std::string quote_name(std::string_view name);
// The parts of `a."B"`. Nothing if it is malformed.
std::optional<std::vector<std::string>> split_name(std::string_view text);

}  // namespace highwater::sql::pg
