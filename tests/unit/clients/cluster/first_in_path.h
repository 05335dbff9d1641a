// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdlib>
#include <string>

namespace cfsgate::clients {

// NOLINTBEGIN(concurrency-mt-unsafe): tests create it before they start threads.
/// While it lives, programs of this directory are found before those of the host.
class FirstInPath {
public:
    explicit FirstInPath(const std::string& directory) {
        ::setenv("PATH", (directory + ":" + path_).c_str(), 1);
    }
    ~FirstInPath() { ::setenv("PATH", path_.c_str(), 1); }
    FirstInPath(const FirstInPath&) = delete;
    FirstInPath& operator=(const FirstInPath&) = delete;

private:
    std::string path_ = std::getenv("PATH");
};
// NOLINTEND(concurrency-mt-unsafe)

}  // namespace cfsgate::clients
