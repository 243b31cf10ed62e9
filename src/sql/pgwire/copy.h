// COPY ... TO STDOUT. The server runs a query, whose rows are sent in COPY's formats.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/pgwire/values.h"

namespace highwater::sql::pg {

struct CopyOptions {
  enum class Style : std::uint8_t { text, csv, binary };

  Style style = Style::text;
  char delimiter = '\t';
  char quote = '"';
  char escape = '"';
  bool has_header = false;
  bool quotes_all = false;
  std::string null = "\\N";
};

struct CopyStatement {
  std::string query;
  std::size_t offset = 0;  // of the query in the statement
  CopyOptions options;
};
PgResult<CopyStatement> parse_copy(std::string_view statement);

// Each function appends messages.
class CopyWriter {
 public:
  CopyWriter(std::string& out, const CopyOptions& options, std::span<const PgColumn> columns);
  // `row` is the body of a DataRow.
  void add(std::string& out, std::string_view row);
  void end(std::string& out);

 private:
  enum class Field : std::uint8_t { name, value };

  void append_field(std::string& out, std::string_view text, Field field) const;

  CopyOptions options_;
  std::size_t width_;
  std::string_view signature_;  // of the binary format, until it is sent with the first row
};

}  // namespace highwater::sql::pg
