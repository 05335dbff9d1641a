// SPDX-License-Identifier: Apache-2.0
#include "store/pve/guest_resources.h"

#include <algorithm>
#include <initializer_list>
#include <set>
#include <string_view>
#include <utility>

#include "store/pve/property_string.h"
#include "store/pve/text.h"

namespace cfsgate::pve {
namespace {

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) {
    return std::find(words.begin(), words.end(), word) != words.end();
}

/// Devices that the kernel provides without hardware.
bool exists_on_every_node(std::string_view path) {
    return is_one_of(path, {"/dev/net", "/dev/net/tun", "/dev/fuse", "/dev/kmsg", "/dev/null",
                            "/dev/zero", "/dev/random", "/dev/urandom"});
}

/// Finds the resources of one setting.
class SettingReader {
public:
    SettingReader(const Guest& guest, GuestSection::Setting setting)
        : guest_(guest),
          setting_(setting),
          stem_(setting.key.substr(0, setting.key.find_last_not_of("0123456789") + 1)) {}

    std::vector<Resource> read() && {
        if (!read_volumes() || !read_devices()) add(Kind::Unknown, setting_.value);
        for (Resource& resource : found_) resource.is_active &= stem_ != "unused";
        return std::move(found_);
    }

private:
    using Kind = Resource::Kind;

    Resource& add(Kind kind, std::string_view name) {
        return found_.emplace_back(Resource{kind, std::string(setting_.key), std::string(name)});
    }

    Resource& add_volume(std::string_view volume, std::string_view content) {
        Resource& resource = add(volume.starts_with('/') ? Kind::HostPath : Kind::Volume, volume);
        resource.content = content;
        if (resource.kind == Kind::HostPath) return resource;
        // A bare file name is the oldest syntax for a volume on the storage `local`.
        if (volume.find(':') == std::string_view::npos) {
            resource.name = "local:" + (content == "iso" ? "iso" : guest_.id) + "/" + resource.name;
        }
        resource.storage = resource.name.substr(0, resource.name.find(':'));
        return resource;
    }

    Status read_drive() {
        const auto drive = CFSGATE_TRY(parse_property_string(setting_.value, "file"));
        const std::string_view volume =
            drive.value(drive.value("file").empty() ? "volume" : "file");
        if (volume.empty()) return fail(Errno::Invalid);
        if (volume == "none") return {};
        if (volume == "cdrom") {
            add(Kind::HostPath, volume).content = "iso";
            return {};
        }
        const bool is_iso = stem_ == "cdrom" || drive.value("media") == "cdrom" ||
                            volume.find(":iso/") != std::string_view::npos;
        const char* const disk = guest_.is_container() ? "rootdir" : "images";
        Resource& resource = add_volume(volume, is_iso ? "iso" : disk);
        if (resource.is_cloud_init()) resource.content = disk;
        resource.is_marked_shared = drive.boolean("shared").value_or(false);
        resource.is_replicable = drive.boolean("replicate").value_or(true);
        return {};
    }

    Status read_volumes() {
        if (is_one_of(stem_, {"ide", "sata", "scsi", "virtio", "efidisk", "tpmstate", "cdrom",
                              "unused", "rootfs", "mp", "vmstate"})) {
            return read_drive();
        }
        if (stem_ == "hookscript") add_volume(setting_.value, "snippets");
        if (stem_ == "cicustom") {
            const auto files = CFSGATE_TRY(parse_property_string(setting_.value));
            for (const auto& file : files.items) add_volume(file.value, "snippets");
        }
        if (stem_ == "fleecing-images") {
            for (const std::string_view volume : split_list(setting_.value)) {
                add_volume(volume, "images").is_active = false;
            }
        }
        if (stem_ == "vmstatestorage") {
            Resource& resource = add(Kind::Storage, setting_.value);
            resource.storage = setting_.value;
            resource.content = "images";
            resource.is_active = false;
        }
        return {};
    }

    Status read_passthrough(const char* default_key, const char* mapping_key, const char* file) {
        const auto device = CFSGATE_TRY(parse_property_string(setting_.value, default_key));
        if (const std::string_view mapping = device.value(mapping_key); !mapping.empty()) {
            add(Kind::Mapping, mapping).mapping_file = file;
        } else if (to_lower(device.value("host")) != "spice") {
            add(Kind::HostDevice, setting_.value);
        }
        return {};
    }

