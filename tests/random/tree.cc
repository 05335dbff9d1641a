// SPDX-License-Identifier: Apache-2.0
#include "tests/random/tree.h"

#include <algorithm>

#include "store/base/crc32c.h"
#include "store/model/path.h"

namespace cfsgate::sequences {
namespace {

bool is_file(const Tree& tree, const std::string& path) {
    const auto found = tree.find(path);
    return found != tree.end() && !found->second.directory;
}

bool is_empty(const Tree& tree, const std::string& directory) {
    const auto next = tree.upper_bound(directory + "/");
    return next == tree.end() || !is_below(next->first, directory);
}

/// A guest's configuration may be there once.
bool is_elsewhere(const Tree& tree, const std::string& path, const std::string& moved = "") {
    const auto guest = parse_guest_path(path);
    if (!guest) return false;
    return std::any_of(tree.begin(), tree.end(), [&](const auto& entry) {
        const auto other = parse_guest_path(entry.first);
        return other && !entry.second.directory && entry.first != path && entry.first != moved &&
               other->vmid == guest->vmid;
    });
}

class Performer {
public:
    Performer(Tree& tree, Texts& texts, const Act& act, std::uint32_t time)
        : tree_(tree), texts_(texts), act_(act), time_(time) {}

    bool run() {
        switch (act_.kind) {
            case Act::Kind::Write: return write();
            case Act::Kind::Append:
            case Act::Kind::WriteAt:
            case Act::Kind::Truncate: return change();
            case Act::Kind::MakeDirectory: return make_directory();
            case Act::Kind::Remove: return remove();
            case Act::Kind::Rename: return rename();
            case Act::Kind::Touch: return touch();
            default: return true;
        }
    }

private:
    void put(std::string text, std::set<std::uint64_t> numbers) {
        Node& node = tree_[act_.path];
        const std::uint64_t inode = node.inode;
        node = texts_.add(std::move(text), std::move(numbers));
        node.inode = inode;
        node.mtime = time_;
    }

    bool write() {
        if (tree_.contains(act_.path)) {
            if (!is_file(tree_, act_.path)) return false;
        } else if (!has_place(tree_, act_.path) || is_elsewhere(tree_, act_.path)) {
            return false;
        }
        put(make_text(act_.number, act_.size), {act_.number});
        return true;
    }

    bool change() {
        if (!is_file(tree_, act_.path)) return false;
        const std::uint32_t crc = tree_[act_.path].crc;
        std::string text = texts_.text(crc);
        std::set<std::uint64_t> numbers = texts_.numbers(crc);
        if (act_.kind == Act::Kind::Truncate) {
            text.resize(act_.size, '\0');
        } else {
            const std::size_t at = act_.kind == Act::Kind::Append ? text.size() : act_.offset;
            text.resize(std::max<std::size_t>(text.size(), at + act_.size), '\0');
            text.replace(at, act_.size, make_text(act_.number, act_.size));
            numbers.insert(act_.number);
        }
        put(std::move(text), std::move(numbers));
        return true;
    }

    bool make_directory() {
        if (tree_.contains(act_.path) || !has_place(tree_, act_.path)) return false;
        tree_[act_.path] = {.directory = true, .crc = 0, .size = 0, .mtime = time_, .inode = 0};
        return true;
    }

    bool remove() {
        const auto found = tree_.find(act_.path);
        if (found == tree_.end()) return false;
        if (found->second.directory && !is_empty(tree_, act_.path)) return false;
        tree_.erase(found);
        return true;
    }

    bool rename() {
        const auto source = tree_.find(act_.path);
        if (source == tree_.end()) return false;
        if (act_.path == act_.target) return true;
        const bool directory = source->second.directory;
        if (!has_place(tree_, act_.target) || is_below(act_.target, act_.path)) return false;
        if (directory && !is_empty(tree_, act_.path)) return false;
        if (directory && is_below_lock_directory(act_.path)) return false;
        const auto target = tree_.find(act_.target);
        if (target != tree_.end()) {
            if (target->second.directory != directory) return false;
            if (directory && !is_empty(tree_, act_.target)) return false;
        }
        if (!directory && is_elsewhere(tree_, act_.target, act_.path)) return false;
        Node node = source->second;
        node.mtime = time_;
        tree_.erase(source);
        tree_[act_.target] = node;
        return true;
    }

    bool touch() {
        const auto found = tree_.find(act_.path);
        if (found == tree_.end()) return false;
        found->second.mtime = static_cast<std::uint32_t>(act_.number);
        return true;
    }

    Tree& tree_;
    Texts& texts_;
    const Act& act_;
    std::uint32_t time_;
};

std::string describe(const Node& node) {
    if (node.directory) return "a directory with mtime " + std::to_string(node.mtime);
    return std::to_string(node.size) + " bytes with checksum " + std::to_string(node.crc) +
           " and mtime " + std::to_string(node.mtime);
}

}  // namespace

std::string mark_of_text(std::uint64_t number) { return "text-" + std::to_string(number) + "\n"; }

std::string make_text(std::uint64_t number, std::uint64_t size) {
    const std::string line = mark_of_text(number);
    std::string text;
    while (text.size() < size) text += line;
    text.resize(size);
    return text;
}

Node Texts::add(std::string text, std::set<std::uint64_t> numbers) {
    Node node;
    node.crc = Crc32c::of(text);
    node.size = text.size();
    Known& known = known_[node.crc];
    known.text = std::move(text);
    known.numbers.merge(numbers);
    return node;
}

bool perform(Tree& tree, Texts& texts, const Act& act, std::uint32_t time) {
    return Performer(tree, texts, act, time).run();
}

std::string parent_of(const std::string& path) {
    const std::size_t slash = path.rfind('/');
    return slash == std::string::npos ? "" : path.substr(0, slash);
}

bool is_below(const std::string& path, const std::string& directory) {
    return directory.empty() || path.starts_with(directory + "/");
}

bool is_at_or_below(const std::string& path, const std::string& top) {
    return path == top || is_below(path, top);
}

bool has_place(const Tree& tree, const std::string& path) {
    const std::string parent = parent_of(path);
    if (parent.empty()) return true;
    const auto found = tree.find(parent);
    return found != tree.end() && found->second.directory;
}

std::string difference(const Tree& wanted, const Tree& found) {
    for (const auto& [path, node] : wanted) {
        const auto is = found.find(path);
        if (is == found.end()) return path + " is missing: " + describe(node);
        if (is->second != node) {
            return path + " is " + describe(is->second) + ", expected " + describe(node);
        }
    }
    for (const auto& [path, node] : found) {
        if (!wanted.contains(path)) return path + " is unexpected: " + describe(node);
    }
    return "";
}

}  // namespace cfsgate::sequences
