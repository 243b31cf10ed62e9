// Prints the response of /query, in the delimited format, while it arrives.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/foundation/base/time.h"
#include "common/http/message.h"
#include "sql/shell/table_text.h"

namespace highwater::sql {

struct OutputOptions {
  bool is_json = false;  // each row is an object on a line of its own
  std::optional<std::int64_t> row_limit;
};

class ResultPrinter {
 public:
  explicit ResultPrinter(const OutputOptions& options) : is_json_(options.is_json), row_limit_(options.row_limit) {}

  void begin(const http::Response& head);
  // Returns false after the row limit, or if standard output is closed.
  bool add(std::string_view bytes);
  // Prints what has been waiting for a moment.
  void tick();
  // Fails if the server sent an error.
  Result<void> finish();

 private:
  void add_item(const Json& item);
  void add_header(const std::string& schema);
  void add_row(const Json& item);
  void add_condition(const Json& item);
  void erase_frame();
  void flush();

  bool is_json_;
  std::optional<std::int64_t> row_limit_;
  bool is_text_ = false;
  std::optional<std::vector<std::size_t>> key_columns_;
  std::string partial_line_;
  Cells names_;
  std::optional<TableText> table_;
  std::optional<LiveTable> live_;
  std::string frame_;
  std::int64_t rows_ = 0;
  std::string error_;
  std::string notice_;       // of the server, about the result
  std::string skip_notice_;  // the latest count of skipped records
  Instant flushed_;
};

void print_text(std::string_view text);

}  // namespace highwater::sql
