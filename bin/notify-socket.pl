# Connects to systemd's socket for readiness, which Node cannot do, and then becomes the command in its arguments.
# It must never fork: systemd listens only to the process that it started.
use strict;
use Socket;

$^F = 1023; # descriptors up to this number stay open across exec

# A leading @ marks an abstract name. Every byte of such an address counts, so the padding is cut off.
my $path = $ENV{NOTIFY_SOCKET} =~ s/^@/\0/r;
my $address = substr(pack_sockaddr_un($path), 0, 2 + length $path);
socket(my $socket, AF_UNIX, SOCK_DGRAM, 0);
$ENV{SYNOD_NOTIFY_FD} = connect($socket, $address) ? fileno $socket : "";

exec @ARGV or die "$ARGV[0]: $!\n";
