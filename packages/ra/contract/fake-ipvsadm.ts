/** A stand-in for ipvsadm, for tests without an IPVS kernel. It keeps the table and a log of all commands in `directory`. */
export const fakeIpvsadm = (directory: string): string => String.raw`#!/bin/sh
cd "${directory}" && touch table commands || exit 1
case $1 in
-S) cat table ;;
-R)
	while read -r action flag service rest; do
		[ -n "$action" ] || continue
		echo "$action $flag $service $rest" >>commands
		case $rest in *roundrobin*) echo 'Scheduler not found' >&2 && exit 2 ;; esac
		case $service in nowhere*) echo 'illegal virtual server address' >&2 && exit 2 ;; esac
		set -- $rest
		# Only NAT can change the port.
		case $rest in *' -g'*) rest="-r $(echo "$2" | cut -d: -f1):$(echo "$service" | cut -d: -f2) $3 $4 $5" ;; esac
		case $action in
		-D) grep -vF " $flag $service " table ;;
		-E) grep -vF -e "-A $flag $service " table ;;
		-d | -e) grep -vF -e "-a $flag $service -r $2 " table ;;
		*) cat table ;;
		esac >table.new
		case $action in -A | -E) echo "-A $flag $service $rest" ;; -a | -e) echo "-a $flag $service $rest" ;; esac >>table.new
		LC_ALL=C sort table.new >table.sorted && mv table.sorted table
	done
	;;
*) echo "$*" >>commands ;;
esac
`;
