# SPDX-License-Identifier: Apache-2.0
# A lab host has no cgroups for guests.
{ no warnings 'redefine'; *get_memory_stat = sub { { mem => 0, swap => 0 } };
  *get_pressure_stat = sub { +{ map { $_ => { some => { avg10 => 0 }, full => { avg10 => 0 } } } qw(cpu io memory) } }; }
1;
