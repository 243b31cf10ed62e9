// The source tables that a copy's rows come from, and what a change of one of them may do to a row. No I/O.
// docs/dev/decisions/0031-origins-of-rows.md has the design.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "connect/api/record.h"
#include "serde/cdc/event.h"
#include "serde/cdc/headers.h"

namespace highwater::connect::origins {

inline constexpr std::size_t max_name_bytes = 254;

// In Origin::displaced.
inline constexpr std::string_view first_origin = "*";  // the table's, for a row that was not listed
inline constexpr std::string_view any_origin = "?";    // an unknown one, or several
inline constexpr char earlier_mark = '~';              // precedes one whose change was older than the owner's

// The table that a change comes from, and when.
struct Origin {
  std::string name;              // TOPIC_PREFIX.SCHEMA.TABLE; empty if the record does not tell
  std::size_t prefix_bytes = 0;  // of the name, with the dot
  bool is_exact = true;          // otherwise it is a schema's name, in which underscores may replace characters
  bool is_update = false;        // so the origin had the row before
  bool is_repair = false;        // so no other origin had it then
  std::int64_t changed_us = 0;   // in the database
  std::int64_t sent_us = 0;      // by the source connector
  // Of a row's owner: its rival, another origin that has written the row and has not deleted it.
  std::string displaced;

  bool is(std::string_view other) const;
  bool has_connector_of(std::string_view other) const;
  // Whether the other has the same schema and table, but another topic.prefix.
  bool may_replace(std::string_view other) const;
};

// From the source block of a change event, or else from the names that Debezium gives its schemas.
Origin origin_of(const Record& record);
bool is_snapshot_row(const Record& record);

// -- One row. `owner` has written it last --

// False for a change that was made before the row moved to its owner.
bool may_write(const Origin& origin, const Origin& owner);
bool may_delete(const Origin& origin, std::string_view owner);

// -- A table --

// Whether the name of a copy, which may be quoted, has that of the origin's table as a word.
bool is_named_after(std::string_view copy, std::string_view origin);
// Whether the origin's table has the copy's name and a number, as orders_2 has. Such a copy lists its rows from the
// first one on: the backlog of another shard may have older changes of them.
bool is_shard_of(std::string_view copy, std::string_view origin);
// Whether a topic has the name of a captured table that could be merged with the origin's, as p.us.orders and
// p.eu.orders_old have for p.eu.orders.
bool may_be_sibling(std::string_view topic, std::string_view origin);

enum class Content : std::uint8_t { empty, rows };

// What a copy stores about its origins, as text in its comment or its properties.
struct TableOrigins {
  std::string first;            // empty until an origin has written
  bool first_has_rest = false;  // the rows that `list` lacks are from `first`; otherwise their origin is unknown
  bool is_shared = false;       // another origin has written too, or is expected to
  std::string list;             // the sink's name for where each row's origin is; empty if nowhere
  // When it became shared, while `first` may have unlisted rows. Otherwise 0.
  std::int64_t since_us = 0;

  // From the text of text(); nothing is known after any other.
  static TableOrigins parse(std::string_view text);
  // One line of ASCII without quotes and brackets.
  std::string text() const;

  // Origin::displaced of a row that the list lacks, as the change finds it. Its owner has no name.
  std::string rival_of_rest(const Origin& change) const;
  // As it must be stored before the origin writes. `content` counts only for the first origin.
  TableOrigins with(std::string_view origin, Content content) const;

  bool operator==(const TableOrigins&) const = default;
};

// -- Rivals --

// Origin::displaced after a write, also after one that may_write() refuses.
std::string displaced_after(const Origin& writer, const Origin& owner, const TableOrigins& table);
// One that stands for both.
std::string displaced_by_both(std::string_view one, std::string_view other, const TableOrigins& table);
// The name of the origin that may still have the row when its owner deletes it; empty if there is none.
std::string_view rival_of(const Origin& owner, const TableOrigins& table);

enum class Deletion : std::uint8_t {
  removes,
  keeps,  // the row is another origin's
  // These leave a gap.
  keeps_for_rival,
  keeps_in_doubt,    // the owner has another connector, and may be the same table under a former topic.prefix
  removes_in_doubt,  // the rival has more likely lost the row
};
Deletion deletion_of(const Origin& deleter, const Origin& owner, const TableOrigins& table);

// -- A truncate event --

// Whose a row is, seen from the origin that is truncated.
enum class Whose : std::uint8_t { own, other, unknown };

// What the topics have for a row's key, as bits.
namespace marks {
inline constexpr unsigned later = 1;  // a row of the origin, after the truncate event
inline constexpr unsigned own = 2;    // one before it
inline constexpr unsigned other = 4;  // a row of another origin
inline constexpr unsigned count = 8;  // of their combinations
}  // namespace marks

enum class Fate : std::uint8_t {
  kept,
  removed,
  doubtful,  // kept, although it may be the origin's
};

// `listed` is unknown for a row that TableOrigins::list lacks; `rest` then says whose it is.
Fate fate_of(Whose listed, Whose rest, unsigned key_marks);

// -- Headers --

// Empty unless the record has that header with a string.
std::string_view header_text(const Record& record, std::string_view key);

// A repair only repeats what was sent before, so its records never fail a task.
bool is_from_repair(const Record& record);
// A repair's delete says nothing about the rows of other sinks.
bool is_for_other_sink(const Record& record, std::string_view connector);

cdc::Key key_change_of(const Record& record);
std::optional<cdc::PartitionEnds> partition_ends(const Record& truncate);

}  // namespace highwater::connect::origins
