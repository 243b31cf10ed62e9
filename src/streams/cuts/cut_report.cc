#include "streams/cuts/cut_report.h"

#include <algorithm>
#include <utility>

namespace highwater::streams {
namespace {

constexpr std::int64_t report_format = 1;
constexpr std::int64_t max_report_number = std::int64_t{1} << 62;
constexpr std::int64_t max_report_time = max_report_number >> 12;
constexpr std::int64_t max_report_index = 1'000'000;

// Reads the values of a report, and notes whether each was in its range.
class ReportReader {
 public:
  explicit ReportReader(std::string_view bytes) : fields_(bytes), max_count_(std::ssize(bytes) / 8) {}

  std::int64_t number(std::int64_t highest = max_report_number) {
    const std::int64_t read = fields_.number();
    is_valid_ = is_valid_ && read >= 0 && read <= highest;
    return is_valid_ ? read : 0;
  }
  std::int32_t index() { return static_cast<std::int32_t>(number(max_report_index)); }
  std::int64_t count() {
    const std::int64_t read = number(max_count_);
    max_count_ -= read;
    return read;
  }
  std::string text() { return std::string(fields_.field().value_or("")); }
  bool is_complete() const { return is_valid_ && fields_.is_complete(); }

 private:
  FieldReader fields_;
  std::int64_t max_count_;  // each item of a list has eight bytes or more
  bool is_valid_ = true;
};

bool is_other_topic(const TopicEnds& one, const TopicEnds& other) {
  return !one.id.empty() && !other.id.empty() && one.id != other.id;
}

}  // namespace

std::int64_t TopicEnds::of(std::int32_t partition) const {
  return std::cmp_less(partition, offsets.size()) ? offsets[static_cast<std::size_t>(partition)] : 0;
}

void TopicEnds::raise(std::int32_t partition, std::int64_t offset) {
  const auto index = static_cast<std::size_t>(partition);
  if (index >= offsets.size()) offsets.resize(index + 1);
  offsets[index] = std::max(offsets[index], offset);
}

bool TopicEnds::covers(const TopicEnds& other) const {
  if (other.is_withheld) return is_withheld || other.stated_at < stated_at;
  if (is_withheld) return other.stated_at != 0 && other.stated_at <= stated_at;
  if (is_other_topic(*this, other)) return false;
  for (std::int32_t partition = 0; partition < std::ssize(other.offsets); ++partition)
    if (of(partition) < other.of(partition)) return false;
  return true;
}

bool TopicEnds::merge(const TopicEnds& later) {
  const bool has_changed = !covers(later);
  if (!has_changed && (is_withheld || later.is_withheld)) return false;
  is_withheld = later.is_withheld;
  stated_at = std::max(stated_at, later.stated_at);
  if (is_other_topic(*this, later)) offsets.clear();
  if (!later.id.empty()) id = later.id;
  for (std::int32_t partition = 0; partition < std::ssize(later.offsets); ++partition)
    raise(partition, later.of(partition));
  return has_changed;
}

std::string CutReport::encode() const {
  std::string out;
  const auto append = [&out](std::initializer_list<std::int64_t> numbers) {
    for (const std::int64_t number : numbers) append_int64(out, number);
  };
  append({report_format, std::to_underlying(kind), epoch, time, newest, sender, sequence, cut.number, cut.time, due});
  append_field(out, stage.application);
  append({stage.subtopology, std::ssize(tasks)});
  for (const std::int32_t task : tasks) append({task});
  append({shape.tasks, shape.revision, shape.is_last ? 1 : 0, std::ssize(shape.inputs)});
  for (const auto& [topic, writer] : shape.inputs) {
    append_field(out, topic);
    append_field(out, writer);
  }
  append({std::ssize(shape.outputs)});
  for (const std::string& topic : shape.outputs) append_field(out, topic);
  append({std::ssize(ends)});
  for (const auto& [topic, of_topic] : ends) {
    append_field(out, topic);
    append_field(out, of_topic.id);
    append({of_topic.is_withheld ? 1 : 0, of_topic.stated_at, std::ssize(of_topic.offsets)});
    for (const std::int64_t offset : of_topic.offsets) append({offset});
  }
  return out;
}

std::optional<CutReport> CutReport::decode(std::string_view bytes) {
  ReportReader in(bytes);
  if (in.number() != report_format) return std::nullopt;
  CutReport read{.kind = static_cast<Kind>(in.number(std::to_underlying(Kind::decline))),
                 .epoch = in.number(max_time),
                 .time = in.number(max_report_time),
                 .newest = in.number(),
                 .sender = in.number(max_time),
                 .sequence = in.number()};
  read.cut = {in.number(), in.number(max_report_time)};
  read.due = in.number(max_time);
  read.stage = {in.text(), in.index()};
  for (std::int64_t left = in.count(); left > 0; --left) read.tasks.insert(in.index());
  read.shape = {.tasks = in.index(), .revision = in.number(), .is_last = in.number(1) == 1};
  for (std::int64_t left = in.count(); left > 0; --left) {
    const std::string topic = in.text();
    read.shape.inputs[topic] = in.text();
  }
  for (std::int64_t left = in.count(); left > 0; --left) read.shape.outputs.insert(in.text());
  for (std::int64_t left = in.count(); left > 0; --left) {
    TopicEnds& of_topic = read.ends[in.text()];
    of_topic.id = in.text();
    of_topic.is_withheld = in.number(1) == 1;
    of_topic.stated_at = in.number(max_time);
    for (std::int64_t offsets = in.count(); offsets > 0; --offsets) of_topic.offsets.push_back(in.number());
  }
  return in.is_complete() ? std::optional(std::move(read)) : std::nullopt;
}

}  // namespace highwater::streams
