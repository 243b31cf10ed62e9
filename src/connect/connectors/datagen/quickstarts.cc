#include "connect/connectors/datagen/quickstarts.h"

#include <fmt/core.h>

#include <cstdint>
#include <initializer_list>
#include <utility>

#include "common/foundation/json/json.h"
#include "connect/api/config.h"

namespace highwater::connect::datagen {
namespace {

// The start of a type's JSON object. Each function below returns the text of a whole one.
constexpr std::string_view int32 = R"("type":"int")";
constexpr std::string_view int64 = R"("type":"long")";
constexpr std::string_view float64 = R"("type":"double")";
constexpr std::string_view text = R"("type":"string")";
constexpr std::string_view date = R"("type":"int","logicalType":"date")";
constexpr std::string_view timestamp = R"("type":"long","logicalType":"timestamp-millis")";
constexpr std::string_view price = R"("type":"bytes","logicalType":"decimal","precision":4,"scale":2)";

constexpr std::int64_t start_of_2024 = 1'704'067'200'000;
constexpr std::int64_t start_of_2025 = 1'735'689'600'000;

using Fields = std::initializer_list<std::pair<std::string_view, std::string>>;

std::string annotated(std::string_view type, std::string_view annotations) {
  return fmt::format(R"({{{},"arg.properties":{{{}}}}})", type, annotations);
}

std::string range(std::string_view type, std::int64_t min, std::int64_t max) {
  return annotated(type, fmt::format(R"("range":{{"min":{},"max":{}}})", min, max));
}

std::string counter(std::string_view type, std::int64_t start, std::int64_t step = 1) {
  return annotated(type, fmt::format(R"("iteration":{{"start":{},"step":{}}})", start, step));
}

// The ids of a table, which are written again and again. A string id has the prefix.
std::string cycle(std::string_view type, std::int64_t start, std::int64_t restart, std::string_view prefix = {}) {
  const std::string more = prefix.empty() ? "" : fmt::format(R"(,"prefix":"{}")", prefix);
  return annotated(type, fmt::format(R"("iteration":{{"start":{},"restart":{}}}{})", start, restart, more));
}

std::string regex(std::string_view pattern) { return annotated(text, R"("regex":)" + Json(pattern).dump()); }

std::string one_of(std::string_view words) {
  return annotated(text, fmt::format(R"("options":["{}"])", replace_all(words, "|", R"(",")")));
}

std::string list_of(const std::string& item, int min, int max) {
  return annotated(R"("type":"array","items":)" + item, fmt::format(R"("length":{{"min":{},"max":{}}})", min, max));
}

// With `rows`, a list of JSON objects, each record is one of them.
std::string record(std::string_view name, Fields fields, std::string_view rows = {}) {
  std::string list;
  for (const auto& [field, type] : fields)
    list += fmt::format(R"({}{{"name":"{}","type":{}}})", list.empty() ? "" : ",", field, type);
  return annotated(fmt::format(R"("type":"record","name":"{}","fields":[{}])", name, list),
                   rows.empty() ? "" : fmt::format(R"("options":[{}])", rows));
}

std::string in_2024(std::string_view type) { return range(type, start_of_2024, start_of_2025); }
std::string day_in_2024() { return range(date, 19'723, 20'089); }
std::string user_id() { return regex("User_[1-9]"); }
std::string first_name() {
  return one_of("Ada|Bruno|Chiara|Dmitri|Esi|Farid|Greta|Hiro|Ines|Jonas|Kavya|Liam|Mei|Noor");
}
std::string last_name() { return one_of("Almeida|Berg|Costa|Dang|Eze|Fischer|Gupta|Haddad|Ito|Jensen|Kowalski|Lopez"); }
std::string email() { return regex(R"([a-z]{4,8}[0-9]{2}@example\.(com|org|net))"); }
std::string phone() { return regex("[2-9][0-9]{2}-555-01[0-9]{2}"); }
std::string ip_address() { return regex(R"((192\.0\.2|198\.51\.100|203\.0\.113)\.[1-9])"); }
std::string goods() { return one_of("backpack|blanket|candle|kettle|lamp|mug|notebook|pillow|umbrella|wallet"); }

void add_web(std::vector<Quickstart>& all) {
  const std::string region = regex("Region_[1-9]");
  const std::string gender = one_of("FEMALE|MALE|OTHER");
  all.push_back(
      {"users", "userid",
       record("ksql.users",
              {{"registertime", in_2024(int64)}, {"userid", user_id()}, {"regionid", region}, {"gender", gender}})});
  const std::string contact = annotated(R"("type":"map","values":"string")", R"("options":[
      {"phone":"3035550142","city":"Boulder","state":"CO","zipcode":"80302"},
      {"phone":"4155550117","city":"Oakland","state":"CA","zipcode":"94607"},
      {"phone":"2075550163","city":"Portland","state":"ME","zipcode":"04101"}])");
  const std::string detailed =
      record("ksql.users", {{"registertime", in_2024(int64)},
                            {"userid", user_id()},
                            {"regionid", region},
                            {"gender", gender},
                            {"interests", list_of(one_of("Game|Music|News|Sport|Travel"), 2, 3)},
                            {"contactinfo", contact}});
  for (const char* name : {"users_", "users_array", "users_array_map"}) all.push_back({name, "userid", detailed});
  all.push_back(
      {"pageviews", "viewtime",
       record("ksql.pageviews",
              {{"viewtime", counter(int64, 1, 10)}, {"userid", user_id()}, {"pageid", regex("Page_[1-9][0-9]")}})});
  all.push_back({"ratings", "rating_id",
                 record("ksql.ratings",
                        {{"rating_id", counter(int64, 1)},
                         {"user_id", range(int32, 1, 20)},
                         {"stars", range(int32, 1, 6)},
                         {"route_id", range(int32, 1, 1000)},
                         {"rating_time", counter(int64, start_of_2024, 1000)},
                         {"channel", one_of("android|iOS|iOS-test|web")},
                         {"message", one_of("left on time|friendly crew|my bag went elsewhere|no room for my knees|"
                                            "would book again|two hours at the gate")}})});
}

void add_clickstream(std::vector<Quickstart>& all) {
  all.push_back({"clickstream", "ip",
                 record("clickstream.events",
                        {{"ip", ip_address()},
                         {"userid", range(int32, 1, 41)},
                         {"remote_user", one_of("-")},
                         {"time", counter(text, 1, 10)},
                         {"_time", counter(int64, 1, 10)},
                         {"request", regex(R"(GET /(index\.html|search\.html|cart\.html|images/logo\.png) HTTP/1\.1)")},
                         {"status", one_of("200|200|200|302|404|405|406|407")},
                         {"bytes", regex("[1-9][0-9]{2,3}")},
                         {"referrer", one_of("-")},
                         {"agent", regex(R"(Mozilla/5\.0 \((Linux|Macintosh|Windows NT 10\.0)\))")}})});
  all.push_back({"clickstream_codes", "code",
                 record("clickstream.codes", {{"code", R"("int")"}, {"definition", R"("string")"}},
                        R"({"code":200,"definition":"OK"},{"code":302,"definition":"Found"},
                           {"code":404,"definition":"Not Found"},{"code":405,"definition":"Method Not Allowed"},
                           {"code":406,"definition":"Not Acceptable"},
                           {"code":407,"definition":"Proxy Authentication Required"})")});
  all.push_back({"clickstream_users", "user_id",
                 record("clickstream.users", {{"user_id", counter(int32, 1)},
                                              {"username", regex("(blue|calm|quick|tiny)(fox|heron|otter)[0-9]{2}")},
                                              {"registered_at", in_2024(int64)},
                                              {"first_name", first_name()},
                                              {"last_name", last_name()},
                                              {"city", one_of("Accra|Bergen|Denver|Kyoto|Lisbon|Pune|Quito")},
                                              {"level", one_of("Silver|Gold|Platinum")}})});
}

void add_trade(std::vector<Quickstart>& all) {
  const std::string address = record("ksql.address", {{"city", regex("City_[1-9][0-9]?")},
                                                      {"state", regex("State_[1-9][0-9]?")},
                                                      {"zipcode", range(int64, 10'000, 100'000)}});
  all.push_back({"orders", "orderid",
                 record("ksql.orders", {{"ordertime", in_2024(int64)},
                                        {"orderid", counter(int32, 0)},
                                        {"itemid", regex("Item_[1-9][0-9]{0,2}")},
                                        {"orderunits", range(float64, 1, 10)},
                                        {"address", address}})});
  all.push_back({"stock_trades", "symbol",
                 record("ksql.StockTrade", {{"side", one_of("BUY|SELL")},
                                            {"quantity", range(int32, 1, 5000)},
                                            {"symbol", regex("Z(AX|BK|JZ|TS|VV|WZ)T")},
                                            {"price", range(int32, 5, 1000)},
                                            {"account", regex("(ABC|LMN|XYZ)(123|789)")},
                                            {"userid", user_id()}})});
  all.push_back(
      {"inventory", "id",
       record("ksql.inventory",
              {{"id", counter(int64, 0)}, {"quantity", range(int64, 0, 500)}, {"productid", counter(int64, 0)}})});
  all.push_back({"product", "id",
                 record("ksql.product", {{"id", counter(int64, 0)},
                                         {"name", goods()},
                                         {"description", regex("(small|medium|large), (black|green|red|white)")},
                                         {"price", range(float64, 1, 100)}})});
  all.push_back({"campaign_finance", "candidate_id",
                 record("datagen.campaign_finance", {{"time", in_2024(int64)},
                                                     {"candidate_id", regex("C[0-9]{8}")},
                                                     {"party_affiliation", one_of("DEM|IND|REP")},
                                                     {"contribution", range(int32, 10, 3000)}})});
}

void add_payments(std::vector<Quickstart>& all) {
  all.push_back({"purchases", "id",
                 record("datagen.example.purchase", {{"id", counter(int64, 0)},
                                                     {"item_type", goods()},
                                                     {"quantity", range(int64, 1, 10)},
                                                     {"price_per_unit", range(price, 2, 80)}})});
  all.push_back({"transactions", "transaction_id",
                 record("datagen.example.transactions", {{"transaction_id", counter(int64, 1)},
                                                         {"card_id", range(int64, 1, 31)},
                                                         {"user_id", user_id()},
                                                         {"purchase_id", counter(int64, 0)},
                                                         {"store_id", range(int32, 1, 7)}})});
  all.push_back(
      {"stores", "store_id",
       record("datagen.example.stores", {{"store_id", R"("int")"}, {"city", R"("string")"}, {"state", R"("string")"}},
              R"({"store_id":1,"city":"Boise","state":"ID"},{"store_id":2,"city":"Duluth","state":"MN"},
                           {"store_id":3,"city":"Eugene","state":"OR"},{"store_id":4,"city":"Macon","state":"GA"},
                           {"store_id":5,"city":"Tucson","state":"AZ"},{"store_id":6,"city":"Utica","state":"NY"})")});
  all.push_back({"credit_cards", "card_id",
                 record("datagen.example.credit_cards", {{"card_id", cycle(int32, 1, 31)},
                                                         {"card_number", regex("0000(-[0-9]{4}){3}")},
                                                         {"cvv", regex("[0-9]{3}")},
                                                         {"expiration_date", regex("(0[1-9]|1[0-2])/3[0-5]")}})});
}

void add_shoes(std::vector<Quickstart>& all) {
  const std::string product = regex("shoe-1[0-9]{2}");
  const std::string customer = regex("customer-1[0-9]{2}");
  all.push_back({"shoes", "id",
                 record("shoes.shoe_product", {{"id", cycle(text, 100, 200, "shoe-")},
                                               {"brand", one_of("Alder & Finch|Brightstep|Cobble Lane|Northtread")},
                                               {"name", regex("(City|Court|Trail) (Glide|Runner|Walker) [1-9]00")},
                                               {"sale_price", range(int32, 2000, 20'000)},
                                               {"rating", range(float64, 0, 5)}})});
  all.push_back(
      {"shoe_customers", "id",
       record("shoes.shoe_customers", {{"id", cycle(text, 100, 200, "customer-")},
                                       {"first_name", first_name()},
                                       {"last_name", last_name()},
                                       {"email", email()},
                                       {"phone", phone()},
                                       {"street_address", regex("[1-9][0-9]{1,2} (Birch|Mill|Quarry) (Road|Street)")},
                                       {"state", one_of("California|Colorado|Maine|Ohio|Texas")},
                                       {"zip_code", regex("[0-9]{5}")},
                                       {"country", one_of("United States")},
                                       {"country_code", one_of("US")}})});
  all.push_back({"shoe_orders", "order_id",
                 record("shoes.shoe_orders", {{"order_id", counter(int32, 1000)},
                                              {"product_id", product},
                                              {"customer_id", customer},
                                              {"ts", counter(timestamp, start_of_2024, 60'000)}})});
  all.push_back(
      {"shoe_clickstream", "product_id",
       record("shoes.shoe_clickstream", {{"product_id", product},
                                         {"user_id", customer},
                                         {"view_time", range(int32, 5, 180)},
                                         {"page_url", regex(R"(https://shop\.example\.com/product/[a-z]{5})")},
                                         {"ip", ip_address()},
                                         {"ts", counter(timestamp, start_of_2024, 1000)}})});
}

void add_pizzas(std::vector<Quickstart>& all) {
  const std::string store = range(int32, 1, 10);
  const std::string line =
      record("order_line",
             {{"product_id", R"("int")"},
              {"category", R"("string")"},
              {"quantity", R"("int")"},
              {"unit_price", R"("double")"},
              {"net_price", R"("double")"}},
             R"({"product_id":1,"category":"pizza","quantity":1,"unit_price":11.5,"net_price":11.5},
      {"product_id":2,"category":"pizza","quantity":3,"unit_price":14.0,"net_price":42.0},
      {"product_id":3,"category":"salad","quantity":2,"unit_price":6.25,"net_price":12.5},
      {"product_id":4,"category":"wings","quantity":4,"unit_price":7.5,"net_price":30.0},
      {"product_id":5,"category":"dessert","quantity":2,"unit_price":4.75,"net_price":9.5})");
  all.push_back({"pizza_orders", "store_id",
                 record("pizza_orders.pizza_orders", {{"store_id", store},
                                                      {"store_order_id", counter(int32, 1000)},
                                                      {"coupon_code", range(int32, 1000, 2000)},
                                                      {"date", day_in_2024()},
                                                      {"status", one_of("accepted")},
                                                      {"order_lines", list_of(line, 1, 5)}})});
  all.push_back(
      {"pizza_orders_completed", "store_id",
       record("pizza_orders.pizza_orders_completed", {{"store_id", store},
                                                      {"store_order_id", counter(int32, 1000, 2)},
                                                      {"date", day_in_2024()},
                                                      {"status", one_of("completed")},
                                                      {"rack_time_secs", range(int32, 60, 300)},
                                                      {"order_delivery_time_secs", range(int32, 600, 2400)}})});
  all.push_back({"pizza_orders_cancelled", "store_id",
                 record("pizza_orders.pizza_orders_cancelled", {{"store_id", store},
                                                                {"store_order_id", counter(int32, 1001, 2)},
                                                                {"date", day_in_2024()},
                                                                {"status", one_of("cancelled")}})});
}

void add_fleet_and_games(std::vector<Quickstart>& all) {
  const std::string id = range(int32, 1000, 1100);
  all.push_back({"fleet_mgmt_description", "vehicle_id",
                 record("fleet_mgmt.fleet_mgmt_description", {{"vehicle_id", cycle(int32, 1000, 1100)},
                                                              {"driver_name", first_name()},
                                                              {"license_plate", regex("[A-Z]{3}-[0-9]{4}")}})});
  const std::string place =
      record("location", {{"latitude", range(float64, 47, 48)}, {"longitude", range(float64, 8, 9)}});
  all.push_back({"fleet_mgmt_location", "vehicle_id",
                 record("fleet_mgmt.fleet_mgmt_location",
                        {{"vehicle_id", id}, {"location", place}, {"ts", counter(timestamp, start_of_2024, 1000)}})});
  all.push_back({"fleet_mgmt_sensors", "vehicle_id",
                 record("fleet_mgmt.fleet_mgmt_sensors", {{"vehicle_id", id},
                                                          {"engine_temperature", range(int32, 160, 260)},
                                                          {"average_rpm", range(int32, 1500, 5500)}})});
  all.push_back({"gaming_games", "id",
                 record("gaming.gaming_games", {{"id", counter(int32, 1000)},
                                                {"room_name", regex("(Canyon|Harbour|Orbit) (Novice|Veteran)")},
                                                {"created_date", counter(timestamp, start_of_2024, 60'000)}})});
  all.push_back(
      {"gaming_players", "player_id",
       record("gaming.gaming_players",
              {{"player_id", cycle(int32, 1000, 1100)}, {"player_name", first_name()}, {"ip", ip_address()}})});
  all.push_back({"gaming_player_activity", "player_id",
                 record("gaming.gaming_player_activity", {{"player_id", id},
                                                          {"game_room_id", id},
                                                          {"points", range(int32, 1, 600)},
                                                          {"coordinates", regex(R"(\[\d\d,\d\d\])")}})});
}

void add_insurance_and_payroll(std::vector<Quickstart>& all) {
  const std::string gender = one_of("female|male|other");
  all.push_back(
      {"insurance_offers", "offer_id",
       record("insurance.insurance_offers", {{"offer_id", cycle(int32, 1, 6)},
                                             {"offer_name", regex("(car|home|travel)_(bundle|discount)")},
                                             {"offer_url", regex(R"(https://example\.com/offers/[a-z]{6})")}})});
  all.push_back({"insurance_customers", "customer_id",
                 record("insurance.insurance_customers", {{"customer_id", cycle(int32, 1, 1000)},
                                                          {"first_name", first_name()},
                                                          {"last_name", last_name()},
                                                          {"email", email()},
                                                          {"gender", gender},
                                                          {"income", range(int32, 20'000, 400'000)},
                                                          {"fico", range(int32, 300, 851)},
                                                          {"years_active", range(int32, 0, 40)}})});
  all.push_back(
      {"insurance_customer_activity", "activity_id",
       record("insurance.insurance_customer_activity", {{"activity_id", counter(int32, 1)},
                                                        {"customer_id", range(int32, 1, 1000)},
                                                        {"activity_type", one_of("mobile_open|new_account|web_open")},
                                                        {"propensity_to_churn", range(float64, 0, 1)},
                                                        {"ip_address", ip_address()}})});
  const std::string employee = cycle(int32, 1000, 1100);
  all.push_back({"payroll_employee", "employee_id",
                 record("payroll.payroll_employee", {{"employee_id", employee},
                                                     {"first_name", first_name()},
                                                     {"last_name", last_name()},
                                                     {"age", range(int32, 18, 68)},
                                                     {"ssn", regex("000-[0-9]{2}-[0-9]{4}")},
                                                     {"hourly_rate", range(int32, 15, 90)},
                                                     {"gender", gender},
                                                     {"email", email()}})});
  all.push_back({"payroll_employee_location", "employee_id",
                 record("payroll.payroll_employee_location", {{"employee_id", employee},
                                                              {"lab", regex("lab-[0-9]")},
                                                              {"department_id", range(int32, 1, 12)},
                                                              {"arrival_date", day_in_2024()}})});
  all.push_back({"payroll_bonus", "employee_id",
                 record("payroll.payroll_bonus",
                        {{"employee_id", employee}, {"bonus", range(int32, 5, 100)}, {"ts", in_2024(timestamp)}})});
}

}  // namespace

std::vector<Quickstart> quickstarts() {
  std::vector<Quickstart> all;
  for (const auto add : {add_web, add_clickstream, add_trade, add_payments, add_shoes, add_pizzas, add_fleet_and_games,
                         add_insurance_and_payroll})
    add(all);
  return all;
}

}  // namespace highwater::connect::datagen
