// API v2: /consumers/{group}/...
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <map>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/url.h"
#include "rest/consumer_instances.h"

namespace highwater::rest {
namespace {

constexpr std::int64_t max_fetch_timeout_ms = 120'000;
constexpr std::size_t max_listed_items = 100'000;

Outcome<Json> no_content(const Outcome<void>& done) {
  if (!done) return refuse(done.error());
  return Json();
}

// Reads the array "partitions" (whose entries get the offset 0) or "offsets".
Outcome<kafka::Offsets> read_partition_list(const Json& body, std::string_view name) {
  Fields fields(body);
  if (fields.array(name).size() > max_listed_items) fields.reject(name, "has more than 100000 entries");
  if (fields.error()) return refuse(*fields.error());
  kafka::Offsets offsets;
  for (const Json& item : fields.array(name)) {
    Fields entry(item);
    entry.require({"topic", "partition"});
    if (name == "offsets") entry.require({"offset"});
    if (!entry.text("metadata").value_or("").empty()) entry.reject("metadata", "is not supported");
    const kafka::Partition partition{entry.text("topic").value_or(""), entry.int32("partition").value_or(0)};
    offsets[partition] = entry.integer("offset", -1, INT64_MAX - 1).value_or(0);
    if (entry.error()) return refuse(entry.error()->at(name));
  }
  return offsets;
}

Outcome<kafka::Partitions> read_partitions(const Json& body) {
  const auto listed = read_partition_list(body, "partitions");
  if (!listed) return refuse(listed.error());
  kafka::Partitions partitions;
  for (const auto& [partition, offset] : *listed) partitions.insert(partition);
  return partitions;
}

Outcome<Json> post_subscription(ConsumerInstance& consumer, const Json& body) {
  Fields fields(body);
  const auto pattern = fields.text("topic_pattern");
  std::vector<std::string> topics;
  for (const Json& topic : fields.array("topics")) {
    if (!topic.is_string() || topic.text().empty()) fields.reject("topics", "must contain names");
    topics.push_back(topic.text());
  }
  if (topics.size() > max_listed_items) fields.reject("topics", "has more than 100000 entries");
  if (!pattern) fields.require({"topics"});
  if (fields.error()) return refuse(*fields.error());
  if (pattern && fields.has("topics"))
    return refuse(Code::illegal_state, "Illegal state: topics and topic_pattern are mutually exclusive.");
  return no_content(pattern ? consumer.subscribe_pattern(*pattern) : consumer.subscribe(topics));
}

Outcome<Json> get_subscription(ConsumerInstance& consumer, const Json&) {
  Json topics = Json::array();
  for (const std::string& topic : consumer.subscription()) topics.push(topic);
  return Json::object({{"topics", topics}});
}

Outcome<Json> delete_subscription(ConsumerInstance& consumer, const Json&) {
  return no_content(consumer.unsubscribe());
}

Outcome<Json> post_assignments(ConsumerInstance& consumer, const Json& body) {
  const auto partitions = read_partitions(body);
  if (!partitions) return refuse(partitions.error());
  return no_content(consumer.assign(*partitions));
}

Outcome<Json> get_assignments(ConsumerInstance& consumer, const Json&) {
  Json partitions = Json::array();
  for (const auto& [topic, index] : consumer.assignment())
    partitions.push(Json::object({{"topic", topic}, {"partition", index}}));
  return Json::object({{"partitions", partitions}});
}

// The request names the last record that was processed, and Kafka stores the offset after it.
Outcome<Json> post_offsets(ConsumerInstance& consumer, const Json& body) {
  auto offsets = read_partition_list(body, "offsets");
  if (!offsets) return refuse(offsets.error());
  // Some JSON encoders write an empty list as null or leave it out, so this must not mean "everything".
  if (body["offsets"].is_null())
    return refuse(Code::invalid_body, "'offsets' is missing. To commit all records that were fetched, send no body.");
  for (auto& [partition, offset] : *offsets) ++offset;
  if (const auto done = consumer.commit(*offsets); !done) return refuse(done.error());
  return Json::array();
}

Outcome<Json> get_offsets(ConsumerInstance& consumer, const Json& body) {
  const auto partitions = read_partitions(body);
  if (!partitions) return refuse(partitions.error());
  const auto committed = consumer.committed(partitions->empty() ? consumer.assignment() : *partitions);
  if (!committed) return refuse(committed.error());
  Json offsets = Json::array();
  for (const auto& [partition, offset] : *committed)
    offsets.push(Json::object(
        {{"topic", partition.topic}, {"partition", partition.index}, {"offset", offset}, {"metadata", ""}}));
  return Json::object({{"offsets", offsets}});
}

// The first offset at or after each time, or else the end.
Outcome<void> add_offsets_at_times(ConsumerInstance& consumer, std::span<const Json> items, kafka::Offsets& offsets) {
  std::map<std::int64_t, kafka::Partitions> by_time;
  for (const Json& item : items) {
    Fields entry(item);
    entry.require({"topic", "partition", "timestamp"});
    by_time[entry.time("timestamp", TimeUnit::seconds).value_or(0)].insert(
        {entry.text("topic").value_or(""), entry.int32("partition").value_or(0)});
    if (entry.error()) return refuse(entry.error()->at("timestamps"));
  }
  for (const auto& [time, partitions] : by_time) {
    const auto found = consumer.offsets_at(partitions, time);
    if (!found) return refuse(found.error());
    for (const kafka::Partition& each : partitions)
      offsets[each] = found->contains(each) ? found->at(each) : kafka::latest;
  }
  return {};
}

Outcome<Json> post_positions(ConsumerInstance& consumer, const Json& body) {
  Fields fields(body);
  const std::span<const Json> times = fields.array("timestamps");
  if (times.size() > max_listed_items) fields.reject("timestamps", "has more than 100000 entries");
  if (fields.error()) return refuse(*fields.error());
  auto offsets = read_partition_list(Json::object({{"offsets", body["offsets"]}}), "offsets");
  if (!offsets) return refuse(offsets.error());
  if (std::ranges::any_of(*offsets, [](const auto& each) { return each.second < 0; }))
    return refuse(Code::invalid_body, "offsets: 'offset' must not be negative");
  if (const auto added = add_offsets_at_times(consumer, times, *offsets); !added) return refuse(added.error());
  return no_content(consumer.seek(*offsets));
}

template <std::int64_t end>
Outcome<Json> seek_to(ConsumerInstance& consumer, const Json& body) {
  const auto partitions = read_partitions(body);
  if (!partitions) return refuse(partitions.error());
  kafka::Offsets offsets;
  for (const kafka::Partition& each : partitions->empty() ? consumer.assignment() : *partitions) offsets[each] = end;
  return no_content(consumer.seek(offsets));
}

struct InstanceRoute {
  const char* method;
  const char* path;
  Outcome<Json> (*handle)(ConsumerInstance& consumer, const Json& body);
  const char* members = "";
  const char* parameters = "";
};

constexpr const char* partition_list = "partitions{topic partition}";

constexpr std::array instance_routes{
    InstanceRoute{"POST", "subscription", post_subscription, "topics topic_pattern"},
    InstanceRoute{"GET", "subscription", get_subscription},
    InstanceRoute{"DELETE", "subscription", delete_subscription},
    InstanceRoute{"POST", "assignments", post_assignments, partition_list},
    InstanceRoute{"GET", "assignments", get_assignments},
    // A commit is complete before its response, also with async=true.
    InstanceRoute{"POST", "offsets", post_offsets, "offsets{topic partition offset metadata}", "async:bool"},
    InstanceRoute{"GET", "offsets", get_offsets, partition_list},
    InstanceRoute{"POST", "positions", post_positions,
                  "offsets{topic partition offset metadata} timestamps{topic partition timestamp metadata}"},
    InstanceRoute{"POST", "positions/beginning", seek_to<kafka::earliest>, partition_list},
    InstanceRoute{"POST", "positions/end", seek_to<kafka::latest>, partition_list},
};

Outcome<Json> call_instance(const InstanceRoute& route, ConsumerInstances& consumers, const http::Request& request) {
  const auto consumer = consumers.find(request);
  if (!consumer) return refuse(consumer.error());
  const bool names_topics = route.handle == post_subscription || route.handle == post_assignments;
  if (names_topics) HW_TRY(consumers.admit_names(request.body.size()));
  const auto body = parse_body(request);
  if (!body) return refuse(body.error());
  if (route.handle == post_offsets && request.body.empty()) {
    HW_TRY((*consumer)->commit_positions());
    return Json::array();
  }
  Outcome<Json> reply = route.handle(**consumer, *body);
  if (reply && (names_topics || route.handle == delete_subscription)) (*consumer)->set_name_bytes(request.body.size());
  if (reply && route.handle == post_assignments) (*consumer)->reserve_prefetch(request);
  return reply;
}

Outcome<Json> create_instance(const Routes& routes, ConsumerInstances& consumers, const http::Request& request) {
  const auto body = parse_body(request);
  if (!body) return refuse(body.error());
  const auto name = consumers.create(request, *body);
  if (!name) return refuse(name.error());
  const std::string uri = fmt::format("{}/consumers/{}/instances/{}", routes.base_url(request),
                                      http::escape(request.parameter("group")), http::escape(*name));
  return Json::object({{"instance_id", *name}, {"base_uri", uri}});
}

// A negative number means the default.
Outcome<std::int64_t> query_number(const http::Request& request, std::string_view name, std::int64_t fallback) {
  const auto number = whole_number<std::int64_t>(request.query(name).value_or("-1"));
  if (!number) return refuse(Code::bad_request, fmt::format("{} must be a number.", name));
  return *number < 0 ? fallback : *number;
}

Outcome<http::Response> get_records(ConsumerInstances& consumers, http::Exchange& exchange) {
  const http::Request& request = exchange.request();
  const auto consumer = consumers.find(request);
  if (!consumer) return refuse(consumer.error());
  const std::string own_type = embedding_media_type((*consumer)->embedding());
  const std::array<std::string_view, 3> offers{own_type, v2_json, plain_json};
  const auto type = http::negotiate(request.header("Accept").value_or(""), offers);
  if (!type) return refuse(Code::format_mismatch, fmt::format("This consumer's format needs Accept: {}", own_type));
  const auto timeout_ms = query_number(request, "timeout", (*consumer)->timeout().ms());
  const auto max_bytes = query_number(request, "max_bytes", INT64_MAX);
  if (!timeout_ms || !max_bytes) return refuse(timeout_ms ? max_bytes.error() : timeout_ms.error());
  auto registry = consumers.registry_for(request, (*consumer)->embedding());
  if (!registry) return refuse(registry.error());
  auto fetched =
      (*consumer)->fetch({Duration::from_ms(std::min(*timeout_ms, max_fetch_timeout_ms)),
                          std::min(static_cast<std::size_t>(*max_bytes), consumers.max_response_bytes()),
                          std::move(*registry), request.query_flag("headers"), request.query_flag("timestamps")},
                         exchange);
  if (!fetched) return refuse(fetched.error());
  consumers.count_records(fetched->records);
  return http::Response{200, std::string(*type), std::move(fetched->json)};
}

}  // namespace

void add_v2_consumer_routes(const Routes& routes, ConsumerInstances& consumers) {
  const std::string instance = "/consumers/{group}/instances/{instance}";
  // These may wait for a running request of the same consumer, so they stay out of the producers' pool.
  constexpr http::Run waits = http::Run::thread;
  routes.router.add("POST", "/consumers/{group}",
                    [&](const http::Request& request) {
                      return to_response(create_instance(routes, consumers, request), v2_media_type(request));
                    },
                    {.accepts = v2_accepts(ConsumerInstances::creation_members)});
  routes.router.add("DELETE", instance,
                    [&](const http::Request& request) {
                      return to_response(no_content(consumers.remove(request)), v2_media_type(request));
                    },
                    {.run = waits});
  for (const InstanceRoute& route : instance_routes)
    routes.router.add(route.method, instance + "/" + route.path,
                      [&consumers, route](const http::Request& request) {
                        return to_response(call_instance(route, consumers, request), v2_media_type(request));
                      },
                      // Commits follow the records.
                      {.run = waits,
                       .audit = route.handle == post_offsets ? http::Audit::denials : http::Audit::changes,
                       .accepts = v2_accepts(route.members, route.parameters)});
  routes.router.add_async(
      "GET", instance + "/records",
      [&](const http::ExchangePtr& exchange) {
        // A HEAD response would drop the records.
        if (exchange->request().method != "GET") return exchange->respond(http::json_error(405, "Use GET."));
        auto response = get_records(consumers, *exchange);
        exchange->respond(response ? std::move(*response)
                                   : error_response(response.error(), v2_media_type(exchange->request())));
      },
      {.run = waits, .accepts = {"timeout max_bytes headers:bool timestamps:bool"}});
}

}  // namespace highwater::rest
