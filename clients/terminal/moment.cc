// SPDX-License-Identifier: Apache-2.0
#include "clients/terminal/moment.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <set>
#include <string>

#include "store/base/numbers.h"
#include "store/base/text.h"

namespace cfsgate::clients {
namespace {

constexpr std::int64_t kSecondsPerDay = 86400;
constexpr std::string_view kDecimalDigits = "0123456789";

tl::unexpected<Error> unknown_time_format() {
    return fail(Errno::Invalid,
                "expected a time such as '2026-01-31 13:45', 2026-01-31T13:45:00+01:00, 13:45, "
                "yesterday or '2 hours ago'");
}

// Each take_...() function removes what it recognizes from the front of `text`.

std::string_view take_any_of(std::string_view& text, std::string_view characters) {
    const std::string_view taken = text.substr(0, text.find_first_not_of(characters));
    text.remove_prefix(taken.size());
    return taken;
}

bool take_prefix(std::string_view& text, std::string_view prefix) {
    if (to_lower(text.substr(0, prefix.size())) != prefix) return false;
    text.remove_prefix(prefix.size());
    return true;
}

/// Changes `fields` only if the strptime(3) format matches.
bool take_format(std::string_view& text, const char* format, std::tm& fields) {
    const std::string terminated(text);
    std::tm parsed = fields;
    const char* const end = ::strptime(terminated.c_str(), format, &parsed);
    if (end == nullptr) return false;
    text.remove_prefix(static_cast<std::size_t>(end - terminated.c_str()));
    fields = parsed;
    return true;
}

// --- Time spans ---

std::optional<double> unit_seconds(std::string_view unit) {
    struct Unit {
        std::array<std::string_view, 4> names;
        double seconds;
    };
    constexpr std::array<Unit, 9> kUnits{{{{"us", "usec"}, 1e-6},
                                          {{"ms", "msec"}, 1e-3},
                                          {{"s", "sec", "second", "seconds"}, 1},
                                          {{"m", "min", "minute", "minutes"}, 60},
                                          {{"h", "hr", "hour", "hours"}, 3600},
                                          {{"d", "day", "days"}, 86400},
                                          {{"w", "week", "weeks"}, 604800},
                                          {{"M", "month", "months"}, 2629800},
                                          {{"y", "year", "years"}, 31557600}}};
    if (unit.empty()) return {};
    for (const Unit& known : kUnits) {
        if (std::ranges::find(known.names, unit) != known.names.end()) return known.seconds;
    }
    return {};
}

/// Returns the signed offset from now of "1h 30min ago", "-5m", "+1d" or "90m".
std::optional<std::int64_t> parse_span(std::string_view text) {
    bool is_future = take_prefix(text, "+");
    if (!is_future && !take_prefix(text, "-")) {
        is_future = text.ends_with(" left");
        if (is_future || text.ends_with(" ago")) text = text.substr(0, text.rfind(' '));
    }
    double seconds = 0;
    do {
        const std::string_view digits = take_any_of(text, "0123456789.");
        double count = 0;
        const auto read = std::from_chars(digits.begin(), digits.end(), count);
        take_any_of(text, " ");
        const auto unit = unit_seconds(take_any_of(text, "Mabcdefghijklmnopqrstuvwxyz"));
        if (read.ec != std::errc() || read.ptr != digits.end() || !unit) return {};
        seconds += count * *unit;
        take_any_of(text, " ");
    } while (!text.empty());
    // Any span beyond the limit is out of range, and the limit keeps the conversion defined.
    const auto whole = static_cast<std::int64_t>(std::min(seconds, 1e12));
    return is_future ? whole : -whole;
}

// --- Time zones ---

std::tm local_fields(std::int64_t seconds) {
    const auto time = static_cast<std::time_t>(seconds);
    std::tm fields{};
    ::localtime_r(&time, &fields);
    return fields;
}

/// Returns seconds east of UTC for "Z", "UTC", "+01", "+0100", "+01:00" or an abbreviation that the
/// local time zone uses within half a year of `near`.
std::optional<std::int64_t> fixed_offset(std::string_view zone, std::int64_t near) {
    if (zone == "Z" || zone == "z" || zone == "UTC" || zone == "utc") return 0;
    const bool is_west = take_prefix(zone, "-");
    if (is_west || take_prefix(zone, "+")) {
        if (zone.size() < 2) return {};
        const auto hours = parse_number<std::uint8_t>(zone.substr(0, 2));
        zone.remove_prefix(2);
        const bool has_minutes = take_prefix(zone, ":") || !zone.empty();
        const auto minutes = parse_number<std::uint8_t>(has_minutes ? zone : "0");
        if (!hours || !minutes || *hours > 23 || *minutes > 59) return {};
        if (has_minutes && zone.size() != 2) return {};
        return (is_west ? -1 : 1) * (*hours * 3600 + *minutes * 60);
    }
    for (const int days : {0, -91, 91, -182, 182}) {
        const std::tm fields = local_fields(near + days * kSecondsPerDay);
        if (fields.tm_zone != nullptr && zone == fields.tm_zone) return fields.tm_gmtoff;
    }
    return {};
}

bool is_zone_name(std::string_view zone) {
    std::error_code missing;
    return zone.find('.') == zone.npos &&
           std::filesystem::is_regular_file("/usr/share/zoneinfo/" + std::string(zone), missing);
}

/// Makes a zone such as "Europe/Vienna" the local one.
class ScopedTimeZone {
public:
    // NOLINTBEGIN(concurrency-mt-unsafe): commands read times before they start threads
    explicit ScopedTimeZone(std::string_view zone) {
        if (const char* const previous = std::getenv("TZ")) previous_ = previous;
        ::setenv("TZ", std::string(zone).c_str(), 1);
        ::tzset();
    }
    ~ScopedTimeZone() {
        previous_ ? ::setenv("TZ", previous_->c_str(), 1) : ::unsetenv("TZ");
        ::tzset();
    }
    // NOLINTEND(concurrency-mt-unsafe)
    ScopedTimeZone(const ScopedTimeZone&) = delete;
    ScopedTimeZone& operator=(const ScopedTimeZone&) = delete;

private:
    std::optional<std::string> previous_;
};

std::string offset_text(std::int64_t seconds) {
    const std::tm fields = local_fields(seconds);
    std::array<char, 8> text{};
    std::strftime(text.data(), text.size(), "%z", &fields);
    return text.data();
}

/// `wall_clock` is a local time counted as if it were UTC. mktime() would guess at a clock change.
Result<std::int64_t> from_local_time(std::int64_t wall_clock, bool is_start_of_day) {
    const std::int64_t by_old_offset =
        wall_clock - local_fields(wall_clock - kSecondsPerDay).tm_gmtoff;
    const std::int64_t by_new_offset =
        wall_clock - local_fields(wall_clock + kSecondsPerDay).tm_gmtoff;
    std::set<std::int64_t> matches;
    for (const std::int64_t time : {by_old_offset, by_new_offset}) {
        if (time + local_fields(time).tm_gmtoff == wall_clock) matches.insert(time);
    }
    if (is_start_of_day && matches.empty()) return by_old_offset;
    if (is_start_of_day || matches.size() == 1) return *matches.begin();
    if (matches.empty()) {
        return fail(Errno::Invalid, "a daylight saving change skipped this local time");
    }
    return fail(Errno::Invalid, "a daylight saving change repeated this local time; append " +
                                    offset_text(by_old_offset) + " for the first occurrence or " +
                                    offset_text(by_new_offset) + " for the second");
}

// --- Calendar times ---

struct CalendarTime {
    std::optional<int> weekday;
    std::optional<std::tm> date;  ///< without it, `days_from_today` applies
    bool has_year = true;
    int days_from_today = 0;
    std::optional<std::int64_t> time_of_day;
    std::string_view zone;
};

bool take_date(std::string_view& text, CalendarTime& time) {
    int days = -1;
    for (const std::string_view word : {"yesterday", "today", "tomorrow"}) {
        if (take_prefix(text, word)) {
            time.days_from_today = days;
            return true;
        }
        ++days;
    }
    std::tm fields{};
    const bool has_short_year = text.find('-') == 2;
    if (!take_format(text, has_short_year ? "%y-%m-%d" : "%Y-%m-%d", fields)) {
        // As in "Jan 31 13:45:00", the format of the systemd journal.
        if (!take_format(text, "%b %d", fields)) return false;
        time.has_year = false;
    }
    time.date = fields;
    return true;
}

std::optional<CalendarTime> split_calendar_time(std::string_view text) {
    CalendarTime time;
    std::tm fields{};
    if (take_format(text, "%a ", fields)) time.weekday = fields.tm_wday;
    const bool has_date = take_date(text, time);
    if (take_format(text, "T%H:%M", fields) || take_format(text, "t%H:%M", fields) ||
        take_format(text, " %H:%M", fields)) {
        if (take_format(text, ":%S", fields) &&
            (take_prefix(text, ".") || take_prefix(text, ",")) &&
            take_any_of(text, kDecimalDigits).empty()) {
            return {};
        }
        time.time_of_day = fields.tm_hour * 3600 + fields.tm_min * 60 + fields.tm_sec;
    }
    if (!has_date && !time.time_of_day) return {};
    take_any_of(text, " ");
    time.zone = text;
    return time;
}

/// Returns the date's midnight, counted as if it were UTC. `today` is counted the same way.
Result<std::int64_t> midnight_of(const CalendarTime& time, std::time_t today) {
    std::tm fields{};
    ::gmtime_r(&today, &fields);
    fields.tm_hour = fields.tm_min = fields.tm_sec = 0;
    fields.tm_mday += time.days_from_today;
    if (time.date) {
        if (time.has_year) fields.tm_year = time.date->tm_year;
        fields.tm_mon = time.date->tm_mon;
        fields.tm_mday = time.date->tm_mday;
    }
    const std::int64_t midnight = ::timegm(&fields);
    // timegm() normalizes 31 February to a day in March.
    if (time.date && fields.tm_mday != time.date->tm_mday) {
        return fail(Errno::Invalid, "this date does not exist");
    }
    if (time.weekday && time.weekday != fields.tm_wday) {
        return fail(Errno::Invalid, "the weekday does not match the date");
    }
    return midnight;
}

Result<std::int64_t> parse_calendar_time(std::string_view text, std::time_t now) {
    const auto time = split_calendar_time(text);
    if (!time) return unknown_time_format();
    const std::int64_t time_of_day = time->time_of_day.value_or(0);
    std::optional<ScopedTimeZone> named_zone;
    if (!time->zone.empty()) {
        const std::int64_t near = midnight_of(*time, now).value_or(now);
        if (const auto offset = fixed_offset(time->zone, near)) {
            return CFSGATE_TRY(midnight_of(*time, now + *offset)) + time_of_day - *offset;
        }
        if (!is_zone_name(time->zone)) {
            return fail(Errno::Invalid, "'" + std::string(time->zone) +
                                            "' is not a valid time of day or time zone");
        }
        named_zone.emplace(time->zone);
    }
    const std::int64_t midnight =
        CFSGATE_TRY(midnight_of(*time, now + local_fields(now).tm_gmtoff));
    return from_local_time(midnight + time_of_day, !time->time_of_day);
}

Result<std::int64_t> parse_any_time(std::string_view text, std::time_t now) {
    if (to_lower(text) == "now") return now;
    if (take_prefix(text, "@")) {
        const auto seconds = parse_number<std::int64_t>(take_any_of(text, kDecimalDigits));
        if (take_prefix(text, ".")) take_any_of(text, kDecimalDigits);
        if (!seconds || !text.empty()) return unknown_time_format();
        return *seconds;
    }
    if (const auto span = parse_span(text)) return now + *span;
    return parse_calendar_time(text, now);
}

}  // namespace

Result<std::uint32_t> parse_moment(std::string_view text, std::time_t now) {
    ::tzset();
    take_any_of(text, " \t");
    text = text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
    const std::int64_t seconds = CFSGATE_TRY(parse_any_time(text, now));
    if (seconds < 0 || seconds > std::int64_t{UINT32_MAX}) {
        return fail(Errno::Invalid, "expected a time between 1970 and 2106");
    }
    return static_cast<std::uint32_t>(seconds);
}

Result<std::uint32_t> parse_duration(std::string_view text) {
    const bool has_direction = text.starts_with('-') || text.ends_with(" ago");
    const auto span = has_direction ? std::nullopt : parse_span(text);
    if (!span || *span >= 0 || -*span > UINT32_MAX) {
        return fail(Errno::Invalid, "expected a duration with a unit, such as 90s, 5m or 1h");
    }
    return static_cast<std::uint32_t>(-*span);
}

}  // namespace cfsgate::clients
