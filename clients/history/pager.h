// SPDX-License-Identifier: Apache-2.0
// Standard output, through a pager and in color if it is a terminal.
#pragma once

#include <cstdio>
#include <string_view>

namespace cfsgate::clients {

/// Whether standard output is a terminal that accepts color. NO_COLOR turns it off.
bool wants_color();

/// Uses $PAGER, or else less if it is installed.
class Pager {
public:
    /// `allowed`: false always writes directly.
    explicit Pager(bool allowed);
    ~Pager() { close(); }
    Pager(const Pager&) = delete;
    Pager& operator=(const Pager&) = delete;

    /// False once nobody reads any more.
    bool write(std::string_view text);
    /// Waits for the pager. False if output was lost, other than by quitting the pager.
    bool close();

private:
    std::FILE* pipe_ = nullptr;
    bool failed_ = false;
};

}  // namespace cfsgate::clients
