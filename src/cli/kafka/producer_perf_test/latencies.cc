#include "cli/kafka/producer_perf_test/latencies.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

namespace highwater::tools {
namespace {

constexpr std::int64_t kept_max = 500'000;
constexpr double mebibyte = 1024.0 * 1024.0;

double average(std::int64_t sum, std::int64_t count) {
  return count == 0 ? std::numeric_limits<double>::quiet_NaN() : static_cast<double>(sum) / static_cast<double>(count);
}

// As Java prints it.
std::string decimal(double value, int digits) { return value != value ? "NaN" : fmt::format("{:.{}f}", value, digits); }

}  // namespace

void Latencies::Window::add(std::int64_t ms, std::size_t size) {
  ++count;
  bytes += size;
  sum_ms += ms;
  max_ms = std::max(max_ms, ms);
}

Latencies::Latencies(std::int64_t records, Duration interval, Part part, Instant now)
    : all_{.start = now},
      window_{.start = now},
      interval_(interval),
      part_(part),
      sampling_(records / std::min(records, kept_max)) {}

std::string Latencies::add(Duration latency, std::size_t bytes, Instant now) {
  const std::int64_t ms = latency.ms();
  if (all_.count % sampling_ == 0) kept_.push_back(ms);
  all_.add(ms, bytes);
  window_.add(ms, bytes);
  const Duration elapsed = now - window_.start;
  if (elapsed < interval_) return {};
  std::string text;
  if (part_ == Part::steady_state && all_.count == window_.count) text = "In steady state.\n";
  const double seconds = static_cast<double>(elapsed.ms()) / 1000;
  if (tells_)
    text += fmt::format(
        "{} records sent, {:.1f} records/sec ({:.2f} MB/sec), {:.1f} ms avg latency, {:.1f} ms max latency.\n",
        window_.count, static_cast<double>(window_.count) / seconds,
        static_cast<double>(window_.bytes) / seconds / mebibyte, average(window_.sum_ms, window_.count),
        static_cast<double>(window_.max_ms));
  window_ = {.start = now};
  return text;
}

std::string Latencies::total(Instant now) {
  const double seconds = static_cast<double>(std::max<std::int64_t>((now - all_.start).ms(), 1)) / 1000;
  std::ranges::sort(kept_);
  const auto percentile = [this](double part) {
    return kept_.empty() ? 0 : kept_[static_cast<std::size_t>(part * static_cast<double>(kept_.size()))];
  };
  return fmt::format(
      "{}{} records sent, {:f} records/sec ({:.2f} MB/sec), {} ms avg latency, {:.2f} ms max latency, {} ms 50th, {} "
      "ms "
      "95th, {} ms 99th, {} ms 99.9th.\n",
      all_.count, part_ == Part::steady_state ? " steady state" : "", static_cast<double>(all_.count) / seconds,
      static_cast<double>(all_.bytes) / seconds / mebibyte, decimal(average(all_.sum_ms, all_.count), 2),
      static_cast<double>(all_.max_ms), percentile(0.5), percentile(0.95), percentile(0.99), percentile(0.999));
}

}  // namespace highwater::tools
