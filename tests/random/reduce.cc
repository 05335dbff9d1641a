// SPDX-License-Identifier: Apache-2.0
#include "tests/random/reduce.h"

#include <algorithm>
#include <utility>

namespace cfsgate::sequences {
namespace {

/// What each act could be instead, the simplest first.
std::vector<Act> simpler(const Act& act) {
    std::vector<Act> forms;
    const auto add = [&](auto change) {
        Act other = act;
        change(other);
        if (other != act) forms.push_back(std::move(other));
    };
    add([](Act& other) { other.fault = {}; });
    if (act.kind == Act::Kind::Write) add([](Act& other) { other.size = 20; });
    if (act.kind == Act::Kind::PowerCut) {
        add([](Act& other) { other = {.kind = Act::Kind::Kill}; });
    }
    if (act.kind == Act::Kind::Kill) add([](Act& other) { other.kind = Act::Kind::Stop; });
    if (act.kind == Act::Kind::RestoreAll) add([](Act& other) { other.dry_run = true; });
    return forms;
}

}  // namespace

std::vector<Act> reduce(std::vector<Act> acts, std::size_t tries,
                        const std::function<bool(const std::vector<Act>&)>& fails) {
    const auto still = [&](const std::vector<Act>& shorter) {
        return tries > 0 && tries-- > 0 && fails(shorter);
    };
    for (bool changed = true; changed && tries > 0;) {
        changed = false;
        for (std::size_t size = std::max<std::size_t>(acts.size() / 2, 1); size > 0; size /= 2) {
            // From the end: what comes last needs what was before it.
            for (std::size_t end = acts.size(); end > 0; end -= std::min(end, size)) {
                const std::size_t begin = end - std::min(end, size);
                std::vector<Act> shorter = acts;
                shorter.erase(shorter.begin() + static_cast<std::ptrdiff_t>(begin),
                              shorter.begin() + static_cast<std::ptrdiff_t>(end));
                if (!still(shorter)) continue;
                acts = std::move(shorter);
                changed = true;
            }
        }
        for (std::size_t i = 0; i < acts.size(); ++i) {
            for (const Act& form : simpler(acts[i])) {
                std::vector<Act> other = acts;
                other[i] = form;
                if (!still(other)) continue;
                acts = std::move(other);
                changed = true;
                break;
            }
        }
    }
    return acts;
}

}  // namespace cfsgate::sequences
