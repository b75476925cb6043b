# unmount-in-namespaces.pl MAJOR:MINOR DEVICE_NUMBER NAMESPACE...: unmounts a device in other mount namespaces.
#
# The files of such a namespace are untrusted, so nothing may be executed or loaded after entering one. This is Perl because a shell
# cannot call setns(2), and "umount --namespace" reads the mount table from the namespace's own /proc.
use strict;
use Config;

my %system_calls = (x86_64 => [308, 166], aarch64 => [268, 39]);
my $CLONE_NEWNS = 0x20000;
my ($MNT_DETACH, $UMOUNT_NOFOLLOW) = (2, 8);

my ($device, $device_number, @paths) = @ARGV;
my ($architecture) = split /-/, $Config{archname};
my ($setns, $umount2) = @{ $system_calls{$architecture} or die "cannot unmount in other namespaces on $architecture\n" };
@INC = ();

sub identity { return join ':', (stat $_[0])[0, 1] }

sub mount_points {
	open my $table, '<', 'self/mountinfo' or die "cannot read the mount table: $!\n";
	my @points = map { $_->[4] } grep { $_->[2] eq $device } map { [split / /] } <$table>;
	s/\\([0-7]{3})/chr oct $1/ge for @points;
	return reverse @points;
}

opendir my $proc, '/proc' or die "cannot open /proc: $!\n";
open my $home, '<', '/proc/self/ns/mnt' or die "cannot open the mount namespace: $!\n";

sub enter { return syscall($setns, fileno $_[0], $CLONE_NEWNS) == 0 }

for my $path (@paths) {
	# Its last process may have exited.
	open my $namespace, '<', $path or next;
	next if identity($namespace) eq identity($home);
	enter($namespace) or warn("cannot enter $path: $!\n"), next;
	chdir $proc or die "cannot return to /proc: $!\n";
	for my $point (mount_points()) {
		# Another file system may cover this one, and must stay.
		next if (lstat $point)[0] != $device_number;
		syscall($umount2, $point, $MNT_DETACH | $UMOUNT_NOFOLLOW) == 0 or warn "cannot unmount the volume in $path: $!\n";
	}
	enter($home) or die "cannot return to the original mount namespace: $!\n";
}
