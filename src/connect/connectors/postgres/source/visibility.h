// Which transactions a query sees. PostgreSQL streams a transaction once its commit is in the log, but shows it to
// queries only later, such as after a synchronous standby has answered.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace highwater::connect::postgres_source {

class Visibility {
 public:
  // An SQL expression for the constructor's text.
  static constexpr std::string_view expression = "txid_current_snapshot() || ':' || pg_is_in_recovery()";

  Visibility() = default;
  explicit Visibility(std::string_view text);

  // Whether the query saw a committed transaction for certain. Ids are those of pgoutput, which wrap around.
  bool sees(std::uint32_t id) const;
  // Whether it missed a transaction that was streamed before the query, however long ago.
  bool misses_streamed(std::uint32_t id) const;
  // All transactions below it had ended.
  std::uint32_t oldest_running() const { return oldest_; }
  // On a primary, a number that rises with each transaction that ends. It wraps around.
  std::uint32_t ended_transactions() const { return end_ - static_cast<std::uint32_t>(running_.size()); }
  bool is_standby() const { return is_standby_; }

 private:
  std::uint32_t oldest_ = 0;
  std::uint32_t end_ = 0;  // the first id that it does not see
  std::vector<std::uint32_t> running_;
  bool is_standby_ = false;
};

}  // namespace highwater::connect::postgres_source
