# SPDX-License-Identifier: Apache-2.0
# Stand-ins for Proxmox VE's compiled Perl modules. boot.sh makes each package loadable by its name.
# No user has a second factor, no notification is sent, and there is no subscription, SDN or Ceph.
# boot.sh omits Proxmox::RS::Notify if the real module is installed.
use strict;

package PVE::RADOS { sub new { die "Ceph is not available in the test lab\n" } }
package PVE::RS::Firewall::SDN { sub config { undef } }
package PVE::RS::NVML { }
package PVE::RS::OCI { }
package PVE::RS::OpenId { }
package PVE::RS::ResourceScheduling::Dynamic { }
package PVE::RS::ResourceScheduling::Static { }
package PVE::RS::SDN { }
package PVE::RS::SDN::Fabrics {
    sub config { bless {} }
    sub running_config { bless {} }
    sub status { {} }
    sub to_sections { +{} }
    sub list_all { ({}, {}) }
    sub enabled_daemons { [] }
    sub get_interfaces_etc_network_config { '' }
    sub get_wireguard_raw_config { +{} }
    sub to_raw { '' }
    sub AUTOLOAD { undef }
}
package PVE::RS::SDN::PrefixLists {
    sub config { bless {} }
    sub running_config { bless {} }
    sub to_sections { +{} }
    sub list { +{} }
    sub to_raw { '' }
}
package PVE::RS::SDN::RouteMaps {
    sub config { bless {} }
    sub running_config { bless {} }
    sub to_sections { +{} }
    sub list { +{} }
    sub to_raw { '' }
}
package PVE::RS::SDN::WireGuard::PrivateKeys {
    sub config { bless {} }
    sub cleanup { 0 }
    sub to_raw { '' }
}
package PVE::RS::TFA {
    sub new { bless { raw => $_[1] } }
    sub write { $_[0]->{raw} // '{}' }
    sub users { [] }
    sub api_list_tfa { [] }
    sub api_list_user_tfa { [] }
    sub AUTOLOAD { undef }
}
package Proxmox::RS::APT::Repositories { }
package Proxmox::RS::CalendarEvent {
    sub new { bless {} }
    sub compute_next_event { (int($_[1] / 60) + 1) * 60 }
}
package Proxmox::RS::Notify {
    sub parse_config { bless {} }
    sub AUTOLOAD { undef }
}
package Proxmox::RS::SharedCache {
    sub new { bless {} }
    sub get_last { [] }
    sub AUTOLOAD { undef }
}
package Proxmox::RS::Subscription {
    sub read_subscription { undef }
    sub get_hardware_address_candidates { [['ssh', '0' x 32]] }
}
1;
