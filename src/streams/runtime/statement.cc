#include "streams/runtime/statement.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <iterator>

#include "common/foundation/base/whole_number.h"

namespace highwater::streams {
namespace {

constexpr std::string_view statement_format = "hw1";
constexpr std::string_view too_many = "*";
constexpr char note_separator = '|';
constexpr std::size_t max_list_bytes = 700;
constexpr std::int32_t max_stated_partitions = 1'000'000;

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view first = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(first.size() + 1, text.size()));
  return first;
}

template <class Number>
bool take_number(std::string_view& text, char separator, Number& number, Number lowest = 0) {
  const std::optional<Number> read = whole_number<Number>(take_until(text, separator));
  number = read.value_or(0);
  return read && number >= lowest;
}

template <class Item>
std::string list_text(const std::optional<std::set<Item>>& items) {
  const std::string text = items ? fmt::to_string(fmt::join(*items, ",")) : "";
  return items && text.size() <= max_list_bytes ? text : std::string(too_many);
}

bool take_lists(std::string_view& text, Statement& read) {
  Route& route = read.route;
  std::string_view outputs = take_until(text, ';');
  if (outputs == too_many) route.outputs.reset();
  for (std::uint32_t hash = 0; route.outputs && !outputs.empty(); route.outputs->insert(hash))
    if (!take_number(outputs, ',', hash)) return false;
  std::string_view writers = take_until(text, ';');
  if (writers == too_many) route.writers.reset();
  while (route.writers && !writers.empty()) route.writers->emplace(take_until(writers, ','));
  std::int32_t index = 0;
  for (std::string_view cursors = take_until(text, ';'); !cursors.empty();)
    if (!take_number(cursors, ':', index) || !take_number(cursors, ',', read.cursors[index])) return false;
  return true;
}

}  // namespace

std::uint32_t name_hash(std::string_view name) { return XXH32(name.data(), name.size(), 0); }

std::uint32_t topology_hash(const Routes& routes) {
  std::string text;
  for (const auto& [topic, route] : routes)
    text += fmt::format("{};{};{};", topic, route.subtopology, list_text(route.outputs));
  return name_hash(text);
}

bool Route::feeds(std::string_view topic) const { return !outputs || outputs->contains(name_hash(topic)); }

std::string Statement::encode() const {
  std::string text =
      fmt::format("{};{};{};{};{};{};{}{}{}{}{}{}{}{}{};{};{};{};{};{};{};{};{};", statement_format, topology,
                  generation, inputs, route.subtopology, route.partitions, route.is_internal ? "i" : "",
                  route.keeps_order ? "o" : "", route.keeps_partitions ? "k" : "", task.mixes ? "m" : "",
                  task.retimes ? "r" : "", task.regresses ? "b" : "", task.writes_stream ? "s" : "",
                  task.has_outliers ? "j" : "", task.is_unfinished ? fmt::format("u{}", finished) : "", task.time,
                  task.held == max_time ? -1 : std::max<std::int64_t>(task.held, 0), task.newest, task.disorder,
                  waiting.end, waiting.time, list_text(route.outputs), list_text(route.writers));
  for (const auto& [index, value] : cursors) fmt::format_to(std::back_inserter(text), "{}:{},", index, value);
  if (task.dropped >= 0 || cut.number > 0) fmt::format_to(std::back_inserter(text), ";{}", task.dropped);
  if (cut.number > 0) fmt::format_to(std::back_inserter(text), ";{};{};{}", cut.number, cut.time, revision);
  append_note(text, note);
  return text;
}

void Statement::append_note(std::string& encoded, std::string_view text) {
  if (!text.empty()) encoded.append(1, note_separator).append(text);
}

std::optional<Statement> Statement::decode(std::string_view text) {
  Statement read;
  std::string_view note = text;
  text = take_until(note, note_separator);
  read.note = note;
  if (take_until(text, ';') != statement_format || !take_number(text, ';', read.topology) ||
      !take_number(text, ';', read.generation, -1) || !take_number(text, ';', read.inputs, 1) ||
      !take_number(text, ';', read.route.subtopology) || !take_number(text, ';', read.route.partitions, 1) ||
      read.route.partitions > max_stated_partitions)
    return std::nullopt;
  const std::string_view flags = take_until(text, ';');
  read.route.is_internal = flags.contains('i');
  read.route.keeps_order = flags.contains('o');
  read.route.keeps_partitions = flags.contains('k');
  read.task.mixes = flags.contains('m');
  read.task.retimes = flags.contains('r');
  read.task.regresses = flags.contains('b');
  read.task.writes_stream = flags.contains('s');
  read.task.has_outliers = flags.contains('j');
  read.task.is_unfinished = flags.contains('u');
  if (read.task.is_unfinished)
    read.finished = whole_number<std::int64_t>(flags.substr(flags.find('u') + 1)).value_or(-1);
  for (std::int64_t* time : {&read.task.time, &read.task.held, &read.task.newest})
    if (!take_number(text, ';', *time, std::int64_t{-1})) return std::nullopt;
  if (read.task.held < 0) read.task.held = max_time;
  if (!take_number(text, ';', read.task.disorder) || !take_number(text, ';', read.waiting.end) ||
      !take_number(text, ';', read.waiting.time, std::int64_t{-1}) || !take_lists(text, read))
    return std::nullopt;
  if (!text.empty() && !take_number(text, ';', read.task.dropped, std::int64_t{-1})) return std::nullopt;
  for (std::int64_t* number : {&read.cut.number, &read.cut.time, &read.revision})
    if (!text.empty() && !take_number(text, ';', *number)) return std::nullopt;
  return read;
}

}  // namespace highwater::streams
