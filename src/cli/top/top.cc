#include "cli/top/top.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <utility>

#include "cli/top/summary_text.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/protocol/activity/report.h"
#include "toolkit/activity/summary.h"
#include "toolkit/command/remedy.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {
namespace {

constexpr std::array top_rules = {
    ArgumentRule{"--sort", "", Takes::text, Need::none,
                 "Sort clients by requests, in, out, errors, ids or throttled (default: requests)."},
    ArgumentRule{"--match", "", Takes::text, Need::none,
                 "List only clients with this text in their id, user, address or topics."},
    ArgumentRule{"--limit", "-n", Takes::integer, Need::none,
                 "How many clients to list (default: 20, or all in JSON)."},
    ArgumentRule{"--window", "", Takes::integer, Need::none, "How many seconds to look back, up to 60 (default: 30)."},
    ArgumentRule{"--once", "", Takes::nothing, Need::none, "Print one report and exit, even on a terminal."},
    server_rule,
    config_rule,
    output_rule,
};
constexpr ProgramRule top_program{"highwater top",
                                  "Shows the busiest clients, slow requests, lagging groups, and likely problems. "
                                  "On a terminal it refreshes until ^C.\nhighwater top --sort in --match orders",
                                  top_rules,
                                  {}};

struct SortOrder {
  std::string_view name;
  std::string_view member;
};
constexpr std::array<SortOrder, 6> sort_orders{{{"requests", "requests_per_second"},
                                                {"in", "bytes_in_per_second"},
                                                {"out", "bytes_out_per_second"},
                                                {"errors", "error_count"},
                                                {"ids", "new_producer_ids"},
                                                {"throttled", "throttled_ms"}}};
constexpr std::int32_t listed_clients = 20;
constexpr Duration refresh_interval = Duration::from_seconds(2);

struct TopOptions {
  std::string_view sort_member;
  std::string match;
  std::size_t limit = 0;
  Duration window;
  Arguments arguments;
};

Outcome<TopOptions> read_top_options(const Arguments& arguments, Output output) {
  const std::string sort = arguments.text("--sort").value_or("requests");
  const auto order = std::ranges::find(sort_orders, sort, &SortOrder::name);
  if (order == sort_orders.end()) return terse("--sort must be requests, in, out, errors, ids or throttled.");
  const std::int32_t limit = arguments.integer("--limit").value_or(output == Output::json ? INT32_MAX : listed_clients);
  if (limit < 1) return terse("--limit must be at least 1.");
  const auto seconds = arguments.integer("--window");
  const Duration window = seconds ? Duration::from_seconds(*seconds) : activity::default_window;
  if (window <= Duration() || window > activity::window_max) return terse("--window must be from 1 to 60 seconds.");
  return TopOptions{order->member, arguments.text("--match").value_or(""), static_cast<std::size_t>(limit), window,
                    arguments};
}

bool mentions(const highwater::Json& row, const std::string& text) {
  for (const std::string_view member : {"client_id", "user", "address", "topic", "partition", "group"})
    if (row[member].is_string() && row[member].text().contains(text)) return true;
  return std::ranges::any_of(row["topics"].items(),
                             [&](const auto& topic) { return topic["name"].text().contains(text); });
}

void keep_matches(highwater::Json& list, const std::string& text, std::size_t limit) {
  highwater::Json kept = highwater::Json::array();
  for (highwater::Json& row : list.items())
    if (kept.size() < limit && mentions(row, text)) kept.push(std::move(row));
  list = std::move(kept);
}

io::Task<admin::Result<highwater::Json>> ask_with_reason(admin::Client client, Duration window,
                                                         std::string_view& reason) {
  auto summary = co_await activity::ask_summary(client, window);
  if (!summary) reason = activity::refusal_text(summary.error());
  co_return summary;
}

Outcome<highwater::Json> load_summary(const Target& target, const TopOptions& options) {
  std::string_view reason;
  auto summary =
      target.session->call("describeCluster", ask_with_reason(target.session->admin(), options.window, reason));
  if (!reason.empty()) return terse(std::string(reason));
  if (!summary) return summary;
  name_cluster_in(*summary, options.arguments);
  highwater::Json& clients = *summary->find("clients");
  clients = activity::sorted_by(options.sort_member, std::move(clients));
  keep_matches(clients, options.match, target.output == Output::json ? options.limit : SIZE_MAX);
  for (const std::string_view list : {"slow_requests", "partitions", "groups"})
    keep_matches(*summary->find(list), options.match, SIZE_MAX);
  return summary;
}

// Without the row of the cursor.
ScreenSize screen_size() {
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row < 2 || size.ws_col == 0) return {23, 80};
  return {size.ws_row - 1U, size.ws_col};
}

bool can_redraw() {
  const char* const terminal = std::getenv("TERM");
  return ::isatty(STDOUT_FILENO) == 1 && (terminal == nullptr || std::string_view(terminal) != "dumb");
}

// It changes no mode of the terminal, so any signal may end it, and the last report stays to be copied.
void refresh_top(const Target& target, const TopOptions& options, Outcome<highwater::Json> summary) {
  constexpr std::string_view clear_screen = "\x1b[H\x1b[J";
  write_out(std::string(screen_size().rows, '\n'));  // scrolls the earlier output away instead of erasing it
  for (;; summary = load_summary(target, options)) {
    say("{}{}", clear_screen,
        summary ? summary_screen(*summary, options.limit, screen_size())
                : printable(summary.error().text) + "\nTrying again.\n");
    if (!flush_out()) return;
    target.session->reactor().run_until([] { return false; }, refresh_interval);
  }
}

Outcome<void> show_top(const Arguments& arguments) {
  HW_ASSIGN(const Target target, open_target(arguments));
  HW_ASSIGN(const TopOptions options, read_top_options(arguments, target.output));
  HW_ASSIGN(highwater::Json summary, load_summary(target, options));
  if (target.output == Output::json) {
    write_out(summary.dump() + '\n');
  } else if (arguments.has("--once") || !can_redraw()) {
    write_out(summary_text(summary, options.limit));
  } else {
    refresh_top(target, options, std::move(summary));
  }
  return {};
}

}  // namespace

int run_top(std::span<const std::string> words) {
  const auto arguments = Arguments::read(top_program, words);
  if (!arguments) return tell_person(top_program, arguments.error());
  const Outcome<void> done = show_top(*arguments);
  return done ? end_well() : tell_person(done.error());
}

}  // namespace highwater::tools
