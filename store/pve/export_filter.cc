// SPDX-License-Identifier: Apache-2.0
#include "store/pve/export_filter.h"

#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <unordered_map>
#include <unordered_set>

#include "store/model/cluster_id.h"
#include "store/model/digest.h"
#include "store/model/limits.h"
#include "store/model/path.h"
#include "store/pve/text.h"

namespace cfsgate::pve {
namespace {

enum class Layout : std::uint8_t {
    Keys,      ///< each line begins with a key, or with the type of a section
    Mappings,  ///< the same, but a section begins with its name alone
    Firewall,  ///< the same, with trailing comments, aliases and IP sets
    Users,     ///< each line has a type and fields, separated by colons
};

constexpr std::size_t kHashDigits = 16;

using KeySet = std::unordered_set<std::string_view>;
/// Each hidden part of a line, by its mark.
using Originals = std::unordered_multimap<std::string, std::string>;

KeySet key_set(std::string_view keys) {
    const auto words = split_words(keys);
    return {words.begin(), words.end()};
}

struct ListedFiles {
    /// The `patterns` are shell patterns. A key also stands for its numbered forms, as `net` for `net0`,
    /// and `lxc.cap` for the keys below it. "[" stands for a heading such as [PENDING].
    ListedFiles(std::string_view names, Layout of_lines, std::string_view harmless)
        : layout(of_lines), keys(key_set(harmless)) {
        for (const std::string_view name : split_words(names)) patterns.emplace_back(name);
    }

