#!/usr/bin/perl
# An HTTP server that keeps connections open. Once the file `closed` exists, it closes its listener
# but continues to answer on existing connections, as a server does while it drains.
#
#	keep_alive.pl PORT
use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;

my $listener = IO::Socket::INET->new(LocalAddr => "127.0.0.1:$ARGV[0]", Listen => 8, ReuseAddr => 1)
	or die "listen: $!";
my $sockets = IO::Select->new($listener);
while (1) {
	for my $socket ($sockets->can_read(0.05)) {
		if ($listener && $socket == $listener) {
			$sockets->add(scalar $listener->accept);
		} elsif (sysread($socket, my $request, 4096)) {
			syswrite($socket, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
		} else {
			$sockets->remove($socket);
		}
	}
	if ($listener && -e 'closed') {
		$sockets->remove($listener);
		close($listener);
		undef $listener;
	}
	select(undef, undef, undef, 0.05) if $sockets->count == 0;
}
