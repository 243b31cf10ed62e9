#include "broker/machines/raft/voters.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace highwater::raft {

bool same_voter(const Voter& left, const Voter& right) {
  return left.key == right.key && left.kraft_version_lowest == right.kraft_version_lowest &&
         left.kraft_version_highest == right.kraft_version_highest &&
         std::ranges::is_permutation(left.endpoints, right.endpoints);
}

std::string key_text(const ReplicaKey& key) {
  return fmt::format("ReplicaKey(id={}, directoryId={})", key.id,
                     key.directory == Uuid{} ? "<undefined>" : key.directory.to_text());
}

std::string keys_text(const Voters& voters) {
  std::string text;
  for (const Voter& voter : voters) text += (text.empty() ? "" : ", ") + key_text(voter.key);
  return "[" + text + "]";
}

messages::VotersRecord voters_record(const Voters& voters) {
  messages::VotersRecord record;
  for (const Voter& voter : voters) {
    messages::VotersRecord::Voter entry;
    entry.voter_id = voter.key.id;
    entry.voter_directory_id = voter.key.directory;
    for (const auto& endpoint : voter.endpoints) {
      entry.endpoints.push_back({endpoint.listener, endpoint.host, endpoint.port});
    }
    entry.kraft_version_feature.min_supported_version = voter.kraft_version_lowest;
    entry.kraft_version_feature.max_supported_version = voter.kraft_version_highest;
    record.voters.push_back(std::move(entry));
  }
  return record;
}

Voters voters_of(const messages::VotersRecord& record) {
  Voters voters;
  for (const auto& entry : record.voters) {
    Voter voter;
    voter.key = {entry.voter_id, entry.voter_directory_id};
    for (const auto& endpoint : entry.endpoints) {
      voter.endpoints.push_back({endpoint.name.str(), endpoint.host.str(), endpoint.port});
    }
    voter.kraft_version_lowest = entry.kraft_version_feature.min_supported_version;
    voter.kraft_version_highest = entry.kraft_version_feature.max_supported_version;
    voters.push_back(std::move(voter));
  }
  return voters;
}

}  // namespace highwater::raft