    std::vector<std::string> patterns;
    Layout layout;
    KeySet keys;
};

/// List a key only if its value is a number, a choice, a name, a path or an address.
// clang-format off
const std::vector<ListedFiles> kListedFiles{
    {"nodes/*/qemu-server/*.conf nodes/*/lxc/*.conf", Layout::Keys,
     "[ acpi affinity agent allow-ksm amd-sev arch audio autostart balloon bios boot "
     "bootdisk cdrom cicustom citype ciupgrade ciuser cmode console cores cpu cpulimit "
     "cpuunits debug dev efidisk features freeze hookscript hostname hostpci hotplug "
     "hugepages ide intel-tdx ipconfig ivshmem keephugepages keyboard kvm localtime lock "
     "lxc.apparmor.profile lxc.cap lxc.cgroup lxc.idmap lxc.mount machine memory meta "
     "migrate_downtime migrate_speed mp name nameserver net numa onboot ostype parallel "
     "parent protection reboot rng rootfs running-nets-host-mtu runningcpu runningmachine "
     "sata scsi scsihw searchdomain serial shares smbios1 smp snapstate snaptime sockets "
     "spice_enhancements startdate startup swap tablet tags tdf template timezone tpmstate "
     "tty unprivileged unused usb vcpus vga virtio virtiofs vmgenid vmstate vmstatestorage "
     "watchdog delete"},
    {"*.fw", Layout::Firewall,
     "[ dhcp ebtables enable ipfilter log_level_forward log_level_in "
     "log_level_out log_nf_conntrack log_ratelimit macfilter ndp nf_conntrack_allow_invalid "
     "nf_conntrack_helpers nf_conntrack_max nf_conntrack_tcp_timeout_established "
     "nf_conntrack_tcp_timeout_syn_recv nftables nosmurfs policy_forward policy_in "
     "policy_out protection_synflood protection_synflood_burst protection_synflood_rate "
     "radv smurf_log_level tcp_flags_log_level tcpflags"},
    {"storage.cfg", Layout::Keys,
     "btrfs cephfs cifs dir esxi iscsi iscsidirect lvm lvmthin nfs pbs rbd zfs zfspool base "
     "blocksize bwlimit comstar_hg comstar_tg content content-dirs create-base-path "
     "create-subdirs data-pool datastore disable domain export fingerprint format fs-name "
     "fuse is_mountpoint iscsiprovider krbd lio_tpg max-protected-backups maxfiles mkdir "
     "monhost mountpoint namespace nocow nodes nowritecache path pool port portal "
     "preallocation prune-backups saferemove saferemove-stepsize saferemove_throughput "
     "server share shared skip-cert-verification smbversion snapshot-as-volume-chain sparse "
     "subdir tagged_only target thinpool username vgname zfs-base-path"},
    {"user.cfg", Layout::Users, "user group pool token role acl"},
    {"domains.cfg", Layout::Keys,
     "ad ldap openid pam pve acr-values autocreate base_dn bind_dn capath case-sensitive "
     "client-id default domain filter group_classes group_dn group_filter group_name_attr "
     "groups-autocreate groups-claim groups-overwrite issuer-url mode port prompt "
     "query-userinfo scopes secure server sslversion sync-defaults-options sync_attributes "
     "user_attr user_classes username-claim verify"},
    {"datacenter.cfg nodes/*/config", Layout::Keys,
     "acme acmedomain ballooning-target bwlimit console crs email_from fencing ha keyboard "
     "language mac_prefix max_workers migration migration_unsecure next-id registered-tags "
     "replication startall-onboot-delay tag-style u2f user-tag-access wakeonlan webauthn"},
    {"jobs.cfg replication.cfg vzdump.conf", Layout::Keys,
     "local realm-sync vzdump all bwlimit compress disable dumpdir enable-new enabled "
     "exclude exclude-path fleecing ionice mailnotification mode node "
     "notification-mode pbs-change-detection-mode performance pigz pool protected "
     "prune-backups rate realm remove remove-vanished remove_job repeat-missed schedule "
     "scope script source storage target vmid zstd"},
    {"ha/resources.cfg ha/groups.cfg ha/rules.cfg", Layout::Keys,
     "ct vm group node-affinity resource-affinity affinity disable failback max_relocate "
     "max_restart nodes nofailback resources restricted state strict"},
    {"sdn/*.cfg", Layout::Keys,
     "bgp evpn faucet isis netbox phpipam powerdns pve qinq simple subnet vlan vnet vxlan "
     "advertise-subnets asn bgp-multipath-as-path-relax bridge bridge-disable-mac-learning "
     "controller dhcp dhcp-dns-server dhcp-range disable-arp-nd-suppression dns dnszone "
     "dnszoneprefix ebgp ebgp-multihop exitnodes exitnodes-local-routing exitnodes-primary "
     "fabric gateway ipam isis-domain isis-ifaces isis-net isolate-ports loopback mac mtu "
     "node nodes peers reversedns rt-import snat tag ttl vlan-protocol vlanaware vrf-vxlan "
     "vxlan-port zone"},
    {"notifications.cfg", Layout::Keys,
     "gotify matcher sendmail smtp webhook disable from-address invert-match "
     "mailto-user match-calendar match-field match-severity method mode port target"},
    {"status.cfg", Layout::Keys,
     "graphite influxdb opentelemetry bucket disable influxdbproto mtu organization port "
     "proto server timeout verify-certificate"},
    {"mapping/*.cfg", Layout::Mappings, "map mdev live-migration-capable"},
    {"corosync.conf", Layout::Keys,
     "} device interface logging net node nodelist quorum totem algorithm cluster_name "
     "config_version debug expected_votes host ip_version knet_link_priority link_mode "
     "linknumber model name nodeid provider quorum_votes ring0_addr ring1_addr ring2_addr "
     "ring3_addr secauth tls to_syslog token token_coefficient two_node version votes "
     "wait_for_all"},
    {"ceph.conf", Layout::Keys,
     "[ auth_client_required auth_cluster_required auth_service_required cluster_network "
     "fsid host keyring mon_allow_pool_delete mon_host ms_bind_ipv "
     "osd_pool_default_min_size osd_pool_default_size public_addr public_network"},
};
// clang-format on

const ListedFiles* find_listed(const std::string& path) {
    for (const ListedFiles& listed : kListedFiles) {
        for (const std::string& pattern : listed.patterns) {
            if (::fnmatch(pattern.c_str(), path.c_str(), 0) == 0) return &listed;
        }
    }
    return nullptr;
}

/// Much faster than the member find_first_of(), which calls memchr() for each byte.
std::string_view word_before(std::string_view text, std::string_view separators) {
    return {text.begin(), std::ranges::find_first_of(text, separators)};
}

std::string_view key_of_line(std::string_view text) { return word_before(text, ": \t="); }

bool is_comment_key(std::string_view key) { return key == "comment" || key == "description"; }

bool has_key(const KeySet& keys, std::string_view key) {
    if (keys.empty()) return false;
    if (keys.contains(key)) return true;
    if (key.starts_with("lxc.")) key = key.substr(0, key.find('.', key.find('.') + 1));
    return keys.contains(key.substr(0, key.find_last_not_of("0123456789") + 1));
}

/// Whether the value is a list of names, numbers, paths, addresses and options. An option must be
/// listed unless its value has at most two characters, as in `ssd=1`. A URL, `USER%PASSWORD`,
/// `USER:PASSWORD@HOST` and a comment have no such shape.
bool has_harmless_shape(std::string_view value, bool may_have_spaces = false) {
    static const KeySet options = key_set(
        "account action aio bridge cache clipboard cn cpus cputype create creation-qemu ctime dc "
        "device device-id dir_mode dirid discard domain domains down driver e1000 e1000e efitype "
        "end-address exact:type file file_mode flags format gid gw ha host hv_spinlocks "
        "hv_vendor_id hwaddr id iommugroup iops iops_rd iops_wr ip kvm lower macaddr mapping mbps "
        "mbps_rd mbps_wr mdev media memory meta mode model mount mountoptions mp ms-cert mtu name "
        "net network node order ou path phys-bits plugin policy rate rerror romfile rtime rtl "
        "serial shutdown_policy size source start-address storage subsystem-id tag trunks type "
        "uid up upper user uuid vendor vendor-id vers version viommu virtio vmxnet volume "
        "werror wwn");
    constexpr std::string_view kPlain =
        "abcdefghijklmnopqrstuvwxyz0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ-_.:;/+*=@!$()[]{}";
    const auto has = [&](std::string_view part) { return value.find(part) != value.npos; };
    if (has("//") || (has("@") && has(":"))) return false;
    return std::ranges::all_of(split_words(value, may_have_spaces ? ", \t" : ","), [&](auto item) {
        const std::size_t at = item.find('=');
        if (item.find_first_not_of(kPlain) != item.npos || item.starts_with(';')) return false;
        if (at == item.npos || at != item.rfind('=')) return at == item.npos;
        return item.size() <= at + 3 || has_key(options, to_lower(item.substr(0, at)));
    });
}

/// Whether a type is followed by an action or a group, and then only by options with their values.
bool has_form_of_rule(std::string_view type, const std::vector<std::string_view>& words) {
    static const KeySet actions = key_set("ACCEPT DROP REJECT");
    if (words.size() % 2 != 0) return false;
    for (std::size_t i = 2; i < words.size(); i += 2) {
        if (!words[i].starts_with('-')) return false;
    }
    return type == "group" || actions.contains(words[1]) || words[1].ends_with(')');
}

/// The text from its first password on, which can also be part of a URL.
std::string_view from_first_password(std::string_view text) {
    // A mount option, a container's variable, a webhook's header, or a hash as in priv/shadow.cfg.
    static constexpr auto kPrefixes = std::to_array<std::string_view>(
        {"password=", "password = ", ",pass=", " pass=", "PASSWORD=", "name=Authorization,value=",
         ":$5$", ":$6$", ":$y$"});
    if (word_before(text, "=$/").size() == text.size()) return {};
    std::size_t start = text.size();
    for (const std::string_view prefix : kPrefixes) {
        if (const std::size_t at = text.find(prefix); at != text.npos)
            start = std::min(start, at + prefix.size());
    }
    if (const std::size_t scheme = text.find("://"); scheme != text.npos) {
        const std::size_t user = scheme + 3;
        const std::size_t end = text.find_first_of("@/ ", user);
        if (end != text.npos && text[end] == '@' && text.find(':', user) < end)
            start = std::min(start, user);
    }
    return text.substr(start);
}

/// The part of the line that is a known secret, if any. The text alone decides, so that it is also
/// found in a copy such as domains.cfg.bak.
std::string_view secret_in_line(std::string_view line) {
    // Of domains.cfg, status.cfg, sdn/dns.cfg, sdn/ipams.cfg and keyrings.
    static constexpr auto kIndented =
        std::to_array<std::string_view>({"client-key", "key", "otel-headers", "password", "token"});
    constexpr std::size_t kUserKeysField = 8;
    // A setting that is commented out is no less secret.
    const std::string_view text =
        trim(line.substr(std::min(line.find_first_not_of("# \t"), line.size())));
    const std::string_view name = word_before(text, ": \t");
    if (name.size() == text.size()) return from_first_password(text);
    const char separator = text[name.size()];
    const std::string_view value = trim(text.substr(name.size() + 1));
    const auto has = [&](std::string_view part) { return value.find(part) != value.npos; };
    if (separator == ':' && name == "user") {
        // Legacy TOTP keys. "x" and "x!TYPE" refer to priv/tfa.cfg.
        const auto fields = split_fields(text, ':');
        const std::string_view keys = fields.size() > kUserKeysField ? fields[kUserKeysField] : "";
        return keys == "x" || keys.starts_with("x!") ? "" : keys;
    }
    // "USER@REALM!TOKEN SECRET", as in priv/token.cfg.
    if (separator == ' ' && name.find('!', name.find('@')) != name.npos) return value;
    // Guest notes are comments too, but have no tabs.
    const bool is_indented =
        line.starts_with(' ') || line.starts_with('\t') || line.starts_with("#\t");
    const bool is_secret = separator == ':'
                               ? name == "cipassword" || (name == "http_proxy" && has("@"))
                               : is_indented && (std::ranges::count(kIndented, name) > 0 ||
                                                 (name == "tfa" && has("key=")));
    return is_secret ? value : from_first_password(text);
}

/// Filters one file. Each mark replaces exactly the text of its hash.
struct FileFilter {
    const std::string& hash_key;
    std::string_view file_name;
    Originals* originals = nullptr;  ///< is filled, if set
    Layout layout = Layout::Keys;
    const KeySet* listed = nullptr;
    KeySet named = {};         ///< by export-show
    std::string section = {};  ///< of a firewall file, in lower case
    TextEditor editor{""};

