# SPDX-License-Identifier: Apache-2.0
# Appended to the QMP module of a lab host: Debian's QEMU lacks the commands that bracket a snapshot without memory.
{ no warnings 'redefine'; my $real = \&mon_cmd;
  *mon_cmd = sub { $_[1] =~ /^(savevm-(start|end)|query-savevm|query-backup)$/ ? {} : $real->(@_) }; }
1;
