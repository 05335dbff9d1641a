// SPDX-License-Identifier: Apache-2.0
// Seeded tests: a known meaning in a random spelling, and random corruptions of valid files.
#include <array>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "store/pve/guest_resources.h"
#include "store/pve/references.h"
#include "store/pve/storage_config.h"
#include "store/pve/text.h"
#include "tests/fuzz/pve_invariants.h"
#include "tests/support/prng.h"

namespace cfsgate::pve {
namespace {

constexpr std::uint64_t kSeeds = 300;

std::string any_of(test::Prng& random, const std::vector<std::string>& choices) {
    return random.pick(choices);
}

std::string corrupt(std::string text, test::Prng& random) {
    const std::vector<std::string> pieces{
        "\n", "\n\n", "\r\n", " ", "\t", ",", ";", ":",  "=",   "#",   "\\",   "\"",  "'",
        "[",  "]",    "/",    "-", "_",  "0", "{", "n1", "100", "nas", "\xff", {'\0'}};
    for (std::size_t left = 1 + random.below(4); left > 0; --left) {
        const std::size_t at = random.below(text.size() + 1);
        if (random.one_in(8)) {
            text.resize(at);
        } else if (random.one_in(6) && !text.empty()) {
            text.insert(at, std::string(random.pick(split_lines(text))));
        } else {
            text.replace(at, random.below(3), random.one_in(4) ? "" : random.pick(pieces));
        }
    }
    return text;
}

TEST(PveProperties, EveryParserKeepsItsInvariantsOnCorruptFiles) {
    std::set<std::string> formats;
    for (const auto& file : std::filesystem::recursive_directory_iterator(CFSGATE_CORPUS)) {
        const std::string directory = file.path().parent_path().filename();
        if (!directory.starts_with("pve_")) continue;
        const std::string format = *formats.insert(directory.substr(4)).first;
        std::ifstream in(file.path());
        const std::string sample(std::istreambuf_iterator<char>(in), {});
        for (std::uint64_t seed = 0; seed < kSeeds; ++seed) {
            test::Prng random(seed);
            const std::string input = corrupt(sample, random);
            ASSERT_EQ(fuzz::violated_pve_invariant(format, input), "")
                << file.path() << ", seed " << seed << ": " << testing::PrintToString(input);
        }
    }
    EXPECT_EQ(formats.size(), 12U);
}

using NodesByStorage = std::map<std::string, std::set<std::string>>;

std::string spell_storages(const NodesByStorage& storages, test::Prng& random) {
    const auto end_of_line = [&] {
        return any_of(random, {"\n", " \n", "\r\n", "\n# nodes n1\n", "\n \n", "\n\t#x\n"});
    };
    std::string text;
    for (const auto& [name, nodes] : storages) {
        text += text.empty() ? "" : any_of(random, {"\n", "\n\n", "\n# about\n"});
        text.append(any_of(random, {"dir: ", "DIR:", "dir:\t"})).append(name).append(end_of_line());
        text += "\tpath /n1" + end_of_line();
        std::string list;
        for (const std::string& node : nodes) {
            list.append(list.empty() ? "" : any_of(random, {",", ";", " ", ", "})).append(node);
        }
        if (list.empty()) continue;
        text.append(any_of(random, {"\tnodes ", "  nodes\t"})).append(list).append(end_of_line());
    }
    if (random.one_in(2)) text.pop_back();
    return text;
}

NodesByStorage meaning_of(const std::string& text) {
    NodesByStorage meaning;
    for (const auto& [name, storage] : parse_storages(text)) {
        if (name == kLocalStorage) continue;
        EXPECT_EQ(storage.setting("path"), "/n1");
        meaning[name] = storage.nodes;
    }
    return meaning;
}

TEST(PveProperties, EditsOfSectionsDoNotDependOnTheSpelling) {
    for (std::uint64_t seed = 0; seed < kSeeds; ++seed) {
        test::Prng random(seed);
        NodesByStorage before;
        NodesByStorage removed;
        NodesByStorage renamed;
        for (const char* const name : {"aa", "n1", "zz"}) {
            std::set<std::string>& nodes = before[name];
            for (const char* const node : {"a-n1", "n1", "n11"}) {
                if (random.one_in(2)) nodes.insert(node);
            }
            removed[name] = renamed[name] = nodes;
            if (renamed[name].erase("n1") == 1) renamed[name].insert("x");
            if (removed[name].erase("n1") == 1 && nodes.size() == 1) removed.erase(name);
        }
        const std::string text = spell_storages(before, random);
        SCOPED_TRACE(testing::PrintToString(text));
        ASSERT_EQ(meaning_of(text), before);
        ASSERT_EQ(meaning_of(edit_references(kStorageFile, text, {Object::Node, {"n1"}})->text),
                  removed);
        ASSERT_EQ(
            meaning_of(edit_references(kStorageFile, text, {Object::Node, {"n1"}, "x"})->text),
            renamed);
    }
}

TEST(PveProperties, VolumesAreFoundInAnySpellingAndSection) {
    for (std::uint64_t seed = 0; seed < kSeeds; ++seed) {
        test::Prng random(seed);
        Guest guest{"100", kVmDirectory, ""};
        std::vector<std::string> volumes;
        for (const char* const header : {"", "[PENDING]\n", "[snap-1] \n"}) {
            volumes.push_back("tank:v" + std::to_string(volumes.size()));
            guest.configuration.append(header)
                .append(any_of(random, {"", "\n", "#scsi0: tank:comment\n", "scsihw: lsi\n"}))
                .append(any_of(random, {"scsi30", "ide0", "unused2", "efidisk0", "vmstate"}))
                .append(any_of(random, {":", ": ", ":\t"}))
                .append(any_of(random, {"", "file=", "volume=", "size=1G,", "size=1G,file="}))
                .append(volumes.back())
                .append(any_of(random, {"\n", ",\n", ",ssd=on\r\n"}));
        }
        ASSERT_EQ(owned_volumes(guest), volumes) << guest.configuration;
    }
}

}  // namespace
}  // namespace cfsgate::pve
