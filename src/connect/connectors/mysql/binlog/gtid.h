// Global transaction ids of MySQL and MariaDB, and sets of them.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/foundation/base/result.h"

namespace highwater::connect::mysql_binlog {

struct GtidSource {
  std::array<std::uint8_t, 16> uuid{};
  std::string tag;  // since MySQL 8.3; in lower case
  auto operator<=>(const GtidSource&) const = default;
};

struct MysqlGtid {
  static constexpr std::uint64_t max_number = (std::uint64_t{1} << 63U) - 2;

  GtidSource source;
  std::uint64_t number = 0;  // from 1
  bool operator==(const MysqlGtid&) const = default;
};

struct MariadbGtid {
  std::uint32_t domain = 0;
  std::uint32_t server_id = 0;
  std::uint64_t sequence = 0;
  bool operator==(const MariadbGtid&) const = default;
};

using Gtid = std::variant<MysqlGtid, MariadbGtid>;

// "3e11fa47-71ca-11e1-9e33-c80aa9429562:23", with ":tag" before the number if there is one, or "0-1-23".
std::string to_text(const Gtid& gtid);
bool is_gtid_tag(std::string_view text);

// MySQL's set of intervals, or MariaDB's position: the last GTID of each domain, which stands for all before it.
class GtidSet {
 public:
  struct Interval {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    bool operator==(const Interval&) const = default;
  };

  // As in @@gtid_executed or @@gtid_binlog_pos; it may be empty. Of several GTIDs of one MariaDB domain, as in
  // @@gtid_binlog_state, the highest sequence number counts.
  static Result<GtidSet> parse(std::string_view text);
  // The body of MySQL's PREVIOUS_GTIDS event.
  static Result<GtidSet> decode(std::string_view bytes);

  // As the server prints it, without line breaks.
  std::string text() const;
  // For BinlogRequest::gtids: MySQL's binary form, or MariaDB's text. Empty for an empty set.
  std::string dump_argument() const;

  bool empty() const { return intervals_.empty() && domains_.empty(); }
  // MariaDB: replaces the domain's GTID, even by a lower one, since the order of the binlog counts.
  void add(const Gtid& gtid);
  // MariaDB: keeps the higher sequence number of each domain.
  void add_all(const GtidSet& other);
  bool contains(const Gtid& gtid) const;
  bool contains_all(const GtidSet& other) const { return other.without(*this).empty(); }
  // MariaDB: the domains in which this is ahead of `other`.
  GtidSet without(const GtidSet& other) const;

  const std::map<std::uint32_t, MariadbGtid>& domains() const { return domains_; }

  bool operator==(const GtidSet&) const = default;

 private:
  Result<void> parse_mysql(std::string_view part);
  void add_interval(const GtidSource& source, Interval added);
  void raise_domain(const MariadbGtid& gtid);

  // Each list is sorted and not empty, and its intervals neither overlap nor touch.
  std::map<GtidSource, std::vector<Interval>> intervals_;
  std::map<std::uint32_t, MariadbGtid> domains_;
};

}  // namespace highwater::connect::mysql_binlog
