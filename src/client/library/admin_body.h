// Runs the calls of client/admin on the loop of a public Admin object, and converts their results and errors. A `what`
// names the operation, as in "Creating topic 'orders'"; CallOptions::label replaces it.
#pragma once

#include <highwater/admin.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "client/admin/nodes.h"
#include "client/admin/replicas.h"
#include "client/library/denials.h"
#include "client/library/errors.h"
#include "client/library/loop.h"
#include "client/library/partitions.h"
#include "client/library/settings.h"
#include "common/foundation/base/try.h"

namespace highwater::kafka {

namespace admin = client::admin;

std::unexpected<Error> admin_error(const admin::Error& error, std::string_view what);

Broker to_program(const admin::Node& node);
admin::ReplicaTargets from_program(const ReplicaTargets& targets);
// Limited to what a Duration can be added to.
Duration to_duration(Milliseconds time);

// Copies share the loop.
class AdminBody {
 public:
  AdminBody(const admin::Options& options, Denials denials, std::shared_ptr<Loop> loop)
      : options_(options), denials_(std::move(denials)), loop_(std::move(loop)) {}

  static Result<Admin> open(const Config& config, const Runtime* runtime);
  static const AdminBody& of(const Admin& client) { return *client.body_; }
  void apply(const CallOptions& options);

  // A call may be created on any thread; it does nothing until it runs on the loop.
  admin::Client handle() const { return {.cluster = &loop_->cluster(), .options = options_}; }
  const Denials& denials() const { return denials_; }
  admin::Leaderless leaderless() const { return leaderless_; }

  template <class T>
  T wait(io::Task<T> call) const {
    return loop_->wait(std::move(call));
  }

  template <class T>
  Result<T> run(std::string_view what, io::Task<admin::Result<T>> call) const {
    return convert(what, wait(std::move(call)));
  }

  template <class T>
  Result<T> convert(std::string_view what, admin::Result<T> result) const {
    if (!result) return admin_error(result.error(), label(what));
    if constexpr (std::is_void_v<T>) {
      return {};
    } else {
      return std::move(*result);
    }
  }

  // An error has the name of its partition after `what`.
  template <class T>
  Results<Partition, T> convert_each(std::string_view what, const admin::Results<admin::Partition, T>& results) const {
    Results<Partition, T> converted;
    for (const auto& [partition, result] : results) {
      Result<T>& entry = converted.try_emplace(converted.end(), to_program(partition))->second;
      if (!result) {
        entry = admin_error(result.error(), label(what) + " " + partition.text());
      } else if constexpr (!std::is_void_v<T>) {
        entry = *result;
      }
    }
    return converted;
  }

  std::string label(std::string_view what) const { return label_.value_or(std::string(what)); }

 private:
  admin::Options options_;
  Denials denials_;
  admin::Leaderless leaderless_ = admin::Leaderless::wait;
  std::optional<std::string> label_;
  std::shared_ptr<Loop> loop_;
};

template <class Key, class Value>
Result<void> first_error(const Results<Key, Value>& results) {
  for (const auto& [key, result] : results)
    if (!result) return std::unexpected(result.error());
  return {};
}

}  // namespace highwater::kafka
