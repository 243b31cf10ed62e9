// The messages of PostgreSQL's streaming replication and of pgoutput's protocol 1, and the rows of COPY's text format.
// Views point into the parsed bytes. Times are microseconds since 1970.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"

namespace highwater::connect::postgres_source {

using Lsn = std::int64_t;
std::string format_lsn(Lsn lsn);
std::optional<Lsn> parse_lsn(std::string_view text);

struct Cell {
  enum class Kind : std::uint8_t { null, text, unchanged };  // unchanged: a TOAST value that was not sent
  Kind kind = Kind::null;
  std::string_view text;
};
using Tuple = std::vector<Cell>;

struct RelationColumn {
  std::string name;
  std::uint32_t type = 0;
  std::int32_t modifier = -1;
  bool is_identity = false;

  bool operator==(const RelationColumn&) const = default;
};

struct Relation {
  std::uint32_t id = 0;
  std::string schema;
  std::string name;
  bool has_full_identity = false;
  std::vector<RelationColumn> columns;
};

struct Message {
  enum class Kind : std::uint8_t { keepalive, begin, commit, relation, insert, update, remove, truncate, other };

  Kind kind = Kind::other;
  Lsn lsn = 0;         // of the change; for a keepalive, how far the server has read
  Lsn commit_lsn = 0;  // begin: where the commit record starts; commit: where it ends
  std::int64_t time_us = 0;
  std::int64_t transaction = 0;
  bool wants_reply = false;
  Relation relation;
  std::vector<std::uint32_t> tables;
  bool has_before = false;
  bool is_before_partial = false;  // it has only the columns of the replica identity
  Tuple before;
  Tuple after;
};

// Reuses the memory of `message`.
Result<void> parse_message(std::string_view bytes, Message& message);
enum class Reply : std::uint8_t { none, wanted };
// `flushed` tells the server that it may discard what precedes it.
std::string status_update(Lsn received, Lsn flushed, std::int64_t now_us, Reply reply);
// Cells with escapes point into `buffer`.
void parse_copy_row(std::string_view line, std::string& buffer, Tuple& cells);

}  // namespace highwater::connect::postgres_source
