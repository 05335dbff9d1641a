# SPDX-License-Identifier: Apache-2.0
# A lab host sends no notification, even if it has the real module.
{ no warnings qw(once prototype redefine); *Proxmox::RS::Notify::send = sub { }; }
1;