    std::string mark(std::string_view text, std::string_view key = "") const {
        std::string input(file_name);
        input.append("/").append(key).append("\n").append(text);
        std::string result(kHiddenSecret);
        result.append(" ").append(sum_with_key(hash_key, input), 0, kHashDigits);
        return result;
    }

    void hide(std::string_view part, std::string_view key = "") {
        const std::string replacement = mark(part, key);
        editor.replace(part, replacement);
        if (originals != nullptr && part.find('\n') == part.npos)
            originals->emplace(replacement, part);
    }

    /// With `first_line_only`, the caller must hide the further lines of a private key.
    std::string without_known_secrets(std::string_view content, bool first_line_only) {
        editor = TextEditor(content);
        while (!content.empty()) {
            std::string_view line = content.substr(0, content.find('\n'));
            std::string_view secret = secret_in_line(line);
            if (const std::size_t begin = line.find("-----BEGIN ");
                begin != line.npos && line.find("PRIVATE KEY", begin) != line.npos) {
                // To the end of the file if the key is incomplete.
                const std::size_t last = first_line_only ? begin : content.find("-----END ", begin);
                line = content.substr(0, content.find('\n', last));
                secret = line.substr(begin);
                // The mark of several lines begins a line, so that it cannot pass for a comment.
                if (begin > 0 && secret.find('\n') != secret.npos)
                    editor.insert_after(line.substr(0, begin), "\n");
            }
            if (!secret.empty()) hide(secret);
            content.remove_prefix(std::min(line.size() + 1, content.size()));
        }
        return editor.result();
    }

