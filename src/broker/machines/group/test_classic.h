// For the tests of classic groups: members that ask as clients do, and a clock that only these tests move.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/machines/group/book.h"
#include "broker/machines/group/classic_group.h"
#include "broker/machines/group/classic_groups.h"
#include "common/protocol/messages/heartbeat_request.h"
#include "common/protocol/messages/join_group_request.h"
#include "common/protocol/messages/leave_group_request.h"
#include "common/protocol/messages/sync_group_request.h"

namespace highwater::group::test {

class LogLines final : public LogSink {
 public:
  LogLevel threshold() const override { return LogLevel::info; }
  void write(const LogLine& line) override { lines_.emplace_back(line.text); }
  std::size_t count() const { return lines_.size(); }
  bool have(std::string_view part) const {
    return std::ranges::any_of(lines_, [&](const std::string& line) { return line.contains(part); });
  }

 private:
  std::vector<std::string> lines_;
};

inline std::vector<std::uint8_t> bytes_of(std::string_view text) { return {text.begin(), text.end()}; }

// What one client says in all its requests.
struct Client {
  std::string member = "";
  std::int32_t generation = -1;
  std::optional<std::string> instance = {};
  std::vector<std::pair<std::string, std::string>> protocols = {{"range", "m"}};
  std::string protocol_type = "consumer";
  std::string client_id = "c";
  std::int32_t session_ms = 10'000;
  std::int32_t rebalance_ms = 60'000;
  std::int16_t version = 9;
  std::optional<std::string> reason = {};
};

struct Bench {
  explicit Bench(GroupSettings settings = {}) : book(std::move(settings), Random(1), Logger(log, "group")) {}

