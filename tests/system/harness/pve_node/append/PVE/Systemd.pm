# SPDX-License-Identifier: Apache-2.0
# A lab host has no systemd and no D-Bus, so guests run without a scope.
{ no warnings 'redefine'; *enter_systemd_scope = sub { 1 }; *wait_for_unit_removed = sub :prototype($;$) { 1 }; *is_unit_active = sub :prototype($;$) { 0 }; }
1;