    std::string only_harmless(std::string_view content) {
        editor = TextEditor(content);
        while (!content.empty()) {
            const std::string_view line = take_until(content, '\n');
            const std::string_view text = trim(line);
            const std::size_t comment =
                layout == Layout::Firewall || text.starts_with('#') ? text.find('#') : text.npos;
            filter_setting(comment == text.npos ? text : trim(text.substr(0, comment)),
                           text.data() != line.data());
            if (comment != text.npos && comment + 1 < text.size() && !named.contains("comments"))
                hide(text.substr(comment + 1));
        }
        return editor.result();
    }

    void filter_setting(std::string_view text, bool is_indented) {
        // The reader may learn that one of these is set. Any other word can be a secret itself.
        static const KeySet known = key_set(
            "alias args body cipassword client-key comment description entrypoint env header "
            "http_proxy key lxc.environment mailto notes-template options otel-headers server "
            "sshkeys tfa token url");
        const std::string_view key = key_of_line(text);
        if (text.empty() || has_key(named, key) ||
            (is_comment_key(key) && named.contains("comments")))
            return;
        const std::string_view value =
            text.substr(std::min(text.find_first_not_of(": \t=", key.size()), text.size()));
        if (!is_listed(text, key, is_indented))
            return known.contains(key) ? hide(value, key) : hide(text);
        if (layout == Layout::Users) return filter_user_fields(text, key);
        if (key == "smbios1" || key == "map") return filter_items(value);
        static const KeySet with_spaces = key_set(
            "cluster_network lxc.cap lxc.cgroup lxc.idmap lxc.mount match-calendar mon_host "
            "monhost nameserver peers public_network schedule searchdomain tags");
        const bool is_rule = layout == Layout::Firewall && !listed->contains(key);
        if (!has_harmless_shape(value, is_rule || has_key(with_spaces, key))) hide(value, key);
    }

