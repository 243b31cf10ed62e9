#include "client/lag/lag_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "common/foundation/base/utf8.h"

namespace highwater::client::lag {
namespace {

constexpr std::size_t named_partitions_max = 4;

// In the order of the enumerations.
constexpr std::array basis_names = {"committed", "no_commit", "deleted", "beyond_end", "unused", "unavailable"};
constexpr std::array age_names = {"not_read", "known", "only_markers", "no_timestamp", "denied", "failed"};

Json number_or_null(std::optional<std::int64_t> number) { return number ? Json(*number) : Json(); }

std::string failure_text(const admin::Error& error) {
  if (error.is(api::ErrorCode::leader_not_available)) return "no leader";
  if (error.is(api::ErrorCode::topic_authorization_failed)) return "you need DESCRIBE on the topic";
  if (error.is(api::ErrorCode::unknown_topic_or_partition)) return "no such partition";
  return std::string(error.from_broker() ? api::error_name(error.cause.code) : "a broker did not respond");
}

// The words before and after the names of the partitions that a sentence is about.
using Sentence = std::pair<std::string, std::string>;

std::optional<Sentence> omission_of(const PartitionLag& partition, GroupKind kind) {
  if (partition.unread) return std::nullopt;
  std::string cause = partition.log_error ? failure_text(*partition.log_error) : "the coordinator reports no lag";
  if (partition.basis == Basis::unused)
    cause = kind == GroupKind::share ? "the group has not fetched from there yet"
                                     : "the group has no offset there, and its consumers choose their partitions";
  return Sentence{"The total leaves out", fmt::format(" ({}).", cause)};
}

std::optional<Sentence> basis_note(const PartitionLag& partition, GroupKind /*kind*/) {
  if (partition.basis == Basis::no_commit && partition.unread > 0)
    return Sentence{"The group has no commit in",
                    ", so all records there count as unread. Its consumer has not finished the first one, does not "
                    "commit, or started at the end and has received nothing."};
  if (partition.basis == Basis::deleted)
    return Sentence{"The log starts after the group's offset in",
                    ". What the group had not read there is deleted, and not counted."};
  if (partition.basis == Basis::beyond_end)
    return Sentence{"The group's offset is beyond the end of",
                    ". A consumer that starts there applies its auto.offset.reset."};
  return std::nullopt;
}

std::optional<Sentence> age_note(const PartitionLag& partition, GroupKind /*kind*/) {
  if (partition.unread.value_or(0) == 0) return std::nullopt;
  std::string_view cause;
  switch (partition.age.state) {
    case Age::State::known:
    case Age::State::only_markers:
      return std::nullopt;
    case Age::State::not_read:
      cause = "not read within the limits of time and size";
      break;
    case Age::State::no_timestamp:
      cause = "the record has no timestamp";
      break;
    case Age::State::denied:
      cause = "you need READ on the topic";
      break;
    case Age::State::failed:
      cause = "the record could not be read";
      break;
  }
  return Sentence{"The age is unknown in", fmt::format(" ({}).", cause)};
}

void add_sentences(const GroupLag& group, std::optional<Sentence> (*sentence_of)(const PartitionLag&, GroupKind),
                   std::vector<std::string>& texts) {
  std::map<Sentence, std::vector<Partition>> subjects;
  for (const auto& [name, partition] : group.partitions)
    if (const auto sentence = sentence_of(partition, group.kind)) subjects[*sentence].push_back(name);
  for (const auto& [sentence, partitions] : subjects)
    texts.push_back(fmt::format("{} {}{}", sentence.first, partitions_text(partitions), sentence.second));
}

Json partition_json(const Partition& name, const PartitionLag& partition) {
  Json clients = Json::array(), members = Json::array();
  for (const Owner& owner : partition.owners) {
    clients.push(owner.client_id);
    members.push(owner.name);
  }
  return Json::object({{"topic", name.topic},
                       {"partition", name.index},
                       {"offset", number_or_null(partition.offset)},
                       {"start", number_or_null(partition.start)},
                       {"end", number_or_null(partition.end)},
                       {"unread", number_or_null(partition.unread)},
                       {"basis", basis_names.at(std::to_underlying(partition.basis))},
                       {"age_ms", number_or_null(partition.age.known_ms())},
                       {"age_state", age_names.at(std::to_underlying(partition.age.state))},
                       {"clients", clients},
                       {"members", members}});
}

Json with_total(Json json, const Total& total, const GroupLag& group) {
  json.add("unread", total.unread);
  json.add("complete", total.is_complete);
  json.add("oldest", total.oldest ? partition_json(*total.oldest, group.partitions.at(*total.oldest)) : Json());
  json.add("ages_complete", total.has_all_ages);
  return json;
}

Json member_json(const MemberLag& lag, const GroupLag& group) {
  Json partitions = Json::array();
  for (const Partition& name : lag.partitions)
    partitions.push(Json::object({{"topic", name.topic}, {"partition", name.index}}));
  const Owner& member = lag.member;
  return with_total(Json::object({{"name", member.name},
                                  {"member_id", member.member_id},
                                  {"instance_id", member.instance_id ? Json(*member.instance_id) : Json()},
                                  {"client_id", member.client_id},
                                  {"host", member.host},
                                  {"partitions", partitions}}),
                    lag.total, group);
}

}  // namespace

std::string age_text(std::int64_t ms) {
  const std::int64_t seconds = ms / 1000, minutes = seconds / 60, hours = minutes / 60;
  if (hours >= 24) return fmt::format("{}d{:02}h", hours / 24, hours % 24);
  if (hours > 0) return fmt::format("{}h{:02}m", hours, minutes % 60);
  return minutes > 0 ? fmt::format("{}m{:02}s", minutes, seconds % 60) : fmt::format("{}s", seconds);
}

std::string partitions_text(const std::vector<Partition>& partitions) {
  const std::size_t named = std::min(partitions.size(), named_partitions_max);
  std::string text;
  for (std::size_t i = 0; i < named; ++i) text += (i == 0 ? "" : ", ") + printable(partitions[i].text());
  return named == partitions.size() ? text : fmt::format("{} and {} more", text, partitions.size() - named);
}

std::vector<std::string> omissions(const GroupLag& group) {
  std::vector<std::string> texts;
  if (group.members_error || group.is_rebalancing)
    texts.push_back(
        fmt::format("The group's assignment is unknown ({}), so topics in which it has no offset are left out.",
                    group.members_error ? failure_text(*group.members_error) : "it is rebalancing"));
  add_sentences(group, omission_of, texts);
  return texts;
}

std::vector<std::string> notes(const GroupLag& group) {
  std::vector<std::string> texts = omissions(group);
  add_sentences(group, basis_note, texts);
  add_sentences(group, age_note, texts);
  return texts;
}

Json total_json(const GroupLag& group) { return with_total(Json::object(), total_of(group), group); }

Json to_json(const GroupLag& group) {
  Json json = total_json(group);
  Json& texts = json.add("notes", Json::array());
  for (const std::string& text : notes(group)) texts.push(text);
  Json& partitions = json.add("partitions", Json::array());
  for (const auto& [name, partition] : group.partitions) partitions.push(partition_json(name, partition));
  Json& members = json.add("members", Json::array());
  for (const MemberLag& member : totals_by_member(group)) members.push(member_json(member, group));
  return json;
}

}  // namespace highwater::client::lag
