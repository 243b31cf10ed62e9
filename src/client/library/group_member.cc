// The public member of a group with a custom protocol: client::CustomMember on a loop.
#include <mutex>
#include <utility>

#include "client/consumer/custom_member.h"
#include "client/library/consumer_types.h"
#include "client/library/denials.h"
#include "client/library/errors.h"
#include "client/library/loop.h"
#include "client/library/settings.h"
#include "common/foundation/base/try.h"

namespace highwater::kafka {

class GroupMemberBody final : private client::GroupProtocol {
 public:
  static Result<std::unique_ptr<GroupMemberBody>> open(const Config& config, kafka::GroupProtocol protocol,
                                                       const Runtime* runtime);
  GroupMemberBody(const client::GroupOptions& group, kafka::GroupProtocol protocol, Denials denials,
                  std::unique_ptr<Loop> loop)
      : protocol_(std::move(protocol)), denials_(std::move(denials)), loop_(std::move(loop)) {
    loop_->call([&] {
      member_ =
          std::make_unique<client::CustomMember>(loop_->cluster(), group, static_cast<client::GroupProtocol&>(*this));
    });
  }
  ~GroupMemberBody() { [[maybe_unused]] const Result<void> closed = close(); }
  GroupMemberBody(const GroupMemberBody&) = delete;
  GroupMemberBody& operator=(const GroupMemberBody&) = delete;

  Result<GroupEvent> poll(Milliseconds limit) {
    const std::lock_guard lock(polling_);
    if (member_ == nullptr) return error_of(Error::Kind::closed, "The group member is closed");
    const auto event = loop_->wait(member_->poll(poll_deadline(limit)));
    if (!event) return std::unexpected(denials_.explain(to_program(event.error()), consumer_needs));
    const auto& [identity, leader, protocol, assignment] = event->generation;
    return GroupEvent{kind_of(event->kind), identity.generation, identity.member_id, leader, protocol, assignment};
  }

  void post(void (client::CustomMember::*action)()) {
    loop_->post([this, action] {
      if (member_ != nullptr) (*member_.*action)();
    });
  }

  void on_ready(std::function<void()> ready) {
    loop_->call([&] {
      if (member_ != nullptr) member_->on_ready(std::move(ready));
    });
  }

  Result<void> close() {
    const BlockingScope blocking;
    post(&client::CustomMember::wake);
    const std::lock_guard lock(polling_);
    if (member_ == nullptr) return {};
    const Result<void> left = to_program(loop_->wait(member_->leave()));
    loop_->call([this] {
      member_.reset();
      loop_->cluster().disconnect();
    });
    return left;
  }

 private:
  static GroupEvent::Kind kind_of(client::MembershipEvent::Kind kind) {
    using enum client::MembershipEvent::Kind;
    if (kind == assigned) return GroupEvent::Kind::assigned;
    if (kind == rebalancing) return GroupEvent::Kind::rebalancing;
    return kind == lost ? GroupEvent::Kind::lost : GroupEvent::Kind::none;
  }

  std::string type() const override { return protocol_.type; }
  std::vector<Offer> offers() override {
    std::vector<Offer> offered;
    for (const std::string& name : protocol_.names)
      offered.push_back({name, protocol_.metadata ? protocol_.metadata(name) : ""});
    return offered;
  }
  io::Task<client::GroupResult<Assignments>> assign(client::JoinedGroup group) override { co_return assign_now(group); }
  client::GroupResult<Assignments> assign_now(const client::JoinedGroup& group) const {
    if (group.skip_assignment) return {};
    std::vector<kafka::GroupProtocol::Member> members;
    for (const auto& [id, instance, metadata] : group.members) members.push_back({id, instance.value_or(""), metadata});
    Result<Assignments> assignments = protocol_.assign(group.protocol, members);
    if (!assignments)
      return std::unexpected(client::GroupError{.error = client::ConsumerError::usage(assignments.error().text)});
    return std::move(*assignments);
  }

  kafka::GroupProtocol protocol_;
  Denials denials_;
  std::mutex polling_;                            // held by poll() and close()
  std::unique_ptr<client::CustomMember> member_;  // lives on the loop
  std::unique_ptr<Loop> loop_;                    // last: its thread uses all of the above
};

GroupMember::GroupMember(std::unique_ptr<GroupMemberBody> body) : body_(std::move(body)) {}
GroupMember::GroupMember(GroupMember&&) noexcept = default;
GroupMember& GroupMember::operator=(GroupMember&&) noexcept = default;
GroupMember::~GroupMember() = default;

Result<std::unique_ptr<GroupMemberBody>> GroupMemberBody::open(const Config& config, kafka::GroupProtocol protocol,
                                                               const Runtime* runtime) {
  if (protocol.type.empty() || protocol.names.empty() || !protocol.assign)
    return error_of(Error::Kind::config, "A group protocol needs a type, a name and an assign function");
  Result<ConsumerSettings> settings = read_consumer_settings(config, {});
  if (!settings) return std::unexpected(settings.error());
  const std::optional<client::GroupOptions>& group = settings->consumer.group;
  if (!group || group->protocol != client::GroupOptions::Protocol::classic)
    return error_of(Error::Kind::config, "A group member needs group.id and group.protocol=classic");
  Result<std::unique_ptr<Loop>> loop = Loop::attach(std::move(settings->cluster), runtime);
  if (!loop) return std::unexpected(loop.error());
  return std::make_unique<GroupMemberBody>(*group, std::move(protocol), Denials(config), std::move(*loop));
}

Result<GroupMember> GroupMember::open(const Config& config, GroupProtocol protocol) {
  HW_ASSIGN(auto body, GroupMemberBody::open(config, std::move(protocol), nullptr));
  return GroupMember(std::move(body));
}

Result<GroupMember> GroupMember::open(const Config& config, GroupProtocol protocol, const Runtime& runtime) {
  HW_ASSIGN(auto body, GroupMemberBody::open(config, std::move(protocol), &runtime));
  return GroupMember(std::move(body));
}

Result<GroupEvent> GroupMember::poll(Milliseconds limit) { return body_->poll(limit); }
void GroupMember::wakeup() { body_->post(&client::CustomMember::wake); }
void GroupMember::on_ready(std::function<void()> ready) { body_->on_ready(std::move(ready)); }
void GroupMember::request_rebalance() { body_->post(&client::CustomMember::request_rebalance); }
Result<void> GroupMember::close() { return body_->close(); }

}  // namespace highwater::kafka
