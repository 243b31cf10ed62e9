// The fields that a list of records shows as columns. For one thread.
#pragma once

#include <highwater/client.h>

#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

#include "console/records/field_reader.h"
#include "toolkit/records/record_text.h"

namespace highwater::console {

inline constexpr std::size_t columns_max = 20;

class RecordColumns {
 public:
  // `paths` is empty, or JSON such as [["value", "customer", "city"], ["key", "id"], ["headers", "trace-id"]].
  static Result<RecordColumns> parse(std::string_view paths);

  // One for each column. Nothing stands for null, and for a field that the record lacks.
  std::vector<decoding::OptionalField> cells(const kafka::Received& record, decoding::RecordDecoder& decoder);

 private:
  std::optional<FieldReader> reader_;
};

}  // namespace highwater::console
