// What a connection asks the server to do with one statement. The reply is a sequence of messages:
//
//   ParameterDescription, RowDescription or NoData     a description ends here
//   DataRow, NoticeResponse, the messages below        any number
//   CommandComplete                                    the tag SELECT lacks its count
//
// An ErrorResponse ends it at any point. The reply to a login or a commit has no description.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/properties.h"
#include "sql/pgwire/message.h"
#include "sql/pgwire/values.h"

namespace highwater::sql::pg {

// Replaces Call::properties for the later statements. It does not reach the client.
inline constexpr char properties_message = '=';
// Has a SettingChange, and does not reach the client either.
inline constexpr char setting_message = '~';
// Nor do these two, which may also precede the description: the statement's rows wait for the commit, and all rows that
// waited have been written.
inline constexpr char deferred_message = '+';
inline constexpr char committed_message = '!';

// By set_config().
struct SettingChange {
  std::string name;
  std::string value;
  bool is_local = false;

  void append_to(std::string& out) const;
  static SettingChange read(FieldReader& in);
};

struct Parameter {
  std::optional<std::string> bytes;
  Format format = Format::text;
};

// The part of Bind after its two names.
struct Arguments {
  std::vector<Parameter> parameters;
  std::vector<Format> result_formats;

  // Empty bytes are no arguments.
  static PgResult<Arguments> parse(std::string_view bytes);
  std::string encode() const;
};

struct Call {
  enum class Kind : std::uint8_t {
    login,
    describe,
    execute,
    declare,  // describes the query of a cursor, and chooses its cut
    fetch,    // executes that query
    commit,
  };
  // In its transaction. Outside a block, that consists of the statements up to ReadyForQuery.
  enum class Place : std::uint8_t { block, batch, end_of_batch };

  Kind kind = Kind::login;
  std::string statement = {};
  std::size_t characters_before = 0;  // in the query
  std::vector<Oid> parameter_types = {};
  std::string arguments = {};         // see Arguments; empty before Bind
  std::string expected_columns = {};  // column_signature() of the description that the client relies on, if any
  std::shared_ptr<const Properties> settings = {};  // PostgreSQL's; null in a login
  Properties properties = {};                       // the engine's
  Place place = Place::block;
  bool repeats_reads = false;           // all reads of its transaction use one cut
  std::shared_ptr<void> snapshot = {};  // of a fetch: see Reply::snapshot()
  bool is_prepared = false;             // by Parse, so that it is likely to come again
};

void write_properties(MessageWriter& out, const Properties& properties);
Properties read_properties(FieldReader& in);
void append_parameter_description(std::string& out, std::span<const Oid> types);
std::vector<Oid> read_oids(FieldReader& in);
// The names and types in the body of a RowDescription.
std::string column_signature(std::string_view description);

}  // namespace highwater::sql::pg
