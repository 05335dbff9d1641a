// SPDX-License-Identifier: Apache-2.0
#include "clients/cli/settings.h"

#include <filesystem>
#include <system_error>

#include "store/base/config_file.h"
#include "store/base/instance_file.h"

namespace cfsgate::clients {
namespace {

Result<Settings> read_settings(const std::string& file, bool required, Source source) {
    Settings settings;
    for (const ConfigEntry& entry : CFSGATE_TRY(read_config_with_defaults(file, required))) {
        Setting& setting = settings[entry.key];
        setting.values.push_back(entry.value);
        setting.origin = entry.location + ": " + entry.key;
        setting.source = source;
    }
    return settings;
}

}  // namespace

Result<Settings> configured_settings(const std::string& file) {
    return read_settings(file.empty() ? default_paths::kConfig : file, !file.empty(),
                         Source::ConfigFile);
}

Result<Settings> recorded_settings(const std::string& directory) {
    const std::string file = directory + "/" + kInstanceFile;
    std::error_code error;
    const bool is_recorded = std::filesystem::exists(file, error);
    if (error) return fail_posix(error.value(), file);
    Settings settings;
    if (is_recorded) settings = CFSGATE_TRY(read_settings(file, true, Source::InstanceFile));
    settings["state"] = Setting{{directory}, file, Source::InstanceFile};
    // If no daemon has run here, the default socket must not take the place of its own.
    settings.try_emplace("control", Setting{{directory + "/control"}, file, Source::InstanceFile});
    return settings;
}

Result<Settings> instance_settings(const std::string& instance) {
    if (instance.starts_with('.') || instance.find('/') != std::string::npos) {
        return recorded_settings(instance);
    }
    const std::string file =
        std::filesystem::path(default_paths::kConfig).replace_filename(instance + ".conf");
    std::error_code error;
    if (std::filesystem::exists(file, error)) return configured_settings(file);
    return fail(Errno::NotFound,
                "unknown instance " + instance + ": " + file +
                    " does not exist; to select a state directory, include a slash, as in ./" +
                    instance);
}

std::string setting_text(const Settings& settings, const Option& option) {
    const auto found = settings.find(option.file_key);
    return found == settings.end() ? option.initial : found->second.values.back();
}

}  // namespace cfsgate::clients
