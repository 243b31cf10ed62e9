// Selects records by a text and by a SQL condition on their fields. Neither is ever part of a statement. For one
// thread.
#pragma once

#include <highwater/client.h>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"
#include "console/records/field_reader.h"
#include "console/records/untyped_condition.h"
#include "toolkit/records/record_text.h"
#include "toolkit/records/text_search.h"

namespace highwater::console {

inline constexpr std::size_t condition_bytes_max = 8192;
inline constexpr std::size_t condition_fields_max = 100;

class RecordFilter {
 public:
  // Either may be empty. The text is that of a TextSearch.
  static Result<RecordFilter> compile(std::string_view text, std::string_view condition);

  bool empty() const { return search_.empty() && !logic_; }
  bool matches(const kafka::Received& record, decoding::RecordDecoder& decoder);

  // What may explain a missing match, for all records so far. `unevaluated` counts those that were left out because
  // the condition failed on them or the registry on their schema, `problem` is the first cause, and `absent` has the
  // fields that were null in every record.
  Json report() const;
  std::size_t unevaluated() const { return unevaluated_; }

 private:
  struct Field {
    std::string text;
    bool was_seen = false;
  };

  bool satisfies_condition(const kafka::Received& record, decoding::RecordDecoder& decoder);
  void leave_out(const kafka::Received& record, std::string_view problem);

  decoding::TextSearch search_;
  // The operands of AND, OR and NOT are bound separately, so that a field of the wrong type fails only its own.
  sql::BoundExpr logic_;
  std::vector<UntypedCondition> operands_;
  std::vector<sql::Value> results_;  // by operand
  std::optional<FieldReader> reader_;
  std::vector<Field> fields_;  // by the reader's paths
  std::size_t evaluated_ = 0;
  std::size_t unevaluated_ = 0;
  std::string first_problem_;
};

}  // namespace highwater::console