    bool is_listed(std::string_view text, std::string_view key, bool is_indented) {
        if (listed == nullptr) return false;
        if (text.starts_with('[')) {
            section = to_lower(key);
            return text.ends_with(']') && listed->contains("[");
        }
        if (layout == Layout::Mappings && !is_indented) return key == text;
        if (layout != Layout::Firewall) return has_key(*listed, key);
        const auto words = split_words(text, " \t!");
        if (section == "[ipset") return words.size() == 1;
        if (section == "[aliases]") {
            return words.size() == 2 &&
                   words[1].find_first_not_of("0123456789abcdefABCDEF.:/") == text.npos;
        }
        // A bar disables a rule.
        const std::string type = to_lower(key.substr(key.starts_with('|') ? 1 : 0));
        const bool is_rule = type == "in" || type == "out" || type == "forward" || type == "group";
        return is_rule ? has_form_of_rule(type, words) : listed->contains(type);
    }

    /// Of the two property strings that have free text.
    void filter_items(std::string_view value) {
        static const KeySet harmless = key_set("base64 id iommugroup node path subsystem-id uuid");
        for (const std::string_view item : split_words(value, ",")) {
            if (!harmless.contains(key_of_line(item)) || !has_harmless_shape(item)) hide(item);
        }
    }

    void filter_user_fields(std::string_view text, std::string_view type) {
        // One letter for each field: shown, a comment, or hidden.
        static const std::map<std::string_view, std::string_view> uses{
            {"user", "sssscccch"}, {"group", "sssc"}, {"pool", "sscss"},
            {"token", "ssssc"},    {"role", "sss"},   {"acl", "sssss"}};
        const auto fields = split_fields(text, ':');
        const auto of_type = uses.find(fields[0]);
        if (fields[0] != type || of_type == uses.end()) return hide(text);
        for (std::size_t i = 0; i < fields.size(); ++i) {
            const char use = i < of_type->second.size() ? of_type->second[i] : 'h';
            // An "x" in place of a user's keys refers to priv/tfa.cfg.
            if (fields[i].empty() || fields[i] == "x") continue;
            if (use == 's' && has_harmless_shape(fields[i])) continue;
            if (use != 'c' || !named.contains("comments")) hide(fields[i]);
        }
    }

