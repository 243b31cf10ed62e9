#include "common/foundation/metrics/text_writer.h"

#include <doctest/doctest.h>

#include <cmath>

namespace highwater::metrics {

TEST_CASE("samples are grouped by metric and empty metrics are omitted") {
  TextWriter out;
  out.counter("a_total", "One\n\"two\".").add({{"topic", "x"}}, INT64_MAX);
  out.gauge("b", "B.").add(std::nan(""));
  out.gauge("unused", "Unused.");
  out.counter("a_total", "").add({{"topic", "y"}, {"partition", "0"}}, 0.5);
  CHECK(out.text() ==
        "# HELP a_total One\\n\"two\".\n# TYPE a_total counter\na_total{topic=\"x\"} 9223372036854775807\n"
        "a_total{topic=\"y\",partition=\"0\"} 0.5\n# HELP b B.\n# TYPE b gauge\nb NaN\n");
}

TEST_CASE("a label value cannot end its label or its line") {
  CHECK(Labels{{"g", "\"} 1\n\\é\xff"}}.text() == "g=\"\\\"} 1\\n\\\\é\uFFFDFF\"");
}

TEST_CASE("histogram buckets are cumulative and include their bound") {
  Histogram latency;
  for (const int ms : {-1, 1, 2, 60'000}) latency.record(Duration::from_ms(ms));
  TextWriter out;
  out.histogram("h", "H.").add(latency);
  for (const char* line : {"{le=\"1e-05\"} 1\n", "{le=\"0.001\"} 2\n", "{le=\"50\"} 3\n", "{le=\"+Inf\"} 4\n",
                           "h_sum 60.003\n", "h_count 4\n"}) {
    CHECK(out.text().contains(line));
  }
}

TEST_CASE("quantiles cover only the observations since an earlier copy") {
  Histogram earlier;
  CHECK(!earlier.quantile_seconds(0.5));
  earlier.record(Duration::from_seconds(20));
  Histogram later;
  later.record(Duration::from_ms(7));
  later += earlier;
  CHECK(later.since(earlier).quantile_seconds(0.5).value_or(0) == doctest::Approx(0.0075));
  CHECK(later.quantile_seconds(1).value_or(0) == doctest::Approx(25));
}

}  // namespace highwater::metrics
