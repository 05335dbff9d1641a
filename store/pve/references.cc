// SPDX-License-Identifier: Apache-2.0
#include "store/pve/references.h"

#include <algorithm>
#include <utility>

#include "store/pve/ceph_config.h"
#include "store/pve/json_references.h"
#include "store/pve/property_string.h"
#include "store/pve/section_config.h"
#include "store/pve/storage_config.h"
#include "store/pve/text.h"
#include "store/pve/user_config.h"
#include "store/pve/vzdump_cron.h"

namespace cfsgate::pve {
namespace {

/// The part of a list item or section name that names the object.
std::string_view name_in(std::string_view item, Field::Form form) {
    switch (form) {
        case Field::Form::List: return item.substr(0, item.find(':'));
        case Field::Form::ResourceList: return item.substr(item.find(':') + 1);
        case Field::Form::JobId: return item.substr(0, item.find('-'));
        case Field::Form::FabricNodeId: {
            const std::size_t separator = item.find('_');
            return item.substr(separator == std::string_view::npos ? item.size() : separator + 1);
        }
        case Field::Form::Property:
        case Field::Form::SectionName: break;
    }
    return item;
}

/// One occurrence of a field: a line of a section, or an argument of a cron job.
struct Occurrence {
    std::string_view value;
    std::string_view text;  ///< what to erase with the value
};

class FileEditor {
public:
    FileEditor(const FileRule& rule, std::string_view text, const ReferenceEdit& edit)
        : rule_(rule), text_(text), edit_(edit), editor_(text) {}

    Result<EditedFile> run() && {
        switch (rule_.syntax) {
            case Syntax::Sections: CFSGATE_TRY(edit_sections(Headers::TypeAndName)); break;
            case Syntax::MappingSections: CFSGATE_TRY(edit_sections(Headers::NameOnly)); break;
            case Syntax::VzdumpCron: CFSGATE_TRY(edit_cron_jobs()); break;
            case Syntax::UserConfig: edit_user_config(); break;
            case Syntax::FenceConfig:
            case Syntax::AuthorizedKeys:
            case Syntax::KnownHosts: edit_lines(); break;
            case Syntax::CephConfig: report_ceph(); break;
            case Syntax::Opaque:
                if (edit_.object == Object::Node) report_lines(split_lines(text_));
                break;
            case Syntax::SdnRunningConfig:
            case Syntax::IpamState:
            case Syntax::ManagerStatus: return edit_json_references(rule_.syntax, text_, edit_);
        }
        result_.text = editor_.result();
        return std::move(result_);
    }

private:
    bool matches(std::string_view name) const { return edit_.names.contains(name); }

    bool mentions(std::string_view text) const {
        return std::any_of(edit_.names.begin(), edit_.names.end(),
                           [&](const std::string& name) { return has_word(text, name); });
    }

    tl::unexpected<Error> unclear(std::string_view part, const std::string& why) const {
        return fail(Errno::Invalid, line_label(text_, part) + ": " + why);
    }

    void report_lines(const std::vector<std::string_view>& lines) {
        for (const std::string_view line : lines) {
            if (mentions(line)) result_.remaining.push_back({"", line_label(text_, line)});
        }
    }

    /// Renames `name`, or erases `entry` if this is a removal.
    void edit_entry(std::string_view name, std::string_view entry) {
        if (!matches(name)) return;
        editor_.replace(edit_.is_removal() ? entry : name, edit_.new_name);
    }

    /// Returns false, and changes nothing, if no item would be left.
    bool edit_list(std::string_view list, Field::Form form) {
        const auto is_match = [&](std::string_view item) { return matches(name_in(item, form)); };
        const auto items = split_list(list);
        if (std::none_of(items.begin(), items.end(), is_match)) return true;
        if (edit_.is_removal()) {
            const std::string rest = without_items(list, is_match);
            if (!rest.empty()) editor_.replace(list, rest);
            return !rest.empty();
        }
        for (const std::string_view item : items) {
            if (is_match(item)) editor_.replace(name_in(item, form), edit_.new_name);
        }
        return true;
    }

    /// Returns false if the field would lose its last reference; the caller decides what happens.
    Result<bool> edit_field(const Field& field, const std::vector<Occurrence>& occurrences) {
        std::vector<std::string_view> emptied;
        for (const Occurrence& one : occurrences) {
            std::string_view list = one.value;
            if (field.form == Field::Form::Property && mentions(list)) {
                // Only `fleecing` has a default key.
                const auto parsed =
                    parse_property_string(list, field.key == "fleecing" ? "enabled" : "");
                if (!parsed) return unclear(one.value, parsed.error().detail + "; correct it");
                list = parsed->value(field.property);
            }
            if (!edit_list(list, field.form)) emptied.push_back(one.text);
        }
        const bool is_last = !emptied.empty() && emptied.size() == occurrences.size();
        if (is_last && field.if_last != Field::IfLast::DeleteKey) return false;
        for (const std::string_view part : emptied) editor_.erase(part);
        return true;
    }

    Result<bool> edit_section_field(const Section& section, Field field) {
        if (field.key.empty()) {
            const std::string_view name = name_in(section.name, field.form);
            if (matches(name) && !edit_.is_removal()) editor_.replace(name, edit_.new_name);
            return !matches(name) || !edit_.is_removal();
        }
        std::vector<Occurrence> occurrences;
        bool is_mentioned = false;
        for (const Property& property : section.properties) {
            if (property.key != field.key) continue;
            occurrences.push_back({property.value, property.line});
            is_mentioned = is_mentioned || mentions(property.value);
        }
        if (!is_mentioned) return true;
        if (!section.stray_header.empty()) return missing_empty_line(section);
        if (occurrences.size() > 1 && field.form != Field::Form::Property) {
            return unclear(occurrences[1].text,
                           "duplicate key '" + std::string(field.key) + "'; delete one of them");
        }
        if (rule_.path == kStorageFile && section.name == kLocalStorage) {
            field.if_last = Field::IfLast::DeleteKey;  // Proxmox VE ignores its node list
        }
        return edit_field(field, occurrences);
    }