  LogLines log;
  Book book;
  ClassicGroups groups{book};
  Now now{Instant{1'000'000'000}, WallTime{5'000'000}};
  RequestId last = 0;
  std::map<RequestId, Answer> answers;

  ClassicGroup* group(std::string_view id = "g") { return static_cast<ClassicGroup*>(book.find(id)); }

  template <class Response>
  const Response* heard(RequestId request) {
    for (Answered& answered : book.answers) {
      const bool is_first = answers.emplace(answered.request, std::move(answered.answer)).second;
      REQUIRE(is_first);
    }
    book.answers.clear();
    const auto found = answers.find(request);
    return found == answers.end() ? nullptr : &std::get<Response>(found->second);
  }
  bool is_answered(RequestId request) {
    heard<messages::HeartbeatResponse>(0);
    return answers.contains(request);
  }

  RequestId send_join(const Client& client) {
    messages::JoinGroupRequest what;
    what.group_id = "g";
    what.session_timeout_ms = client.session_ms;
    what.rebalance_timeout_ms = client.rebalance_ms;
    what.member_id = client.member;
    if (client.instance) what.group_instance_id = *client.instance;
    what.protocol_type = client.protocol_type;
    for (const auto& [name, metadata] : client.protocols)
      what.protocols.push_back({name, wire::Blob(as_bytes(metadata))});
    if (client.reason) what.reason = *client.reason;
    const EventCheck check(book, "g");
    groups.on_join(++last, {client.client_id, "/127.0.0.1", client.version}, what, now);
    return last;
  }
  // For joins that are answered at once.
  messages::JoinGroupResponse join(const Client& client) {
    return answer_of<messages::JoinGroupResponse>(send_join(client));
  }

  RequestId send_sync(const Client& client, std::vector<std::pair<std::string, std::string>> assignments = {}) {
    messages::SyncGroupRequest what;
    what.group_id = "g";
    what.generation_id = client.generation;
    what.member_id = client.member;
    if (client.instance) what.group_instance_id = *client.instance;
    what.protocol_type = client.protocol_type;
    what.protocol_name = client.protocols.at(0).first;
    for (const auto& [member, assignment] : assignments)
      what.assignments.push_back({member, wire::Blob(as_bytes(assignment))});
    const EventCheck check(book, "g");
    groups.on_sync(++last, {client.client_id, "/127.0.0.1", 5}, what, now);
    return last;
  }
  messages::SyncGroupResponse sync(const Client& client,
                                   std::vector<std::pair<std::string, std::string>> assignments = {}) {
    return answer_of<messages::SyncGroupResponse>(send_sync(client, std::move(assignments)));
  }

  ErrorCode heartbeat(const Client& client) {
    messages::HeartbeatRequest what;
    what.group_id = "g";
    what.generation_id = client.generation;
    what.member_id = client.member;
    if (client.instance) what.group_instance_id = *client.instance;
    const EventCheck check(book, "g");
    groups.on_heartbeat(++last, {client.client_id, "/127.0.0.1", 4}, what, now);
    return ErrorCode{answer_of<messages::HeartbeatResponse>(last).error_code};
  }

  messages::LeaveGroupResponse leave(std::vector<messages::LeaveGroupRequest::MemberIdentity> members) {
    messages::LeaveGroupRequest what;
    what.group_id = "g";
    what.members = std::move(members);
    const EventCheck check(book, "g");
    groups.on_leave(++last, {"c", "/127.0.0.1", 5}, what, now);
    return answer_of<messages::LeaveGroupResponse>(last);
  }
  ErrorCode leave(const Client& client) {
    messages::LeaveGroupRequest::MemberIdentity one;
    one.member_id = client.member;
    return ErrorCode{leave({one}).members.at(0).error_code};
  }

  // Every timer fires at its own instant.
  void pass(Duration time) {
    const Instant end = now.instant + time;
    while (book.timers.next() <= end) {
      move_to(std::max(now.instant, book.timers.next()));
      while (const auto due = book.timers.take_due(now.instant)) {
        const EventCheck check(book, due->group);
        groups.on_timer(*due, now);
      }
    }
    move_to(end);
  }
  void pass_ms(std::int64_t ms) { pass(Duration::from_ms(ms)); }

  // A member id, asked for as KIP-394 has it.
  Client with_id(Client client = {}) {
    const messages::JoinGroupResponse given = join(client);
    REQUIRE(ErrorCode{given.error_code} == ErrorCode::member_id_required);
    client.member = given.member_id.str();
    return client;
  }
  // Lets time pass until the request is answered.
  void await(RequestId request) {
    while (!is_answered(request)) {
      REQUIRE(book.timers.next() < Instant::never());
      pass(std::max(book.timers.next() - now.instant, Duration{}));
    }
  }
  // New members that have joined together; the first of them leads.
  std::vector<Client> joined(std::vector<Client> clients) {
    std::vector<RequestId> joins;
    for (Client& client : clients) {
      if (!client.instance && client.version >= 4) client = with_id(client);
    }
    for (const Client& client : clients) joins.push_back(send_join(client));
    await(joins.at(0));
    for (std::size_t i = 0; i < clients.size(); ++i) {
      const auto answer = answer_of<messages::JoinGroupResponse>(joins[i]);
      REQUIRE(ErrorCode{answer.error_code} == ErrorCode::none);
      clients[i].member = answer.member_id.str();
      clients[i].generation = answer.generation_id;
    }
    REQUIRE(group()->is_leader(clients[0].member));
    return clients;
  }
  // The same with assignments: the first member has "0", the next "1".
  std::vector<Client> stable(std::vector<Client> clients) {
    clients = joined(std::move(clients));
    std::vector<std::pair<std::string, std::string>> assignments;
    for (const Client& client : clients) assignments.emplace_back(client.member, std::to_string(assignments.size()));
    for (const Client& client : clients) REQUIRE(ErrorCode{sync(client, assignments).error_code} == ErrorCode::none);
    REQUIRE(group()->state() == ClassicGroup::State::stable);
    book.records.clear();
    return clients;
  }

  template <class Response>
  Response answer_of(RequestId request) {
    const Response* answer = heard<Response>(request);
    REQUIRE(answer != nullptr);
    return *answer;
  }

 private:
  void move_to(Instant instant) {
    now.wall.ms += (instant - now.instant).ms();
    now.instant = instant;
  }
};

}  // namespace highwater::group::test
