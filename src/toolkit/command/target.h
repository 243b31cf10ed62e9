// Which cluster a short verb speaks to, and how it tells what went wrong.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "toolkit/command/rows.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/session.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools {

// Every short verb has these.
inline constexpr ArgumentRule server_rule{"--bootstrap-server", "-b", Takes::text, Need::none,
                                          "The broker to connect to (default: from the profile, or localhost:9092)."};
inline constexpr ArgumentRule config_rule{"--command-config", "", Takes::text, Need::none, "A client properties file."};
inline constexpr ArgumentRule output_rule{"--output", "-o", Takes::text, Need::none,
                                          "Output format: table or json (default: table)."};

struct Target {
  std::unique_ptr<Session> session;
  Properties properties;
  std::string servers;  // as they were typed
  Output output = Output::table;
  std::string profile = {};  // empty if none applies
};
// Whether brokers may make a topic that is written to and is not there.
enum class MissingTopics : std::uint8_t { refused, made };
Outcome<Target> open_target(const Arguments& arguments, MissingTopics missing = MissingTopics::refused);

Outcome<Output> output_of(const Arguments& arguments);
// Of KEY=VALUE.
Outcome<std::pair<std::string, std::string>> split_setting(const std::string& setting);

// Which command a verb gets when it was called with none: its list.
std::vector<std::string> with_command(std::span<const std::string> words);

std::set<std::string> names_of(const Catalog& catalog);
// " Did you mean 'first'?", or nothing when no name is near.
std::string nearest_name(std::string_view name, const std::set<std::string>& known);
// "There is no topic 'frist'. Did you mean 'first'?"
std::unexpected<Refusal> unknown_name(std::string_view kind, std::string_view name, const std::set<std::string>& known);
// For a topic that is missing from the listing `known`: it does not exist, or ACLs hide it.
std::unexpected<Refusal> unlisted_topic(Session& session, const std::string& name, const std::set<std::string>& known);
// For the error in a topic's metadata. `call` is what the command wanted to do, as for Session::explain().
std::unexpected<Refusal> refused_topic(const Session& session, const std::string& name, api::ErrorCode code,
                                       std::string_view call);
// Whether the connection uses TLS or SASL, which makes it likely that ACLs filter listings.
bool is_secured(Session& session);

// Connects to whoever leads the topic's partitions, so that a leader that cannot be reached is told at once, and not
// when records have waited for their whole time.
Outcome<void> reach_leaders(Session& session, const std::string& topic);

// "Created topic 'orders'.", or {"topic":"orders","created":true}.
void tell_done(Output output, std::string_view participle, std::string_view kind, const std::string& name);
inline void tell_done(const Target& target, std::string_view participle, std::string_view kind,
                      const std::string& name) {
  tell_done(target.output, participle, kind, name);
}
// One sentence on stderr; the status of a failure.
int tell_person(const Refusal& refusal);
// The same of a command line that is wrong; or its help, which is no failure.
int tell_person(const ProgramRule& program, const Misread& misread);
// The status of a verb that has said all it had to say.
int end_well();

}  // namespace highwater::tools
