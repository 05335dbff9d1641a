// SPDX-License-Identifier: Apache-2.0
#include "gateway/rrd/metric_files.h"

#include <dlfcn.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include "store/base/files.h"

namespace cfsgate::gateway::rrd {
namespace {

constexpr std::size_t kWaitingMax = 65536;
constexpr unsigned long kStepSeconds = 60;
constexpr std::array kLibraryNames{"librrd.so.8", "librrd.so"};
/// A longer wait for rrdcached is logged.
constexpr std::chrono::seconds kStall{5};
/// pvestatd sends its updates within this time. Storing them meanwhile would slow it down.
constexpr std::chrono::milliseconds kBurst{20};
// The end of the daemon waits no longer for an rrdcached that hangs.
constexpr std::chrono::milliseconds kBetweenLooks{100};

constexpr const char* kNoResponse = "rrdcached did not respond before the shutdown";

std::time_t last_midnight() {
    std::time_t now = std::time(nullptr);
    std::tm local{};
    ::localtime_r(&now, &local);
    local.tm_hour = local.tm_min = local.tm_sec = 0;
    return std::mktime(&local);
}

}  // namespace

/// librrd brings forty libraries with it, for its graphs, which a daemon must not load at each start.
class Library {
public:
    static Result<std::unique_ptr<Library>> load() {
        void* handle = nullptr;
        for (const char* name : kLibraryNames) {
            if (handle == nullptr) handle = ::dlopen(name, RTLD_NOW | RTLD_LOCAL);
        }
        if (handle == nullptr) {
            return fail(Errno::NotFound, "librrd is not installed; install the rrdcached package");
        }
        std::unique_ptr<Library> library(new Library);
        if (!get(handle, "rrd_create_r", library->create_) ||
            !get(handle, "rrd_update_r", library->update_) ||
            !get(handle, "rrd_get_error", library->get_error_) ||
            !get(handle, "rrd_clear_error", library->clear_error_)) {
            return fail(Errno::NotSupported, "librrd lacks a required function");
        }
        return library;
    }

    Status create(const std::string& path, const std::vector<std::string>& layout) const {
        auto words = pointers(layout);
        clear_error_();
        return checked(create_(path.c_str(), kStepSeconds, last_midnight(),
                               static_cast<int>(words.size()), words.data()),
                       path);
    }
    Status update(const std::string& path, const std::string& values) const {
        const char* word = values.c_str();
        clear_error_();
        return checked(update_(path.c_str(), nullptr, 1, &word), path);
    }

private:
    template <class Function>
    static bool get(void* handle, const char* name, Function& function) {
        function = reinterpret_cast<Function>(::dlsym(handle, name));
        return function != nullptr;
    }
    static std::vector<const char*> pointers(const std::vector<std::string>& texts) {
        std::vector<const char*> words;
        for (const std::string& text : texts) words.push_back(text.c_str());
        return words;
    }
    Status checked(int result, const std::string& path) const {
        if (result == 0) return {};
        return fail(Errno::InputOutput, path + ": " + get_error_());
    }

