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

namespace cfsgate::gateway::rrd {
namespace {

constexpr std::size_t kWaitingMax = 65536;
constexpr unsigned long kStepSeconds = 60;
constexpr std::array kLibraryNames{"librrd.so.8", "librrd.so"};
constexpr std::chrono::seconds kPatience{5};
/// pvestatd sends its updates within this time. Storing them meanwhile would slow it down.
constexpr std::chrono::milliseconds kBurst{20};
// The end of the daemon waits no longer for an rrdcached that hangs.
constexpr std::chrono::milliseconds kBetweenLooks{100};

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
    : options_(std::move(options)), log_(std::move(log)), format_(find_format()) {
    for (const char* name : replication::kMetricDirectories) {
        if (format_ == replication::MetricFormat::Release8) break;
        std::error_code error;
        std::filesystem::create_directories(options_.directory + "/" + name, error);
        if (error) {
            log_->warn(
                "cannot create RRD directory {}/{}: {}; Proxmox VE will not send the node and "
                "guest load data that HA balancing needs",
                options_.directory, name, error.message());
        }
    }
    worker_.start("metric files", "storing a metric", [this] { store_next(); });
}

MetricFiles::~MetricFiles() = default;

/// Release 8 reads nothing but its own files. An upgrade to release 9 brings the program that migrates them, and that
/// makes the new directories.
replication::MetricFormat MetricFiles::find_format() const {
    const auto is_there = [](const std::string& path) {
        std::error_code error;
        return std::filesystem::exists(path, error);
    };
    const bool is_old =
        is_there(options_.directory + "/" + replication::kOldMetricDirectories[0]) &&
        !is_there(options_.directory + "/" + replication::kMetricDirectories[0]) &&
        !is_there(options_.migration);
    return is_old ? replication::MetricFormat::Release8 : replication::MetricFormat::Release9;
}

void MetricFiles::add(std::string_view key, std::string_view value) {
    auto update = replication::metric_update(key, value, format_);
    const MutexLock lock(mutex_);
    if (!update || waiting_.size() >= kWaitingMax) {
        ++failed_;
        return;
    }
    waiting_.push_back(std::move(*update));
    if (waiting_.size() == 1) worker_.wake();
}

/// One in each turn, so that an end need not wait for a slow disk many times.
void MetricFiles::store_next() {
    if (is_caught_up_ && !worker_.pause(kBurst)) return;
    replication::MetricUpdate update;
    {
        const MutexLock lock(mutex_);
        is_caught_up_ = waiting_.size() <= 1;
        if (waiting_.empty()) return;
        update = std::move(waiting_.front());
        waiting_.pop_front();
        if (!waiting_.empty()) worker_.wake();
    }
    format_ = find_format();
    if (const Status done = write(update); done) {
        ++written_;
        said_.clear();
    } else {
        ++failed_;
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
    struct stat info {};
    if (::stat(path.c_str(), &info) != 0) CFSGATE_TRY(create(update, path));
    const Status cached = ask_cached("UPDATE " + path + " " + update.update);
    if (cached) return {};
    if (library_ == nullptr) library_ = CFSGATE_TRY(Library::load());
    return library_->update(path, update.update);
}

Status MetricFiles::create(const replication::MetricUpdate& update, const std::string& path) {
    std::error_code error;
    const auto folder = std::filesystem::path(path).parent_path();
    std::filesystem::create_directories(folder, error);
    if (error) return fail(Errno::InputOutput, folder.string() + ": " + error.message());
    const auto layout = replication::metric_file_layout(update.kind, update.format);
    if (library_ == nullptr) {
        auto loaded = Library::load();
        if (!loaded) {
            std::string command = "CREATE " + path + " -s " + std::to_string(kStepSeconds) +
                                  " -b " + std::to_string(last_midnight());
            for (const std::string& word : layout) command += " " + word;
            if (ask_cached(command)) return {};
            return tl::unexpected(loaded.error());
        }
        library_ = std::move(*loaded);
    }
    return library_->create(path, layout);
}

Status MetricFiles::connect_to_cached() {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    options_.socket.copy(address.sun_path, sizeof address.sun_path - 1);
    UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!socket.valid()) return fail_posix(errno, "socket");
    const auto latest = std::chrono::steady_clock::now() + kPatience;
    while (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) !=
           0) {
        // EAGAIN: too many wait there already.
        const int error = errno;
        if (error != EAGAIN || std::chrono::steady_clock::now() >= latest ||
            !worker_.pause(kBetweenLooks)) {
            return fail_posix(error, options_.socket);
        }
    }
    cached_ = std::move(socket);
    return {};
}

/// Empty if there is none in time.
std::string MetricFiles::await_answer() {
    const auto latest = std::chrono::steady_clock::now() + kPatience;
    pollfd entry{.fd = cached_.get(), .events = POLLIN, .revents = 0};
    while (::poll(&entry, 1, static_cast<int>(kBetweenLooks.count())) == 0) {
        const bool goes_on = worker_.pause(std::chrono::seconds(0));
        if (!goes_on || std::chrono::steady_clock::now() >= latest) return "";
    }
    std::array<char, 1024> answer{};
    const ssize_t got = ::recv(cached_.get(), answer.data(), answer.size(), 0);
    return {answer.data(), static_cast<std::size_t>(std::max<ssize_t>(got, 0))};
}

Status MetricFiles::ask_cached(const std::string& command) {
    // A name with a blank or a line's end would be another command.
    if (std::count(command.begin(), command.end(), '\n') != 0) {
        return fail(Errno::Invalid, "the metric name contains a newline");
    }
    for (const bool again : {true, false}) {
        if (!cached_.valid()) CFSGATE_TRY(connect_to_cached());
        const std::string line = command + "\n";
        const ssize_t sent = ::send(cached_.get(), line.data(), line.size(), MSG_NOSIGNAL);
        const std::string answer =
            sent == static_cast<ssize_t>(line.size()) ? await_answer() : std::string();
        if (!answer.empty()) {
            // "0 text" for success, "-1 text" for a failure.
            if (answer[0] != '-') return {};
            return fail(Errno::InputOutput, answer);
        }
        cached_.reset();
        if (!again) break;  // it may have been started anew
    }
    return fail(Errno::InputOutput, options_.socket + ": no response");
}

}  // namespace cfsgate::gateway::rrd
