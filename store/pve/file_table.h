// SPDX-License-Identifier: Apache-2.0
// Which files in /etc/pve refer to nodes, guests and storages.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace cfsgate::pve {

/// Contents by path, relative to /etc/pve.
using Files = std::map<std::string, std::string, std::less<>>;
/// Empty if the file is missing.
std::string_view text_of(const Files& files, std::string_view path);

inline constexpr const char* kJobsFile = "jobs.cfg";
inline constexpr const char* kReplicationFile = "replication.cfg";
inline constexpr const char* kAuthorizedKeysFile = "priv/authorized_keys";
/// Exists while an API client holds the SDN configuration across several requests.
inline constexpr const char* kSdnTokenFile = "sdn/.lock";

enum class Object : std::uint8_t { Node, Guest, Storage, HaGroup };

enum class Syntax : std::uint8_t {
    Sections,
    MappingSections,
    UserConfig,
    VzdumpCron,
    FenceConfig,
    AuthorizedKeys,
    KnownHosts,
    SdnRunningConfig,
    IpamState,
    ManagerStatus,
    CephConfig,
    Opaque,  ///< references are reported, never edited
};

/// A place in a section or job that holds a reference.
struct Field {
    enum class Form : std::uint8_t {
        List,          ///< "NAME,NAME", where a name may be followed by ":PRIORITY" or ":VOLUME"
        ResourceList,  ///< "vm:NAME,ct:NAME"
        Property,      ///< one item of a property string, on a line that may be repeated
        SectionName,   ///< the header's name
        JobId,         ///< a header "NAME-NUMBER"
        FabricNodeId,  ///< a header "FABRIC_NAME"
    };
    /// What happens when the field's last reference is removed. An empty node list would mean "all
    /// nodes", so it is never left behind.
    enum class IfLast : std::uint8_t { DeleteEntry, DeleteKey, Keep };

    Object object;
    Form form;
    std::string_view key;  ///< empty for a header
    IfLast if_last;
    std::string_view property = {};  ///< for Form::Property
};

struct FileRule {
    std::string_view path;  ///< `*` stands for a node name
    Syntax syntax;
    std::vector<Field> fields = {};
};

const std::vector<FileRule>& file_rules();
/// Null if the file holds no references. Guest configurations are in guest_resources.h.
const FileRule* find_file_rule(std::string_view path);
/// The paths of all rules, with `*` replaced by the node.
std::vector<std::string> referring_files(std::string_view node);

}  // namespace cfsgate::pve