    int (*create_)(const char*, unsigned long, std::time_t, int, const char**) = nullptr;
    int (*update_)(const char*, const char*, int, const char**) = nullptr;
    char* (*get_error_)() = nullptr;
    void (*clear_error_)() = nullptr;
};

MetricFiles::MetricFiles(MetricFilesOptions options, Logger log)
    : options_(std::move(options)),
      log_(std::move(log)),
      release_(options_.package_database, log_) {
    worker_.start("metric files", "storing a metric", [this] { store_next(); });
}

MetricFiles::~MetricFiles() = default;

/// Each release of Proxmox VE reads only the current data in its own format, and pmxcfs is upgraded
/// along with it. If no release is known, the files that are in use are continued.
replication::MetricFormat MetricFiles::find_format() {
    constexpr unsigned kFirstWithNewFiles = 9;
    const auto has = [this](const char* name) { return exists(options_.directory + "/" + name); };
    const auto release = release_.major_version();
    const bool is_old = release ? *release < kFirstWithNewFiles
                                : has(replication::kOldMetricDirectories[0]) &&
                                      !has(replication::kMetricDirectories[0]);
    return is_old ? replication::MetricFormat::Release8 : replication::MetricFormat::Release9;
}

/// pvestatd sends the load data that HA balancing needs only if these directories exist.
void MetricFiles::create_directories() {
    has_directories_ = true;
    for (const char* name : replication::kMetricDirectories) {
        std::error_code error;
        std::filesystem::create_directories(options_.directory + "/" + name, error);
        if (error) {
            log_->warn(
                "cannot create RRD directory {}/{}: {}; Proxmox VE will not send the node and "
                "guest load data that HA balancing needs",
                options_.directory, name, error.message());
        }
    }
}

void MetricFiles::add(std::string_view key, std::string_view value) {
    const MutexLock lock(mutex_);
    if (waiting_.size() >= kWaitingMax) {
        ++counters_.failed;
        return;
    }
    waiting_.push_back({std::string(key), std::string(value)});
    if (waiting_.size() == 1) worker_.wake();
}

/// One in each turn, so that an end need not wait for a slow disk many times.
void MetricFiles::store_next() {
    if (is_caught_up_ && !worker_.pause(kBurst)) return;
    Sample sample;
    {
        const MutexLock lock(mutex_);
        is_caught_up_ = waiting_.size() <= 1;
        if (waiting_.empty()) return;
        sample = std::move(waiting_.front());
        waiting_.pop_front();
        if (!waiting_.empty()) worker_.wake();
    }
    const replication::MetricFormat format = find_format();
    if (format == replication::MetricFormat::Release9 && !has_directories_) create_directories();
    const auto update = replication::metric_update(sample.key, sample.value, format);
    if (!update) {
        ++counters_.failed;
    } else if (const Status done = write(*update); done) {
        ++counters_.written;
        said_.clear();
    } else {
        ++counters_.failed;
        say_once(done.error().detail);
    }
}

void MetricFiles::say_once(const std::string& what) {
    if (!said_.empty()) return;
    said_ = what;
    log_->warn("cannot store RRD data: {}; further failures are counted but not logged", what);
}

Status MetricFiles::write(const replication::MetricUpdate& update) {
    const std::string path = options_.directory + "/" + update.file;
    struct stat info{};
    if (::stat(path.c_str(), &info) != 0) CFSGATE_TRY(create(update, path));
    const Status cached = ask_cached("UPDATE " + path + " " + update.update);
    if (cached || cached.error().code == Errno::TimedOut) return cached;
    // rrdcached discards the samples in its cache if the file has a newer one.
    if (cached.error().code == Errno::Invalid) {
        const Status flushed = ask_cached("FLUSH " + path);
        if (!flushed && flushed.error().code == Errno::TimedOut) return flushed;
    }
    if (library_ == nullptr) library_ = CFSGATE_TRY(Library::load());
    return library_->update(path, update.update);
}

Status MetricFiles::create(const replication::MetricUpdate& update, const std::string& path) {
    std::error_code error;
    const auto folder = std::filesystem::path(path).parent_path();
    std::filesystem::create_directories(folder, error);
    if (error) return fail(Errno::InputOutput, folder.string() + ": " + error.message());
    const auto layout = replication::metric_file_layout(update.kind, update.format);
    std::string command = "CREATE " + path + " -s " + std::to_string(kStepSeconds) + " -b " +
                          std::to_string(last_midnight());
    for (const std::string& word : layout) command += " " + word;
    const Status cached = ask_cached(command);
    if (cached || cached.error().code == Errno::TimedOut) return cached;
    if (library_ == nullptr) library_ = CFSGATE_TRY(Library::load());
    return library_->create(path, layout);
}

Status MetricFiles::connect_to_cached() {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    options_.socket.copy(address.sun_path, sizeof address.sun_path - 1);
    UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!socket.valid()) return fail_posix(errno, "socket");
    while (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) !=
           0) {
        // EAGAIN: it runs, but its backlog is full.
        if (errno != EAGAIN) return fail(Errno::NotFound, options_.socket + ": cannot connect");
        if (!worker_.pause(kBetweenLooks)) return fail(Errno::TimedOut, kNoResponse);
    }
    cached_ = std::move(socket);
    return {};
}

/// One line; empty if the connection was closed.
Result<std::string> MetricFiles::await_answer() {
    const auto stalled = std::chrono::steady_clock::now() + kStall;
    bool is_logged = false;
    std::string answer;
    while (!answer.ends_with('\n')) {
        pollfd entry{.fd = cached_.get(), .events = POLLIN, .revents = 0};
        if (::poll(&entry, 1, static_cast<int>(kBetweenLooks.count())) > 0) {
            std::array<char, 1024> piece{};
            const ssize_t got = ::recv(cached_.get(), piece.data(), piece.size(), 0);
            if (got <= 0) return std::string();
            answer.append(piece.data(), static_cast<std::size_t>(got));
        } else if (!worker_.pause(std::chrono::seconds(0))) {
            return fail(Errno::TimedOut, kNoResponse);
        } else if (!is_logged && std::chrono::steady_clock::now() >= stalled) {
            is_logged = true;
            log_->warn("rrdcached does not respond; queueing RRD data until it does");
        }
    }
    return answer;
}

Status MetricFiles::ask_cached(const std::string& command) {
    // A name with a blank or a line's end would be another command.
    if (std::count(command.begin(), command.end(), '\n') != 0) {
        return fail(Errno::Invalid, "the metric name contains a newline");
    }
    const std::string line = command + "\n";
    // The second attempt is for an rrdcached that was restarted.
    for (int attempt = 0; attempt < 2; ++attempt) {
        if (!cached_.valid()) CFSGATE_TRY(connect_to_cached());
        const ssize_t sent = ::send(cached_.get(), line.data(), line.size(), MSG_NOSIGNAL);
        std::string answer;
        if (sent == static_cast<ssize_t>(line.size())) answer = CFSGATE_TRY(await_answer());
        if (!answer.empty()) {
            // "0 text" for success, "-1 text" for a failure.
            if (answer[0] != '-') return {};
            return fail(Errno::Invalid, answer);
        }
        cached_.reset();
    }
    return fail(Errno::NotFound, options_.socket + ": connection closed");
}

}  // namespace cfsgate::gateway::rrd
