#include <doctest/doctest.h>

#include <random>

#include "apply/file/acl_words.h"
#include "apply/file/secrets.h"
#include "apply/file/state_reader.h"
#include "apply/file/state_writer.h"

namespace highwater::declared {
namespace {

struct Reading {
  State state;
  Findings findings;
};

Reading read(const std::string& text) {
  Reading reading;
  const auto documents = parse_yaml(text, "f");
  if (!documents) reading.findings.error("", documents.error().text);
  NodeReader reader(reading.findings);
  ResourceContext context;
  for (const Node& document : documents.value_or(std::vector<Node>())) {
    if (document.has("kind")) {
      read_kubernetes_document(reader, document, context, reading.state);
    } else {
      read_own_document(reader, document, "", reading.state);
    }
  }
  check_scope(reading.state, reading.findings);
  return reading;
}

std::string first_error(const std::string& text) {
  const Findings findings = read(text).findings;
  return findings.errors.empty() ? "" : findings.errors.front();
}

TEST_CASE("any text survives writing and reading") {
  const std::vector<std::string> parts = {
      "a", "no", "null",   "~",      "010",    "1e3",    "7",          "true", " ",    "\n",  "\t", "\r",
      "#", ": ", "-",      "'",      "\"",     "\\",     "*",          "&",    "!",    "|",   "{",  "[",
      ",", "%",  "\u00E4", "\u00A0", "\u2028", "\u201C", "\U0001F600", "\x01", "\x7F", "---", "<<"};
  std::seed_seq seed{1};
  std::mt19937 random(seed);
  for (int round = 0; round < 2000; ++round) {
    std::string text;
    for (auto count = random() % 5; count > 0; --count) text += parts[random() % parts.size()];
    State state{.sections = {"connectors"}};
    state.connectors["c" + text].config = {{"connector.class", {text}}};
    const std::string yaml = to_yaml(state);
    CAPTURE(yaml);
    const Reading again = read(yaml);
    REQUIRE(again.findings.errors.empty());
    REQUIRE(again.state.connectors.at("c" + text).config.at("connector.class").text == text);
  }
}

TEST_CASE("errors name the line") {
  CHECK(first_error("topics:\n  a:\n    partitons: 3\n") ==
        "f, line 3: unknown key 'partitons'; did you mean 'partitions'?");
  CHECK(first_error("topics:\n  a: {}\n  a: {}\n") == "f, line 3: the key 'a' appears twice");
  CHECK(first_error("topics: {a: {}}\n---\ntopics: {a: {}}\n") == "f, line 3: this is also declared in f, line 1");
  CHECK(first_error("acls: []\ntopics:\n") == "f, line 2: 'topics' has no value; write {} for none");
  CHECK(first_error("topics:\n  a:\n    partitions: 1,000\n")
            .starts_with("f, line 3: 'partitions' must be a whole number"));
  CHECK(first_error("acls:\n- principal: User:a\n  allow: Read\n  topic: \u201C*\u201D\n")
            .starts_with("f, line 4: this text contains a typographic"));
  CHECK(first_error("acls:\n- principal: User:a\n  allow: Reed\n  topic: t\n")
            .starts_with("f, line 3: 'Reed' is not one of"));
  CHECK(first_error("topics: &a {b: *a}").contains("nesting"));
}

TEST_CASE("an unclosed quote does not take the rest of the file, and a stray comma ends the reading") {
  for (const std::string end : {"", "\n", "\n  ", "\n\n"})
    CHECK(first_error("acls:\n- principal: User:a\n  allow: Read\n  topic: \"x\n- principal: User:b" + end) ==
          "f, line 4: this is not valid YAML: a quote is not closed");
  CHECK(first_error("{topics: {a: {}}},\n").starts_with("f, line 1: this is not valid YAML: a comma"));
  CHECK(first_error("topics: {}\n...\n, x").starts_with("f, line 3: this is not valid YAML: a comma"));
  CHECK(first_error("---\n---\n# nothing\n---\ntopics: {}\n...\n---\n") == "");
}

TEST_CASE("a syntax error names its likely cause") {
  CHECK(first_error("```yaml\ntopics: {}\n```\n").contains("line 1 has the code fence"));
  CHECK(first_error("a: b\nkind:\u00A0KafkaTopic\nspec:\n  c: d\n").contains("line 2 has a no-break space"));
  CHECK(first_error("topics:\n  a:\n    partitions:3\n").contains("a colon needs a space"));
}

TEST_CASE("a resource is not skipped for a typing error") {
  const std::string rest = "\nmetadata: {name: a}\n";
  for (const char* kind : {"KafkaTopc", "kafkatopic", "KafkaUsers"})
    CHECK(first_error(std::string("apiVersion: kafka.strimzi.io/v1\nkind: ") + kind + rest)
              .starts_with("f, line 2: unknown kind"));
  CHECK(first_error("apiVersion: v1\nkind: secret" + rest).starts_with("f, line 2: unknown kind"));
  CHECK(first_error("apiVersion: v1\nkind: List\nitem: []").contains("needs the key 'items'"));
  CHECK(first_error("apiVersion: platform.confluent.io/v1beta1\nkind: KafkaTopic" + rest).contains("only Strimzi's"));
  CHECK(first_error("apiVersion: kafka.strimzi.io/v1\nkind: KafkaConnect" + rest) == "");
}

TEST_CASE("a list from kubectl is read with its status and metadata") {
  const Reading reading = read(R"(
apiVersion: v1
items:
- apiVersion: kafka.strimzi.io/v1beta2
  kind: KafkaTopic
  metadata:
    annotations:
      kubectl.kubernetes.io/last-applied-configuration: |
        {"kind":"KafkaTopic"}
    creationTimestamp: null
    finalizers:
    - strimzi.io/topic-operator
    managedFields:
    - fieldsV1:
        f:spec:
          .: {}
          k:{"type":"Ready"}: {}
    name: a
  spec:
    config: {}
    partitions: 2
  status:
    topicName: a
- apiVersion: kafka.strimzi.io/v1
  kind: KafkaTopic
  metadata: {name: b, annotations: {strimzi.io/managed: "false"}}
  spec: {topicName: B, partitions: 2}
- apiVersion: kafka.strimzi.io/v1
  kind: KafkaUser
  metadata: {name: c}
  spec: {authentication: {type: tls, validityDays: 30, renewalDays: 5}}
kind: List
metadata:
  resourceVersion: ""
)");
  CHECK(reading.findings.errors.empty());
  CHECK(reading.state.topics.size() == 1);
  CHECK(reading.state.topics.at("a").partitions == 2);
  CHECK(reading.state.unmanaged_topics.contains("B"));
}

TEST_CASE("two Secrets of one name must agree, and a byte rate is a whole number") {
  const std::string secret = "kind: Secret\nmetadata: {name: a}\n";
  CHECK(first_error(secret + "data: {p: eA==}\n---\n" + secret + "data: {p: eQ==}\nstringData: {p: x}") == "");
  CHECK(first_error(secret + "data: {p: eA==}\n---\n" + secret + "data: {p: eQ==}")
            .contains("has a different value for 'p'"));
  CHECK(first_error("kind: KafkaUser\nmetadata: {name: a}\nspec: {quotas: {producerByteRate: 1.5}}")
            .contains("whole number"));
}

TEST_CASE("merge keys give defaults") {
  const State state =
      read("topics:\n  a: &usual {partitions: 3, replicas: 2}\n  b: {<<: *usual, partitions: 6}\n").state;
  CHECK(state.topics.at("b").partitions == 6);
  CHECK(state.topics.at("b").replicas == 2);
}

TEST_CASE("a KafkaUser with TLS is the common name of its certificate") {
  const Reading reading = read(R"(
kind: KafkaUser
metadata: {name: shop}
spec:
  authentication: {type: tls-external}
  quotas: {producerByteRate: 1024}
  authorization:
    type: simple
    acls: [{resource: {type: transactionalId, name: s-, patternType: prefix}, operations: [Write], type: deny}]
)");
  CHECK(reading.findings.errors.empty());
  CHECK(reading.state.users.empty());
  CHECK(text_of(reading.state.acls.begin()->first) == "deny User:CN=shop Write on transactional-id prefix s-");
  CHECK(reading.state.quotas.at({{"user", "CN=shop"}}).limits.at("producer_byte_rate") == 1024);
}

TEST_CASE("secrets are replaced, and the references of config providers stay") {
  Secrets secrets({{"a/password", "p"}}, std::nullopt);
  CHECK(secrets.resolve("${secret:path:key} x${secret:a/password}y ${env:B}")->text ==
        "${secret:path:key} xpy ${env:B}");
  CHECK(secrets.resolve("${secret:b/password}")->missing.contains("HIGHWATER_SECRET_B_PASSWORD"));
  CHECK_FALSE(secrets.resolve("${secret:../x}"));
  CHECK(secrets.resolve(secret_reference("/a b/../}:")));
}

std::string topic_with(const std::string& spec) {
  return "kind: KafkaTopic\nmetadata: {name: a}\nspec: " + spec + "\n";
}

TEST_CASE("a resource has the values that Kubernetes reads") {
  for (const auto& [written, value] : std::map<std::string, std::string>{{"6.048e+08", "604800000"},
                                                                         {"1e3", "1000"},
                                                                         {"-1.0", "-1"},
                                                                         {"9.007199254740993e+15", "9007199254740993"},
                                                                         {"0.5", "0.5"},
                                                                         {"1.25e+01", "1.25e+01"},
                                                                         {"'1e3'", "1e3"},
                                                                         {"1e999", "1e999"},
                                                                         {"1.0.0", "1.0.0"},
                                                                         {"e", "e"},
                                                                         {".", "."},
                                                                         {"010", "010"},
                                                                         {"yes", "true"},
                                                                         {"'no'", "no"}})
    CHECK(read(topic_with("{config: {k: " + written + "}}")).state.topics.at("a").config.at("k").text == value);
  const Reading reading = read(topic_with("{partitions: 2, replicas: , partitions: 1e+01}"));
  CHECK(reading.findings.errors.empty());
  CHECK(reading.findings.notes.at(0).contains("'partitions' appears twice"));
  CHECK(reading.state.topics.at("a").partitions == 10);
  CHECK(read("topics: {a: {config: {k: 1e3}}}").state.topics.at("a").config.at("k").text == "1e3");
}

TEST_CASE("a setting without quotes may be a number as Helm prints it") {
  const State state = read(
                          "connectors: {c: {config: {connector.class: x, a: 1e+06, b: '1e+06', c: 1.0}}}\n"
                          "topics: {t: {config: {a: 6.048e+08}}}\nsettings: {a: 1.048576e+06}")
                          .state;
  const Values& config = state.connectors.at("c").config;
  CHECK(config.at("a").text == "1000000");
  CHECK(config.at("b").text == "1e+06");
  CHECK(config.at("c").text == "1.0");
  CHECK(state.topics.at("t").config.at("a").text == "604800000");
  CHECK(state.settings.at("a").text == "1048576");
  CHECK(read(to_yaml(state)).state.connectors.at("c").config.at("b").text == "1e+06");
}

TEST_CASE("a skipped kind is not checked, and hides no resource before it") {
  const std::string other = "kind: ConfigMap\ndata: {a: 1, a: !Ref \u201Cx, [b]: c}\n";
  CHECK(first_error(other) == "");
  CHECK(first_error("kind: List\nitems: [{kind: Job, a: 1, a: 2}]") == "");
  CHECK(read("kind: List.\nitems: [{kind: KafkaTopic, metadata: {name: a}}]").state.topics.contains("a"));
  CHECK(read(topic_with("{}") + other).state.topics.contains("a"));
  CHECK(read(other + topic_with("{}")).state.topics.contains("a"));
  CHECK(first_error(topic_with("{partitions: !Ref x}")).contains("tags are not supported"));
}

TEST_CASE("JSON is read with tabs, with escapes and as a stream of objects") {
  const Reading reading =
      read("{\n\t\"topics\":{\"a\":{\"config\":{\"k\":\"\\ud83d\\ude00\\/\\\\ud83d\"}}}\n}\n{\"topics\":{\"b\":{}}}\n");
  REQUIRE(reading.findings.errors.empty());
  CHECK(reading.state.topics.at("a").config.at("k").text == "\U0001F600/\\ud83d");
  CHECK(reading.state.topics.contains("b"));
}

TEST_CASE("a KafkaConnector runs unless it says otherwise, and its own keys override its config") {
  const std::string start = "kind: KafkaConnector\nmetadata: {name: c, labels: {strimzi.io/cluster: workers}}\nspec: ";
  const Reading reading = read("kind: KafkaTopic\nmetadata: {name: a, labels: {strimzi.io/cluster: main}}\n---\n" +
                               start + "{class: HttpSink, tasksMax: 2, config: {topics: a, tasks.max: 9, name: d}}");
  REQUIRE(reading.findings.errors.empty());
  CHECK(to_yaml(reading.state)
            .ends_with("  c:\n    state: running\n    config:\n      connector.class: HttpSink\n      tasks.max: 2\n   "
                       "   topics: a\n"));
  CHECK(read(start + "{class: X, pause: true}").state.connectors.at("c").state == "paused");
  CHECK(first_error(start + "{config: {}}").contains("needs the key 'class'"));
}

TEST_CASE("files declare nothing outside their scope") {
  const std::string scope = "scope: [pay.*, orders, Group:payments]\n";
  for (const char* inside : {"topics: {pay.a: {}, orders: {}}", "schemas: {orders-value: {versions: []}}",
                             "acls: [{principal: 'User:other', allow: Read, topic: pay., pattern: prefixed}]",
                             "acls: [{principal: 'User:other', allow: Read, group: connect-pay.sink}]",
                             "acls: [{principal: 'User:CN=pay.app', allow: Read, group: '*'}]",
                             "acls: [{principal: 'Group:payments', allow: Read, topic: other}]",
                             "quotas: [{user: pay.app, producer_byte_rate: 1}]"})
    CHECK(first_error(scope + inside) == "");
  for (const char* outside :
       {"topics: {payroll: {}}", "topics: {orders.old: {}}", "groups: {g: {}}", "users: {u: {password: p}}",
        "connectors: {c: {config: {connector.class: X}}}", "settings: {}", "registry: {}",
        "acls: [{principal: 'User:pay.app', allow: Read, topic: other}]",
        "acls: [{principal: 'User:pay.app', allow: Read, topic: pay, pattern: prefixed}]",
        "acls: [{principal: 'User:pay.app', allow: Read, topic: orders, pattern: prefixed}]",
        "acls: [{principal: 'User:other', allow: Alter, cluster: true}]",
        "quotas: [{user: <default>, producer_byte_rate: 1}]",
        "acls: [{principal: 'Group:payments', deny: Read, topic: other}]",
        "acls: [{principal: 'User:pay.app', deny: Read, topic: '*'}]", "---\nkind: KafkaUser\nmetadata: {name: u}"})
    CHECK(first_error(scope + outside).contains("is outside the scope"));
  CHECK(first_error("scope: <cluster>\nsettings: {}") == "");
  CHECK(first_error("scope: []").contains("at least one entry"));
  CHECK(first_error("scope: 'a*b'").contains("allowed only at the end"));
  CHECK(read(scope).state.scope.covers_sql("PAY_TOTALS"));
  CHECK_FALSE(read(scope).state.scope.covers_sql("PAYROLL"));
}

TEST_CASE("one scope includes only narrower entries of another") {
  const Scope scope = read("scope: [pay.*, orders, 'User:pay*']").state.scope;
  for (const char* entry : {"pay.*", "pay.eu.*", "pay.a", "orders", "User:pay-app"}) CHECK(scope.includes(entry));
  for (const char* entry : {"pay*", "*", "orders*", "User:*", "Group:pay.a", "<cluster>"})
    CHECK_FALSE(scope.includes(entry));
}

}  // namespace
}  // namespace highwater::declared
