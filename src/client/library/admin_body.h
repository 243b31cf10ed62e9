// Runs the calls of client/admin on the thread of a public Admin object, and converts their errors.
#pragma once

#include <highwater/client.h>

#include <memory>
#include <string_view>
#include <type_traits>
#include <utility>

#include "client/admin/client.h"
#include "client/library/errors.h"
#include "client/library/loop.h"
#include "client/library/partitions.h"
#include "client/library/settings.h"

namespace highwater::kafka {

namespace admin = client::admin;

// `what` names the operation, as in "Creating topic 'orders'".
std::unexpected<Error> admin_error(const admin::Error& error, std::string_view what);

// The first error, with the name of its partition appended to `what`.
template <class T>
Result<void> all_succeeded(const admin::Results<admin::Partition, T>& results, const std::string& what) {
  for (const auto& [partition, result] : results)
    if (!result) return admin_error(result.error(), what + " " + partition.text());
  return {};
}

class AdminBody {
 public:
  AdminBody(const AdminSettings& settings, std::unique_ptr<Loop> loop);
  ~AdminBody();
  AdminBody(const AdminBody&) = delete;
  AdminBody& operator=(const AdminBody&) = delete;

  // A call may be created on any thread; it does nothing until it runs on the loop.
  admin::Client handle() const { return {.cluster = cluster_.get(), .options = options_}; }

  template <class T>
  T wait(io::Task<T> call) {
    return loop_->wait(std::move(call));
  }

  template <class T>
  Result<T> run(std::string_view what, io::Task<admin::Result<T>> call) {
    admin::Result<T> result = wait(std::move(call));
    if (!result) return admin_error(result.error(), what);
    if constexpr (std::is_void_v<T>) {
      return {};
    } else {
      return std::move(*result);
    }
  }

 private:
  admin::Options options_;
  std::unique_ptr<client::Cluster> cluster_;  // lives on the loop
  std::unique_ptr<Loop> loop_;                // last: its thread uses all of the above
};

}  // namespace highwater::kafka
