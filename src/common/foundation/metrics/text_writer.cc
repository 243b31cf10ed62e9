#include "common/foundation/metrics/text_writer.h"

#include <fmt/format.h>

#include <cmath>

#include "common/foundation/base/utf8.h"
#include "common/foundation/metrics/piece_writer.h"

namespace highwater::metrics {
namespace {

std::string sample_value(double value) {
  if (std::isnan(value)) return "NaN";
  if (std::isinf(value)) return value > 0 ? "+Inf" : "-Inf";
  return fmt::format("{}", value);
}

void append_escaped(std::string& out, std::string_view text, std::string_view special) {
  while (!text.empty()) {
    const auto point = first_code_point(text);
    if (!point) {
      out += fmt::format("\uFFFD{:02X}", static_cast<unsigned char>(text.front()));
    } else if (text.front() == '\n') {
      out += "\\n";
    } else {
      if (special.contains(text.front())) out += '\\';
      out += text.substr(0, point->bytes);
    }
    text.remove_prefix(point ? point->bytes : 1);
  }
}

}  // namespace

Labels::Labels(std::initializer_list<Label> labels) {
  for (const Label& label : labels) append(label);
}

Labels Labels::with(std::string_view name, std::string_view value) const {
  Labels more = *this;
  more.append({name, value});
  return more;
}

void Labels::append(Label label) {
  if (!text_.empty()) text_ += ',';
  text_.append(label.name).append("=\"");
  append_escaped(text_, label.value, "\\\"");
  text_ += '"';
}

void Family::add(const Labels& labels, double value) { add_line("", labels, sample_value(value)); }

void Family::add(const Labels& labels, const Histogram& value) {
  std::int64_t total = 0;
  for (std::size_t index = 0; index <= Histogram::bounds_us.size(); ++index) {
    total += static_cast<std::int64_t>(value.bucket(index));
    const bool last = index == Histogram::bounds_us.size();
    const std::string bound = last ? "+Inf" : sample_value(static_cast<double>(Histogram::bounds_us[index]) / 1e6);
    add_integer("_bucket", labels.with("le", bound), total);
  }
  add_line("_sum", labels, sample_value(value.sum_seconds()));
  add_integer("_count", labels, total);
}

void Family::add_integer(std::string_view suffix, const Labels& labels, std::int64_t value) {
  const fmt::format_int digits(value);
  add_line(suffix, labels, {digits.data(), digits.size()});
}

void Family::add_line(std::string_view suffix, const Labels& labels, std::string_view value) {
  if (pieces_ != nullptr && !pieces_->includes(name_)) return;
  const std::size_t before = samples_.size();
  samples_.append(name_).append(suffix);
  if (!labels.text().empty()) samples_.append("{").append(labels.text()).append("}");
  samples_.append(" ").append(value).append("\n");
  if (pieces_ != nullptr) pieces_->on_sample(samples_.size() - before);
}

Family& TextWriter::family(std::string_view name, std::string_view type, std::string_view help) {
  if (const auto found = families_.find(name); found != families_.end()) return found->second;
  Family& created = families_[std::string(name)];
  created.name_ = name;
  created.pieces_ = pieces_;
  created.header_ = fmt::format("# HELP {} ", name);
  append_escaped(created.header_, help, "\\");
  created.header_ += fmt::format("\n# TYPE {} {}\n", name, type);
  return created;
}

std::string TextWriter::text() const {
  std::size_t size = 0;
  for (const auto& [name, each] : families_) size += each.header_.size() + each.samples_.size();
  std::string out;
  out.reserve(size);
  for (const auto& [name, each] : families_) {
    if (!each.samples_.empty()) out.append(each.header_).append(each.samples_);
  }
  return out;
}

}  // namespace highwater::metrics
