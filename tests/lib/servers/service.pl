#!/usr/bin/perl
# A service that sends systemd readiness and watchdog notifications while the file `alive` exists.
# It exits with its parent. NOTIFY_EXTRA is appended to each message.
use strict;
use warnings;
use Socket;

socket(my $fd, AF_UNIX, SOCK_DGRAM, 0) or die "socket: $!";
(my $name = $ENV{NOTIFY_SOCKET}) =~ s/^@/\0/;
my $message = "READY=1\nWATCHDOG=1\n" . ($ENV{NOTIFY_EXTRA} // '');
my $parent = getppid;
while (getppid == $parent) {
	send($fd, $message, 0, sockaddr_un($name)) if -e 'alive';
	select(undef, undef, undef, 0.05);
}
