# Shared by the recording agents. /run/parity is a directory that the test and all machines can see.

# record AGENT ACTION [INPUT]: saves the call with its environment, and then runs the test's hook for it, if there is one.
record() {
	read -r node </proc/sys/kernel/hostname
	call=$(date +%s%3N),$node,$1,$2,$$
	{
		printf '%s\0' "${3-}"
		cat /proc/$$/environ
	} >"/run/parity/incoming/$call"
	mv "/run/parity/incoming/$call" /run/parity/calls/
	for hook in "/run/parity/hooks/$1 $2" "/run/parity/hooks/$1 $2 $node"; do
		[ ! -e "$hook" ] || . "$hook"
	done
}
