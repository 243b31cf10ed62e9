#include "sql/execution/scale_header.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/json/json.h"
#include "sql/formats/change_event_format.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

class ScaleHeaderWriter {
 public:
  ScaleHeaderWriter(const Plan& plan, const Source& target)
      : columns_(copied_key_columns(plan, target)),
        copies_(std::ssize(columns_)),
        is_filled_(plan.rules.layout.has_full_scales) {
    std::ranges::copy(target.columns_of(RecordPart::value), std::back_inserter(columns_));
  }

  // The header of an input record describes other values.
  void operator()(streams::Event event, streams::Output& out) {
    headers_.assign(event.headers.begin(), event.headers.end());
    std::erase_if(headers_, [](const streams::Header& it) { return it.key == scale_header; });
    if (event.value != nullptr) {
      const Row& row = row_at(event.value);
      if (describe(row)) headers_.push_back({scale_header, text_});
      if (copies_ > 0) {
        values_.assign(row.begin() + copies_, row.end());
        event.value = &values_;
      }
    }
    event.headers = headers_;
    out.forward(event);
  }

 private:
  // Returns whether any number ends with a zero that counts.
  bool describe(const Row& row) {
    Json listed = Json::object();
    for (std::size_t i = 0; i < std::min(row.size(), columns_.size()); ++i) {
      const Type& type = columns_[i].type;
      if (!contains_varying_scale(type)) continue;
      const std::vector<int> own = scales_of(is_filled_ ? with_scales(row[i], type) : row[i], type);
      if (own == scales_of(with_scales(with_full_scales(row[i], type), type), type)) continue;
      Json& scales = listed.add(columns_[i].name, Json::array());
      for (const int scale : own) scales.push(scale);
    }
    if (listed.size() > 0) text_ = listed.dump();
    return listed.size() > 0;
  }

  Columns columns_;  // of the incoming rows
  std::ptrdiff_t copies_;
  bool is_filled_;
  Row values_;
  std::string text_;
  std::vector<streams::Header> headers_;
};

class ScaleHeaderReader {
 public:
  ScaleHeaderReader(streams::Mapper reader, const Columns& columns) : reader_(std::move(reader)) {
    for (std::size_t i = 0; i < columns.size(); ++i)
      if (contains_varying_scale(columns[i].type)) numerics_.push_back({i, columns[i]});
  }

  const void* operator()(const streams::Event& event) {
    const void* read = reader_ ? reader_(event) : event.value;
    if (read == nullptr) return nullptr;
    if (const std::string_view text = find_header(event.headers, scale_header).value_or(""); text != text_) parse(text);
    row_ = row_at(read);
    for (const auto& [index, column, scales] : numerics_)
      row_[index] = with_scales(std::move(row_[index]), column.type, scales);
    return &row_;
  }

 private:
  struct Numeric {
    std::size_t index = 0;
    Column column;
    std::vector<int> scales = {};  // as text_ states them
  };

  void parse(std::string_view text) {
    text_ = text;
    const Json listed = Json::parse(text).value_or(Json());
    for (Numeric& it : numerics_) {
      it.scales.clear();
      for (const Json& scale : listed[it.column.name].items())
        it.scales.push_back(static_cast<int>(scale.as_int().value_or(0)));
    }
  }

  streams::Mapper reader_;
  std::vector<Numeric> numerics_;
  std::string text_;
  Row row_;
};

bool has_numerics(const Columns& columns) {
  return std::ranges::any_of(columns, contains_varying_scale, &Column::type);
}

}  // namespace

Columns copied_key_columns(const Plan& plan, const Source& target) {
  const auto* result = std::get_if<ResultStep>(&plan.steps.back().operation);
  if (result == nullptr || !result->copies_keys) return {};
  const Columns keys = target.columns_of(RecordPart::key);
  Columns copied;
  for (const auto& [index, type] : result->numeric_keys) copied.push_back(keys.at(index));
  return copied;
}

streams::NodeId add_scale_header(streams::Graph& graph, streams::NodeId rows, const Plan& plan, const Source& target) {
  if (!has_numerics(target.columns) && copied_key_columns(plan, target).empty()) return rows;
  return graph.transform(rows, ScaleHeaderWriter(plan, target));
}

streams::Mapper with_stated_scales(streams::Mapper reader, const Columns& columns) {
  if (!has_numerics(columns)) return reader;
  return ScaleHeaderReader(std::move(reader), columns);
}

streams::Mapper with_key_scales(streams::Mapper reader, Columns columns) {
  for (Column& column : columns)
    if (column.role != ColumnRole::key) column.type = {};
  return with_stated_scales(std::move(reader), columns);
}

}  // namespace highwater::sql
