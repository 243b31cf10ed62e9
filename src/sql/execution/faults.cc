#include "sql/execution/faults.h"

#include <xxhash.h>

#include <algorithm>
#include <utility>

#include "common/foundation/json/json.h"

namespace highwater::sql {
namespace {

using FaultKind = Fault::Kind;

bool is_alike(const Fault& first, const Fault& second) {
  return first.kind == second.kind && first.topic == second.topic;
}

std::int64_t count_rows(const std::vector<Fault>& list, const Fault* alike) {
  std::int64_t rows = 0;
  for (const Fault& fault : list)
    if (alike == nullptr || is_alike(fault, *alike)) rows += fault.rows;
  return rows;
}

std::string printable_ascii(std::string text) {
  std::ranges::replace_if(text, [](char letter) { return letter < ' ' || letter > '~'; }, '?');
  return text;
}

std::string note_of(const Faults& faults) {
  Json json = Json::object();
  if (faults.is_filling) json.add("filling", true);
  if (faults.repairs != 0) json.add("repairs", faults.repairs);
  Json list = Json::array();
  for (const Fault& it : faults.list) {
    Json& item =
        list.push(Json::array({static_cast<std::int64_t>(it.kind), it.topic, static_cast<std::int64_t>(it.id), it.rows,
                               static_cast<std::int64_t>(it.revision), printable_ascii(it.text), it.place}));
    if (it.kind != FaultKind::record) continue;
    for (const Json& member : {Json(it.topic_id), Json(it.partition), Json(it.offset), Json(it.time_ms)})
      item.push(member);
  }
  if (list.size() > 0) json.add("faults", std::move(list));
  Json replaced = Json::object();
  for (const auto& [topic, replacement] : faults.replacements) {
    Json& item = replaced.add(topic, Json::array({replacement.ends.topic_id, replacement.time_ms}));
    for (const std::int64_t offset : replacement.ends.offsets) item.push(offset);
  }
  if (replaced.size() > 0) json.add("replaced", std::move(replaced));
  return json.size() > 0 ? json.dump() : "";
}

// Joins the faults that `blur` makes equal.
template <class Blur>
void join_faults(Faults& faults, const Blur& blur) {
  const std::int64_t repairs = faults.repairs;
  std::vector<Fault> all = std::exchange(faults.list, {});
  std::ranges::sort(all, {}, &Fault::offset);
  for (Fault& fault : all) {
    blur(fault);
    faults.add(std::move(fault));
  }
  faults.repairs = repairs;
}

}  // namespace

std::uint64_t fault_id(std::string_view bytes) { return (XXH3_64bits(bytes.data(), bytes.size()) >> 1) | 1U; }

void Faults::add(Fault fault) {
  fault.text.resize(std::min(fault.text.size(), max_text_bytes));
  const auto find = [&] {
    return std::ranges::find_if(list, [&](const Fault& it) {
      return is_alike(it, fault) && it.id == fault.id && it.revision == fault.revision;
    });
  };
  if (find() == list.end() && (fault.rows < 0 || list.size() >= max_identified)) fault.id = 0;
  auto entry = find();
  if (entry == list.end()) {
    entry = list.insert(entry, fault);
  } else if (fault.rows < 0) {
    entry->rows += fault.rows;
    // The entry may describe the row that has left.
    entry->place.clear();
    if (entry->text == fault.text && entry->id == 0) entry->text.clear();
  } else {
    const std::int64_t rows = entry->rows + fault.rows;
    *entry = fault;
    entry->rows = rows;
  }
  if (fault.kind != FaultKind::rows) return;
  if (entry->rows == 0) list.erase(entry);
  const std::int64_t left = count_rows(list, &fault);
  if (fault.rows < 0 && left <= 0) ++repairs;
  // A row may enter among the rest, and leave under its own id after an equal row has got that.
  const auto is_cancelled = [&](const Fault& it) { return is_alike(it, fault) && it.revision == fault.revision; };
  if (left == 0 && std::ranges::all_of(list, [&](const Fault& it) { return !is_alike(it, fault) || is_cancelled(it); }))
    std::erase_if(list, is_cancelled);
}

void Faults::replace_row(std::string_view topic, std::uint64_t key) {
  const auto is_replaced = [&](const Fault& it) {
    return it.kind == FaultKind::record && it.id == key && it.topic == topic;
  };
  if (std::erase_if(list, is_replaced) > 0) ++repairs;
}

void Faults::start_revision(std::uint64_t revision) {
  if (std::erase_if(list, [&](const Fault& it) { return it.revision != 0 && it.revision != revision; }) > 0) ++repairs;
}

void Faults::merge(const Faults& other) {
  is_filling = is_filling && other.is_filling;
  repairs += other.repairs;
  list.insert(list.end(), other.list.begin(), other.list.end());
  for (const auto& [topic, replacement] : other.replacements) {
    const auto [known, is_new] = replacements.emplace(topic, replacement);
    if (known->second.time_ms < replacement.time_ms) known->second = replacement;
  }
}

std::vector<Fault> Faults::present() const {
  const auto is_in_force = [this](const Fault& fault) {
    // The rows that an earlier release has counted have no topic, so the total counts too.
    if (fault.kind == FaultKind::rows)
      return fault.rows > 0 && count_rows(list, &fault) > 0 && count_rows(list, nullptr) > 0;
    const auto replaced = replacements.find(fault.topic);
    if (fault.kind == FaultKind::value || replaced == replacements.end()) return true;
    cdc::Gap gap{.table = fault.topic, .since_ms = fault.time_ms};
    std::vector<std::int64_t>& ends = gap.ends.emplace(cdc::PartitionEnds{fault.topic_id, {}}).offsets;
    ends.resize(static_cast<std::size_t>(fault.partition));
    ends.push_back(fault.offset + 1);
    return cdc::has_gap({.topic = fault.topic, .replacement = &replaced->second}, gap);
  };
  std::vector<Fault> found;
  for (const Fault& fault : list) {
    if (!is_in_force(fault)) continue;
    auto alike = std::ranges::find_if(found, [&](const Fault& it) { return is_alike(it, fault); });
    if (alike == found.end()) alike = found.insert(alike, fault);
    if (alike->text.empty() && !fault.text.empty()) *alike = fault;
    alike->rows = count_rows(list, &fault);
  }
  return found;
}

std::string Faults::encode(std::size_t max_bytes, Texts texts) const {
  if (list.empty() && replacements.empty() && repairs == 0 && !is_filling) return {};
  Faults stored = *this;
  const auto drop_texts_from = [&](std::size_t first) {
    for (std::size_t i = first; i < stored.list.size(); ++i) stored.list[i].text.clear();
  };
  if (texts == Texts::omitted) drop_texts_from(0);
  for (int step = 0;; ++step) {
    std::string note = note_of(stored);
    if (note.size() <= max_bytes || step == 5) return note;
    if (step == 0) drop_texts_from(1);
    if (step == 1) join_faults(stored, [](Fault& it) { it.id = 0; });
    if (step == 2) drop_texts_from(0);
    if (step == 3) stored.replacements.clear();
    if (step == 4) join_faults(stored, [](Fault& it) { it = {.kind = it.kind, .rows = it.rows}; });
  }
}

Faults Faults::decode(std::string_view note) {
  if (note.empty()) return {};
  constexpr std::int64_t max_number = std::int64_t{1} << 62;
  constexpr std::int64_t max_partition = 1'000'000;
  const Json json = Json::parse(note).value_or(Json());
  const auto number = [=](const Json& it) { return std::clamp(it.as_int().value_or(0), -max_number, max_number); };
  Faults read{.is_filling = json["filling"] == Json(true), .repairs = number(json["repairs"])};
  for (const Json& it : json["faults"].items())
    read.list.push_back({static_cast<FaultKind>(std::clamp<std::int64_t>(number(it.at(0)), 0, 2)), it.at(1).text(),
                         static_cast<std::uint64_t>(it.at(2).as_int().value_or(0)), number(it.at(3)),
                         static_cast<std::uint64_t>(number(it.at(4))), it.at(5).text(), it.at(6).text(),
                         it.at(7).text(),
                         static_cast<std::int32_t>(std::clamp<std::int64_t>(number(it.at(8)), 0, max_partition)),
                         number(it.at(9)), number(it.at(10))});
  for (const auto& [topic, it] : json["replaced"].members()) {
    cdc::Replacement& replacement = read.replacements[topic] = {{it.at(0).text(), {}}, number(it.at(1))};
    for (std::size_t i = 2; i < it.size(); ++i) replacement.ends.offsets.push_back(number(it.at(i)));
  }
  return read;
}

}  // namespace highwater::sql
