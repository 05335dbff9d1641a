// SPDX-License-Identifier: Apache-2.0
#include "store/pve/json_references.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "store/base/json.h"
#include "store/pve/text.h"

namespace cfsgate::pve {
namespace {

using Json = nlohmann::ordered_json;

/// The values at a path of keys, in which "*" stands for every key.
std::vector<Json*> select_values(Json& root, std::string_view path) {
    std::vector<Json*> selected{&root};
    for (const std::string_view key : split_words(path, "/")) {
        std::vector<Json*> below;
        for (Json* const parent : selected) {
            if (!parent->is_object()) continue;
            for (auto child = parent->begin(); child != parent->end(); ++child) {
                if (key == "*" || child.key() == key) below.push_back(&*child);
            }
        }
        selected = std::move(below);
    }
    return selected;
}

/// Calls `update` for each member, which may change its key and value, or return false to delete it.
void update_members(Json& object, const std::function<bool(std::string&, Json&)>& update) {
    if (!object.is_object()) return;
    Json updated = Json::object();
    for (auto member = object.begin(); member != object.end(); ++member) {
        std::string key = member.key();
        if (!update(key, *member)) continue;
        // A renamed member replaces a stale one that already has the new name.
        if (key != member.key() || !updated.contains(key)) updated[key] = std::move(*member);
    }
    object = std::move(updated);
}

class JsonEditor {
public:
    JsonEditor(const ReferenceEdit& edit, EditedFile& result) : edit_(edit), result_(result) {}

    void edit_running_config(Json& root) {
        for (const std::string part : {"zones", "controllers", "fabrics"}) {
            const FileRule* const rule = find_file_rule("sdn/" + part + ".cfg");
            for (Json* const entries : select_values(root, part + "/ids")) {
                update_members(*entries, [&](std::string& id, Json& entry) {
                    const bool stays = std::all_of(
                        rule->fields.begin(), rule->fields.end(),
                        [&](const Field& field) { return edit_field(field, id, entry); });
                    if (!stays) result_.deleted.push_back({id, id});
                    return stays;
                });
            }
        }
    }

    void rename_in_manager_status(Json& root) {
        for (const char* const path :
             {"master_node", "node_status", "node_request", "service_status/*/node",
              "service_status/*/target", "service_status/*/maintenance_node",
              "service_status/*/failed_nodes"}) {
            for (Json* const value : select_values(root, path)) edit_names(*value);
        }
    }

    void release_addresses(Json& root) {
        for (Json* const addresses : select_values(root, "zones/*/subnets/*/ips")) {
            update_members(*addresses, [&](std::string& address, Json& lease) {
                const auto vmid = lease.find("vmid");
                if (vmid == lease.end()) return true;
                const std::string name =
                    vmid->is_string() ? vmid->get<std::string>() : vmid->dump();
                if (!edit_.names.contains(name)) return true;
                result_.deleted.push_back({"", "address " + address});
                return false;
            });
        }
    }

private:
    /// Edits a list, an array, or an object whose keys are names. Returns false, and changes
    /// nothing, if no name would be left.
    bool edit_names(Json& value) {
        Json edited = value;
        const auto update = [&](std::string& name) {
            if (!edit_.names.contains(name)) return true;
            name = edit_.new_name;
            return !edit_.is_removal();
        };
        if (value.is_object()) {
            update_members(edited, [&](std::string& name, Json&) { return update(name); });
        } else if (value.is_array()) {
            edited.clear();
            for (Json item : value) {
                if (!item.is_string() || update(item.get_ref<std::string&>())) edited += item;
            }
        } else if (value.is_string()) {
            edited = edited_list(value.get<std::string>());
        }
        const bool is_empty =
            edited.is_string() ? edited.get_ref<const std::string&>().empty() : edited.empty();
        if (edited != value && is_empty) return false;
        value = std::move(edited);
        return true;
    }

    std::string edited_list(const std::string& list) const {
        const auto matches = [&](std::string_view name) { return edit_.names.contains(name); };
        const auto items = split_list(list);
        if (std::none_of(items.begin(), items.end(), matches)) return list;
        if (edit_.is_removal()) return without_items(list, matches);
        TextEditor editor(list);
        for (const std::string_view item : items) {
            if (matches(item)) editor.replace(item, edit_.new_name);
        }
        return editor.result();
    }

    /// Returns false if the entry is to be deleted.
    bool edit_field(const Field& field, std::string& id, Json& entry) {
        if (!entry.is_object()) return true;
        if (field.form == Field::Form::FabricNodeId) {
            const std::size_t separator = id.find('_');
            if (separator == std::string::npos) return true;
            if (!edit_.names.contains(id.substr(separator + 1))) return true;
            if (edit_.is_removal()) return false;
            id = id.substr(0, separator + 1) + edit_.new_name;
            if (entry.contains("id")) entry["id"] = id;
            return true;
        }
        const auto value = entry.find(std::string(field.key));
        if (value == entry.end()) return true;
        if (field.form == Field::Form::Property) {
            // Applying the SDN configuration regenerates these from the edited section config.
            const std::string text = value->dump();
            if (std::any_of(edit_.names.begin(), edit_.names.end(),
                            [&](const std::string& name) { return has_word(text, name); })) {
                result_.remaining.push_back({id, id + " (" + std::string(field.key) + ")"});
            }
            return true;
        }
        if (edit_names(*value)) return true;
        if (field.if_last == Field::IfLast::DeleteKey) entry.erase(value);
        if (field.if_last == Field::IfLast::Keep) result_.remaining.push_back({id, id});
        return field.if_last != Field::IfLast::DeleteEntry;
    }

    const ReferenceEdit& edit_;
    EditedFile& result_;
};

}  // namespace

Result<EditedFile> edit_json_references(Syntax syntax, std::string_view text,
                                        const ReferenceEdit& edit) {
    EditedFile result{std::string(text)};
    const bool is_ipam = syntax == Syntax::IpamState;
    if (edit.object != (is_ipam ? Object::Guest : Object::Node)) return result;
    // The HA manager forgets a removed node after an hour.
    if (syntax == Syntax::ManagerStatus && edit.is_removal()) return result;
    if (is_ipam && !edit.is_removal()) return result;
    // Copying and printing JSON recurse once per level.
    constexpr int kDepthMax = 32;
    bool is_too_deep = false;
    const auto limit_depth = [&](int depth, Json::parse_event_t, Json&) {
        is_too_deep = is_too_deep || depth > kDepthMax;
        return !is_too_deep;
    };
    const Json before = Json::parse(text, limit_depth, false);
    if (is_too_deep || !before.is_object()) {
        return fail(Errno::Invalid, "not a valid JSON object; restore an earlier version");
    }
    Json after = before;
    JsonEditor editor(edit, result);
    if (syntax == Syntax::SdnRunningConfig) editor.edit_running_config(after);
    if (syntax == Syntax::ManagerStatus) editor.rename_in_manager_status(after);
    if (is_ipam) editor.release_addresses(after);
    if (after != before) {
        result.text = after.dump().append(text.substr(text.find_last_not_of(kWhitespace) + 1));
    }
    return result;
}

bool has_ipam_subnet(std::string_view database, std::string_view id) {
    const auto parts = split_fields(id, '-');
    if (parts.size() != 3) return false;
    const std::string network = std::string(parts[1]) + "/" + std::string(parts[2]);
    const auto entry =
        nlohmann::json::json_pointer("/zones") / std::string(parts[0]) / "subnets" / network;
    return parse_json(database).contains(entry);
}

}  // namespace cfsgate::pve
