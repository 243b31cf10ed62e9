// Writes the Prometheus text format 0.0.4. Samples may be added in any order; the output groups them by metric.
//
//   TextWriter out;
//   out.counter("highwater_records_total", "Records written.").add({{"topic", name}}, records);
//   respond(content_type, out.text());
//
// Metric and label names come from the program. Label values may be any bytes.
#pragma once

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>

#include "common/foundation/metrics/histogram.h"

namespace highwater::metrics {

inline constexpr std::string_view content_type = "text/plain; version=0.0.4; charset=utf-8";

struct Label {
  std::string_view name;
  std::string_view value;
};

// Escaped once, usable for many samples. A byte that is not UTF-8 becomes U+FFFD and two hex digits: Prometheus would
// reject the whole scrape, and distinct values should stay distinct.
class Labels {
 public:
  Labels() = default;
  Labels(std::initializer_list<Label> labels);
  Labels with(std::string_view name, std::string_view value) const;
  const std::string& text() const { return text_; }

 private:
  void append(Label label);
  std::string text_;
};

class PieceWriter;

// The samples of one metric.
class Family {
 public:
  void add(const Labels& labels, double value);
  void add(const Labels& labels, std::integral auto value) {
    add_integer("", labels, static_cast<std::int64_t>(value));
  }
  void add(const Labels& labels, const Histogram& value);  // in seconds
  void add(const auto& value) { add(Labels(), value); }

 private:
  friend class PieceWriter;
  friend class TextWriter;
  void add_integer(std::string_view suffix, const Labels& labels, std::int64_t value);
  void add_line(std::string_view suffix, const Labels& labels, std::string_view value);

  std::string name_;
  std::string header_;
  std::string samples_;
  PieceWriter* pieces_ = nullptr;  // null: all samples are kept
};

class TextWriter {
 public:
  // Find or create a metric. The reference is valid as long as the writer. A metric without samples is omitted.
  Family& counter(std::string_view name, std::string_view help) { return family(name, "counter", help); }
  Family& gauge(std::string_view name, std::string_view help) { return family(name, "gauge", help); }
  Family& histogram(std::string_view name, std::string_view help) { return family(name, "histogram", help); }

  std::string text() const;

 private:
  friend class PieceWriter;
  Family& family(std::string_view name, std::string_view type, std::string_view help);
  std::map<std::string, Family, std::less<>> families_;
  PieceWriter* pieces_ = nullptr;
};

}  // namespace highwater::metrics
