// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/story.h"

#include <algorithm>
#include <array>
#include <sstream>
#include <string_view>
#include <utility>

namespace cfsgate::simulation {
namespace {

constexpr std::array<std::string_view, 5> kModeNames{"plain", "two_node", "device", "tie_breaker",
                                                     "last_man_standing"};

struct VerbName {
    std::string_view name;
    std::size_t weight;  ///< in a random story
};
/// In the order of Verb.
constexpr std::array<VerbName, 19> kVerbs{{{"net", 24},
                                           {"torn", 2},
                                           {"save", 16},
                                           {"voters", 5},
                                           {"lock", 9},
                                           {"idle", 5},
                                           {"beat", 6},
                                           {"seal", 2},
                                           {"tail", 2},
                                           {"force", 16},
                                           {"reboot", 2},
                                           {"stop", 4},
                                           {"start", 14},
                                           {"local", 4},
                                           {"empty", 1},
                                           {"forget", 1},
                                           {"restore", 2},
                                           {"choose", 1},
                                           {"shutdown", 0}}};

bool forms_rings(Verb verb) { return verb == Verb::Net || verb == Verb::Torn; }

std::optional<std::size_t> node_of_digit(char digit, std::size_t nodes) {
    const auto node = static_cast<std::size_t>(digit - '1');
    return node < nodes ? std::optional(node) : std::nullopt;
}

bool parse_rings(const std::string& text, std::size_t nodes, StoryStep& step) {
    std::set<std::size_t> seen;
    step.rings.emplace_back();
    for (const char character : text) {
        const auto node = node_of_digit(character, nodes);
        if (node && seen.insert(*node).second) {
            step.rings.back().push_back(*node);
        } else if (character == '*' && !step.rings.back().empty()) {
            step.node = step.rings.back().back();
        } else if (character == '|' && !step.rings.back().empty()) {
            step.rings.emplace_back();
        } else {
            return false;
        }
    }
    return seen.size() == nodes && !step.rings.back().empty();
}

std::optional<StoryStep> parse_step(const std::string& text, std::size_t nodes) {
    std::string verb;
    std::string object;
    StoryStep step;
    std::istringstream(text) >> verb >> object >> step.digits;
    if (object.empty()) object = std::exchange(verb, "net");
    const auto* const known = std::ranges::find(kVerbs, verb, &VerbName::name);
    if (known == kVerbs.end()) return {};
    step.verb = static_cast<Verb>(known - kVerbs.begin());
    if (forms_rings(step.verb))
        return parse_rings(object, nodes, step) ? std::optional(step) : std::nullopt;
    step.node = node_of_digit(object[0], nodes);
    const bool has_count = step.verb == Verb::Beat || step.verb == Verb::Restore;
    const bool has_digits =
        step.verb == Verb::Voters ? step.digits.size() == nodes : has_count == !step.digits.empty();
    const bool is_valid = step.node && has_digits && step.digits.size() <= nodes + 1 &&
                          step.digits.find_first_not_of("0123456789") == std::string::npos;
    return is_valid ? std::optional(step) : std::nullopt;
}

Verb random_verb(test::Prng& prng) {
    std::size_t all = 0;
    for (const VerbName& verb : kVerbs) all += verb.weight;
    std::size_t verb = 0;
    for (std::size_t rest = prng.below(all); rest >= kVerbs[verb].weight; ++verb) {
        rest -= kVerbs[verb].weight;
    }
    return static_cast<Verb>(verb);
}

/// The node removes the others, outvotes them or is removed, or all nodes have one vote again.
std::string random_votes(test::Prng& prng, std::size_t nodes) {
    const std::array<std::pair<char, char>, 4> kinds{
        {{'1', '0'}, {static_cast<char>('0' + nodes), '1'}, {'0', '1'}, {'1', '1'}}};
    const auto [own, other] = prng.pick(kinds);
    std::string votes(nodes, other);
    votes[prng.below(nodes)] = own;
    return votes;
}

StoryStep random_step(test::Prng& prng, std::size_t nodes) {
    StoryStep step{random_verb(prng), prng.below(nodes)};
    if (forms_rings(step.verb)) {
        step.rings.resize(1 + prng.below(nodes + 1));
        for (std::size_t node = 0; node < nodes; ++node) {
            step.rings[prng.below(step.rings.size())].push_back(node);
        }
        std::erase_if(step.rings, [](const Ring& ring) { return ring.empty(); });
        if (prng.one_in(6)) step.node.reset();
    }
    if (step.verb == Verb::Voters) step.digits = random_votes(prng, nodes);
    if (step.verb == Verb::Beat) step.digits = std::to_string(1 + prng.below(9));
    if (step.verb == Verb::Restore) step.digits = std::to_string(1 + prng.below(3));
    return step;
}

}  // namespace

std::optional<Story> parse_story(const std::string& text) {
    Story story;
    std::string mode;
    std::istringstream in(text);
    std::getline(in >> story.nodes >> std::ws, mode, ':');
    const auto* const known = std::ranges::find(kModeNames, mode);
    if (known == kModeNames.end() || story.nodes < 2 || story.nodes > 9) return {};
    story.mode = static_cast<QuorumMode>(known - kModeNames.begin());
    for (std::string words; std::getline(in, words, ',');) {
        const auto step = parse_step(words, story.nodes);
        if (!step) return {};
        story.steps.push_back(*step);
    }
    return story;
}

std::string to_string(const StoryStep& step) {
    const std::string verb(kVerbs[static_cast<std::size_t>(step.verb)].name);
    if (!forms_rings(step.verb)) {
        return verb + " " + std::to_string(*step.node + 1) + (step.digits.empty() ? "" : " ") +
               step.digits;
    }
    std::string text = step.verb == Verb::Net ? "" : verb + " ";
    for (const Ring& ring : step.rings) {
        for (const std::size_t node : ring) text += std::to_string(node + 1);
        if (step.node && std::ranges::count(ring, *step.node) > 0) text += '*';
        text += '|';
    }
    text.pop_back();
    return text;
}

std::string to_string(const Story& story) {
    std::string text = std::to_string(story.nodes) + " ";
    text += kModeNames[static_cast<std::size_t>(story.mode)];
    for (const StoryStep& step : story.steps) {
        text += (&step == story.steps.data() ? ": " : ", ") + to_string(step);
    }
    return text;
}

Story random_story(test::Prng& prng, bool has_shutdowns) {
    const std::array<Story, 12> clusters{{{2, QuorumMode::Plain},
                                          {3, QuorumMode::Plain},
                                          {3, QuorumMode::Plain},
                                          {3, QuorumMode::Plain},
                                          {3, QuorumMode::Plain},
                                          {4, QuorumMode::Plain},
                                          {5, QuorumMode::Plain},
                                          {2, QuorumMode::TwoNode},
                                          {2, QuorumMode::Device},
                                          {3, QuorumMode::Device},
                                          {4, QuorumMode::TieBreaker},
                                          {4, QuorumMode::LastManStanding}}};
    Story story = prng.pick(clusters);
    // Each story lacks some verbs, so that the others meet more often.
    std::set<Verb> absent;
    for (std::size_t count = 0; count < 6; ++count) {
        absent.insert(static_cast<Verb>(1 + prng.below(static_cast<std::size_t>(Verb::Choose))));
    }
    for (std::size_t count = 20 + prng.below(30); story.steps.size() < count;) {
        StoryStep step = random_step(prng, story.nodes);
        if (has_shutdowns && prng.one_in(6)) step = {Verb::Shutdown, prng.below(story.nodes)};
        if (story.mode != QuorumMode::Device && forms_rings(step.verb)) step.node.reset();
        if (!absent.contains(step.verb)) story.steps.push_back(std::move(step));
    }
    return story;
}

}  // namespace cfsgate::simulation
