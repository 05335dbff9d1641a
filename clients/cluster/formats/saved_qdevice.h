// SPDX-License-Identifier: Apache-2.0
// The settings of a suspended QDevice, as they are kept in the cluster file system.
#pragma once

#include <string>

#include "store/base/result.h"

namespace cfsgate::clients {

namespace saved_qdevice {
inline constexpr const char* kDirectory = "priv/qdevice";
/// The last corosync.conf with the QDevice. Exists only while it is suspended.
inline constexpr const char* kConfiguration = "priv/qdevice/corosync.conf";
/// These two remain after it is restored, for the node that is joining.
inline constexpr const char* kAuthority = "priv/qdevice/qnetd-cacert.crt";
inline constexpr const char* kKeys = "priv/qdevice/cluster.p12";
}  // namespace saved_qdevice

/// The next version of `text`, with the device section of `saved` and all its options. With lms,
/// the device's votes follow the node count. Errors: Invalid; NotFound, if `saved` has no device.
Result<std::string> with_saved_device(const std::string& text, const std::string& saved);

}  // namespace cfsgate::clients