    std::string run(const std::string& path, std::string_view content,
                    const std::vector<std::string>& also_shown) {
        if (const ListedFiles* const found = find_listed(path)) {
            layout = found->layout;
            listed = &found->keys;
        }
        bool is_whole = path == kClusterIdFile || content.empty();
        for (const std::string& entry : also_shown) {
            const std::size_t colon = entry.find(':');
            if (::fnmatch(entry.substr(0, colon).c_str(), path.c_str(), 0) != 0) continue;
            is_whole = is_whole || colon == entry.npos;
            named.insert(std::string_view(entry).substr(colon + 1));
        }
        if (is_whole) return without_known_secrets(content, false);
        if (listed == nullptr && named.empty()) return mark(content) + "\n";
        // An unfinished key in a note must not hide the settings after it. The body of a key is hidden as
        // unknown lines or as comments, unless export-show applies or it could pass for a list of names.
        return only_harmless(
            without_known_secrets(content, named.empty() && layout == Layout::Keys));
    }
};

}  // namespace

std::string ExportFilter::apply(const std::string& path, std::string_view content) const {
    return FileFilter{key, split_path(path).name}.run(path, content, also_shown);
}

std::string ExportFilter::fill_in(const std::string& path, const std::string& exported,
                                  const std::string& live) const {
    constexpr std::size_t kMarkBytes = kHiddenSecret.size() + 1 + kHashDigits;
    Originals originals;
    const std::string filtered =
        FileFilter{key, split_path(path).name, &originals}.run(path, live, also_shown);
    if (!live.empty() && without_hidden_comments(filtered) == without_hidden_comments(exported))
        return live;
    std::string filled = exported;
    std::map<std::string, std::size_t> uses;
    // A hidden line can contain the mark of a known secret, so each replacement is searched again.
    for (std::size_t at = 0; (at = filled.find(kHiddenSecret, at)) != filled.npos;) {
        const auto found = originals.find(filled.substr(at, kMarkBytes));
        if (found == originals.end() ||
            filled.size() + found->second.size() > limits::kFileBytesMax) {
            ++at;
        } else {
            filled.replace(at, kMarkBytes, found->second);
            ++uses[found->first];
        }
    }
    // The next export would publish a secret whose mark was moved or copied to a line that it shows.
    Originals hidden;
    FileFilter{key, split_path(path).name, &hidden}.run(path, filled, also_shown);
    for (const auto& [mark, count] : uses) {
        if (hidden.count(mark) < count) return exported;
    }
    return filled;
}

std::vector<std::pair<std::string, std::string>> harmless_keys_by_files() {
    std::vector<std::pair<std::string, std::string>> groups;
    for (const ListedFiles& listed : kListedFiles) {
        auto& [files, keys] = groups.emplace_back();
        for (const std::string& pattern : listed.patterns)
            files.append(files.empty() ? "" : " ").append(pattern);
        for (const std::string_view key : std::set(listed.keys.begin(), listed.keys.end())) {
            if (key != "[" && key != "}") keys.append(keys.empty() ? "" : " ").append(key);
        }
    }
    return groups;
}

std::string without_hidden_comments(std::string_view content) {
    const std::string comment = "#" + std::string(kHiddenSecret);
    TextEditor editor(content);
    for (const std::string_view line : split_lines(content)) {
        const std::string_view text = trim(line);
        const bool is_hidden = text.find(kHiddenSecret) != text.npos;
        if (text.starts_with(comment) || (is_hidden && is_comment_key(key_of_line(text)))) {
            editor.erase(line);
        } else if (const std::size_t at = text.find(comment); at != text.npos) {
            editor.erase(text.substr(trim(text.substr(0, at)).size()));
        }
    }
    return editor.result();
}

}  // namespace cfsgate::pve
