// The parts of a record that a filter names, and their values.
//
//   KEY, VALUE, HEADERS, ROWTIME, ROWPARTITION, ROWOFFSET   any other name is a field of the value
//   a->b, a.b, a['b']                                       a member: by its exact name, or else ignoring case
//   a[1], a[-1]                                             the first and the last element
//
// A path may have or omit the name of a union's branch where the page shows one. A string that holds JSON lacks its
// needless escapes, as on the page.
#pragma once

#include <highwater/client.h>
#include <highwater/serde/codec.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sql/syntax/expression.h"
#include "toolkit/records/record_text.h"

namespace highwater::console {

struct FieldPath {
  enum class Root : std::uint8_t { key, value, headers, time, partition, offset };

  Root root = Root::value;
  std::vector<serde::Value> steps;  // strings and integers

  bool operator==(const FieldPath&) const = default;
};

// Nothing unless the expression is a name with constant steps.
std::optional<FieldPath> field_path(const sql::Expr& expr);

// For one thread.
class FieldReader {
 public:
  explicit FieldReader(std::vector<FieldPath> paths);

  // One value for each path, valid until the next call. What the record lacks is null. Sets `problem` if a key or value
  // cannot be decoded.
  std::span<const serde::Value> read(const kafka::Received& record, decoding::RecordDecoder& decoder,
                                     std::string& problem);
  // The values of the last read(), with dates and times as the text that the page shows.
  std::span<const serde::Value> texts() const { return texts_; }

 private:
  // Of the key or the value.
  struct Document {
    bool is_named = false;      // by any path
    serde::DecoderPtr decoder;  // null unless a path has steps
    serde::Schema members;      // the decoder's target, which has only what the paths need
  };

  Document plan_document(FieldPath::Root root) const;
  void read_document(FieldPath::Root root, const kafka::Received& record, decoding::RecordDecoder& decoder,
                     std::string& problem);
  serde::Value whole_field(const decoding::FieldText& field, std::string_view bytes,
                           std::string_view wanted_format) const;

  std::vector<FieldPath> paths_;
  std::vector<serde::Value> values_;  // by path
  std::vector<serde::Value> texts_;
  std::array<Document, 2> documents_;  // by Root
  serde::DecoderPtr any_json_ = serde::json_decoder();
};

}  // namespace highwater::console
