#!/usr/bin/perl
# SPDX-License-Identifier: Apache-2.0
# Reads a JSON list of [PATH, TEXT] pairs, and prints what Proxmox VE's own parser makes of each, as
# a list of {"value": ..., "warnings": [...]}. PATH is relative to /etc/pve.
use strict;
use warnings;

use JSON;
use PVE::Cluster;

my %parsers;

BEGIN {
    no warnings 'redefine';
    *PVE::Cluster::cfs_register_file = sub { $parsers{ $_[0] } = $_[1] };
}

use PVE::AccessControl;
use PVE::HA::Config;
use PVE::HA::FenceConfig;
use PVE::HA::Rules::NodeAffinity;
use PVE::Job::Registry;
use PVE::Mapping::Dir;
use PVE::Mapping::PCI;
use PVE::Mapping::USB;
use PVE::Network::SDN;
use PVE::ReplicationConfig;
use PVE::Storage;
use PVE::VZDump::JobBase;

{
    # Without this, the resource types load the entire API.
    local $ENV{PVE_GENERATING_DOCS} = 1;
    require PVE::HA::Resources::PVEVM;
}
PVE::HA::Resources::PVEVM->register();
PVE::HA::Resources->init();
PVE::HA::Rules::NodeAffinity->register();
PVE::HA::Rules->init(property_isolation => 1);
PVE::VZDump::JobBase->register();
PVE::Job::Registry->init();
$parsers{'jobs.cfg'} = sub { PVE::Job::Registry->parse_config(@_) };

my $json = JSON->new->canonical->allow_blessed;
my @results;
for my $file (@{ $json->decode(join('', <STDIN>)) }) {
    my ($path, $text) = @$file;
    my $parser = $parsers{$path} or die "no parser for $path\n";
    my @warnings;
    local $SIG{__WARN__} = sub { push @warnings, $_[0] };
    my $value = $parser->("/etc/pve/$path", $text);
    # Both are hashes of the text.
    delete $value->{digest};
    delete $_->{id} for @{ $value->{jobs} // [] };
    push @results, { value => $value, warnings => \@warnings };
}
print $json->encode(\@results);
