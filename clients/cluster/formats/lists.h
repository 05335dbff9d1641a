// SPDX-License-Identifier: Apache-2.0
// Lists of problems, steps and names.
#pragma once

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace cfsgate::clients {

template <class Item>
void append(std::vector<Item>& to, std::vector<Item> from) {
    std::move(from.begin(), from.end(), std::back_inserter(to));
}

bool contains(const auto& list, const auto& item) {
    return std::find(list.begin(), list.end(), item) != list.end();
}

}  // namespace cfsgate::clients
