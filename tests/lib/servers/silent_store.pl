#!/usr/bin/perl
# A store that demands a login and then stops answering: it refuses every request that has no
# token, and never answers a request whose path matches the pattern. Prints its URL when it listens.
# Creates the file `unanswered` when such a request has arrived.
#
#	silent_store.pl PATTERN [BODY]
#
# With BODY, it answers the matching requests instead, with status 200 and that body.
use strict;
use warnings;
use IO::Socket::INET;

my $server = IO::Socket::INET->new(LocalAddr => '127.0.0.1', Listen => 16) or die "listen: $!";
my @unanswered;

$| = 1;
print 'http://127.0.0.1:', $server->sockport, "\n";
while (my $client = $server->accept) {
	my $status = '400 Bad Request';
	my $body = '{"code":3,"message":"etcdserver: user name is empty"}';

	sysread($client, my $request, 65536) or next;
	my $is_match = $request =~ /^POST \S*$ARGV[0]/;
	if ($is_match && defined $ARGV[1]) {
		($status, $body) = ('200 OK', $ARGV[1]);
	} elsif ($is_match) {
		push @unanswered, $client;
		open(my $marker, '>', 'unanswered') or die "unanswered: $!";
		next;
	}
	print $client "HTTP/1.1 $status\r\nConnection: close\r\nContent-Length: ",
		length($body), "\r\n\r\n", $body;
	close $client;
}
