# Relays connections, and makes each end see version 99 of the protocol.
#
#	perl other_version.pl FROM TO OFFSET
#
# FROM and TO are HOST:PORT or the path of a Unix socket. OFFSET is the position of the version byte
# in each direction, or "member" for a hello of lib/net/peer/frame.h, which also has a checksum.
# With "step", FROM and TO are @NAME, the abstract sockets of a run of once(1).
# Prints a line when it is listening.
use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;
use IO::Socket::UNIX;

my ($from, $to, $offset) = @ARGV;
s/^@/\0/ for $from, $to;

# A step and its run exchange secrets before their first messages.
my $versioned_piece = 0;
($versioned_piece, $offset) = (1, 4) if $offset eq 'step';

sub crc32c {
	my $crc = 0xffffffff;
	for my $byte (unpack 'C*', $_[0]) {
		$crc ^= $byte;
		$crc = $crc >> 1 ^ ($crc & 1 ? 0x82f63b78 : 0) for 1 .. 8;
	}
	return $crc ^ 0xffffffff;
}

# Return the first bytes of a stream with the version replaced. Programs write them in one piece.
sub replace_version {
	my ($bytes) = @_;
	if ($offset ne 'member') {
		substr($bytes, $offset, 1) = chr 99;
	} elsif ($bytes =~ /^\0...\x01hfpx/s) {
		my $size = 5 + unpack 'N', $bytes;
		substr($bytes, 9, 2) = pack 'n', 99;
		substr($bytes, $size, 4) = pack 'N', crc32c("\0" x 8 . substr $bytes, 0, $size);
	}
	return $bytes;
}

sub relay {
	my ($client) = @_;
	my $server = $to =~ m{/|\0} ? IO::Socket::UNIX->new(Peer => $to) : IO::Socket::INET->new($to);
	return if !$server;
	my $open = IO::Select->new($client, $server);
	my %pieces;
	while (my @ready = $open->can_read) {
		for my $in (@ready) {
			my $out = $in == $client ? $server : $client;
			if (sysread $in, my $bytes, 65536) {
				$bytes = replace_version($bytes) if $pieces{$in}++ == $versioned_piece;
				syswrite $out, $bytes;
			} else {
				shutdown $out, 1;
				$open->remove($in);
			}
		}
	}
}

my $listener = $from =~ m{/|\0}
	? IO::Socket::UNIX->new(Local => $from, Listen => 8)
	: IO::Socket::INET->new(LocalAddr => $from, Listen => 8, ReuseAddr => 1);
die "cannot listen on $from: $!" if !$listener;
$SIG{PIPE} = $SIG{CHLD} = 'IGNORE';
syswrite STDOUT, "listening\n";
while (my $client = $listener->accept) {
	next if fork;
	relay($client);
	exit;
}