    tl::unexpected<Error> missing_empty_line(const Section& section) const {
        if (section.stray_header.ends_with("\r\n")) {
            return unclear(section.stray_header,
                           "Proxmox VE reads this header as part of the previous section; convert "
                           "the file's CRLF line endings to LF");
        }
        return unclear(section.stray_header,
                       "Proxmox VE reads this header as part of the previous section; insert an "
                       "empty line before it");
    }

    Status edit_sections(Headers headers) {
        const SectionConfig config = parse_section_config(text_, headers);
        for (const Section& section : config.sections) {
            bool deletes = false;
            bool remains = false;
            for (const Field& field : rule_.fields) {
                if (field.object != edit_.object) continue;
                if (CFSGATE_TRY(edit_section_field(section, field))) continue;
                const bool keeps =
                    field.if_last == Field::IfLast::Keep || edit_.keep.contains(section.name);
                (keeps ? remains : deletes) = true;
            }
            if (!deletes && !remains) continue;
            (deletes ? result_.deleted : result_.remaining)
                .push_back({std::string(section.name), std::string(trim(section.header))});
            if (!deletes) continue;
            if (!section.stray_header.empty()) return missing_empty_line(section);
            // Deleting one of two definitions could activate the other.
            if (std::count_if(config.sections.begin(), config.sections.end(),
                              [&](const Section& one) { return one.name == section.name; }) > 1) {
                return unclear(section.header, "'" + std::string(section.name) +
                                                   "' is defined twice; delete one definition");
            }
            editor_.erase(section.text);
        }
        if (has_field()) report_lines(config.ignored);
        return {};
    }

    bool has_field() const {
        return std::any_of(rule_.fields.begin(), rule_.fields.end(),
                           [&](const Field& field) { return field.object == edit_.object; });
    }

    Status edit_cron_jobs() {
        const CronFile file = parse_vzdump_cron(text_);
        for (const CronJob& job : file.jobs) {
            for (const Field& field : rule_.fields) {
                if (field.object != edit_.object) continue;
                std::vector<Occurrence> occurrences;
                for (const CronJob::Argument& one : job.arguments) {
                    if (one.option == field.key) occurrences.push_back({one.value, one.text});
                }
                if (CFSGATE_TRY(edit_field(field, occurrences))) continue;
                const bool deletes = field.if_last == Field::IfLast::DeleteEntry;
                if (deletes) editor_.erase(job.line);
                (deletes ? result_.deleted : result_.remaining)
                    .push_back({"", "the job on " + line_label(text_, job.line)});
            }
        }
        if (has_field()) report_lines(file.ignored);
        return {};
    }

    void edit_user_config() {
        if (edit_.object == Object::HaGroup) return;
        const std::string_view root = edit_.object == Object::Node    ? "nodes"
                                      : edit_.object == Object::Guest ? "vms"
                                                                      : "storage";
        const UserConfig config = parse_user_config(text_);
        for (const AclRecord& acl : config.acls) {
            if (acl.path.size() >= 2 && acl.path[0] == root) edit_entry(acl.path[1], acl.line);
        }
        for (const PoolRecord& pool : config.pools) {
            if (edit_.object == Object::Node) break;
            const std::string_view list =
                edit_.object == Object::Guest ? pool.guests : pool.storages;
            if (!edit_list(list, Field::Form::List)) editor_.erase(list);
        }
        report_lines(config.ignored);
    }

    void edit_lines() {
        if (edit_.object != Object::Node) return;
        for (const std::string_view line : split_lines(text_)) {
            const auto words = split_words(line);
            if (words.size() < 3 || words[0].starts_with('#')) continue;
            const auto edit_word = [&](std::string_view word, std::string_view prefix) {
                if (word.starts_with(prefix)) edit_entry(word.substr(prefix.size()), line);
            };
            if (rule_.syntax == Syntax::FenceConfig) {
                if (words[0] == "connect") edit_word(words[2], "node=");
            } else if (rule_.syntax == Syntax::AuthorizedKeys) {
                edit_word(words.back(), "root@");
            } else if (!words[0].starts_with('@') &&
                       !edit_list(words[0], Field::Form::SectionName)) {
                editor_.erase(line);
            }
        }
    }

    void report_ceph() {
        if (edit_.object != Object::Node) return;
        const CephSections config = parse_ceph_config(text_);
        for (const std::string& node : edit_.names) {
            for (std::string& place : ceph_references(config, node)) {
                result_.remaining.push_back({"", std::move(place)});
            }
        }
    }

    const FileRule& rule_;
    std::string_view text_;
    const ReferenceEdit& edit_;
    TextEditor editor_;
    EditedFile result_;
};

}  // namespace

Result<EditedFile> edit_references(std::string_view path, std::string_view text,
                                   const ReferenceEdit& edit) {
    const FileRule* const rule = find_file_rule(path);
    const bool is_mentioned =
        std::any_of(edit.names.begin(), edit.names.end(), [&](const std::string& name) {
            return to_lower(text).find(to_lower(name)) != std::string::npos;
        });
    if (rule == nullptr || !is_mentioned) return EditedFile{std::string(text)};
    auto edited = FileEditor(*rule, text, edit).run();
    if (edited) return edited;
    return fail(Errno::Invalid, "cannot edit " + std::string(path) + ": " + edited.error().detail);
}

}  // namespace cfsgate::pve