    /// As a line of fstab: source, target, type and options.
    void read_mount_entry() {
        constexpr std::size_t kOptionsField = 3;
        const auto fields = split_words(setting_.value);
        Resource& resource = add(Kind::HostPath, fields[0]);
        resource.is_marked_shared = exists_on_every_node(fields[0]);
        resource.is_active =
            fields.size() <= kOptionsField ||
            std::ranges::count(split_fields(fields[kOptionsField], ','), "optional") == 0;
    }

    Status read_devices() {
        if (stem_ == "hostpci") return read_passthrough("host", "mapping", "mapping/pci.cfg");
        if (stem_ == "usb") return read_passthrough("host", "mapping", "mapping/usb.cfg");
        if (stem_ == "virtiofs") return read_passthrough("dirid", "dirid", "mapping/directory.cfg");
        if (is_one_of(stem_, {"serial", "parallel", "dev", "hostusb"}) &&
            setting_.value != "socket") {
            const auto device = parse_property_string(setting_.value, "path");
            add(Kind::HostDevice, setting_.value).is_marked_shared =
                stem_ == "dev" && device && exists_on_every_node(device->value("path"));
        }
        if (stem_ == "lxc.mount.entry" && setting_.value.starts_with('/')) read_mount_entry();
        if (stem_ == "net") {
            const auto nic = CFSGATE_TRY(parse_property_string(setting_.value, "model"));
            if (!nic.value("bridge").empty()) add(Kind::Bridge, nic.value("bridge"));
        }
        if (stem_ == "cpu") {
            constexpr std::string_view kCustom = "custom-";
            const auto cpu = CFSGATE_TRY(parse_property_string(setting_.value, "cputype"));
            const std::string_view model = cpu.value("cputype");
            if (model.starts_with(kCustom)) add(Kind::CpuModel, model.substr(kCustom.size()));
        }
        return {};
    }

    const Guest& guest_;
    GuestSection::Setting setting_;
    std::string_view stem_;  // the key without its index
    std::vector<Resource> found_;
};

}  // namespace

bool Resource::is_cloud_init() const {
    const std::string_view volume = name;
    const std::string_view stem = volume.substr(0, volume.find('.', volume.find_last_of(":/")));
    return kind == Kind::Volume && (stem.ends_with("-cloudinit") || stem.ends_with(":cloudinit"));
}

std::vector<Resource> resources_of(const Guest& guest) {
    using Kind = GuestSection::Kind;
    std::vector<Resource> resources;
    const GuestConfig config = parse_guest_config(guest);
    for (const GuestSection& section : config.sections) {
        // This section records the values from which the cloud-init image was generated.
        if (to_lower(section.name) == "special:cloudinit") continue;
        for (const GuestSection::Setting& setting : section.settings) {
            for (Resource& resource : SettingReader(guest, setting).read()) {
                // Pending changes are applied at the next start.
                resource.is_active &=
                    section.kind == Kind::Current || section.kind == Kind::Pending;
                resources.push_back(std::move(resource));
            }
        }
    }
    for (const std::string_view line : config.ignored) {
        // Without a colon or a slash, it cannot be a mistyped reference to a volume or device.
        if (line.find_first_of(":/") == std::string_view::npos) continue;
        resources.push_back({Resource::Kind::Unknown, line_label(guest.configuration, line),
                             std::string(trim(line))});
    }
    return resources;
}

std::vector<std::string> owned_volumes(const Guest& guest) {
    std::set<std::string> volumes;
    for (const Resource& resource : resources_of(guest)) {
        // A path, or a value that cannot be parsed, can still lead to a volume of the guest.
        const bool has_vmid = resource.name.find("-" + guest.id + "-disk-") != std::string::npos ||
                              resource.name.find("/images/" + guest.id + "/") != std::string::npos;
        if (has_vmid || (resource.kind == Resource::Kind::Volume && resource.is_disk())) {
            volumes.insert(resource.name);
        }
    }
    return {volumes.begin(), volumes.end()};
}

}  // namespace cfsgate::pve
