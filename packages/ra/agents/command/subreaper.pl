# subreaper.pl STATUS_FILE COMMAND...: runs the command, adopts its orphaned descendants, and exits after the last one.
#
# STATUS_FILE exists once the command has ended. This is Perl because a shell cannot call prctl(2), and a Node.js process
# for each resource would use ten times the memory.
use strict;
use Config;

my %prctl = (x86_64 => 157, aarch64 => 167);
my $PR_SET_CHILD_SUBREAPER = 36;

my ($status_file, @command) = @ARGV;
my ($architecture) = split /-/, $Config{archname};
$prctl{$architecture} && syscall($prctl{$architecture}, $PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == 0
	or warn "warning: no subreaper is available, so a stop may miss processes started with su or sudo\n";

my $child = fork() // die "cannot fork: $!\n";
if ($child == 0) {
	# A shell ignores these signals in its background jobs.
	$SIG{INT} = $SIG{QUIT} = 'DEFAULT';
	exec @command or die "cannot run $command[0]: $!\n";
}

$SIG{TERM} = 'IGNORE';
while ((my $ended = wait) > 0) {
	next if $ended != $child;
	open my $status, '>>', $status_file or die "cannot write $status_file: $!\n";
}
