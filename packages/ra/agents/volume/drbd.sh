# shellcheck shell=sh disable=SC2034,SC2154,SC2086 # the variables are shared, and the exit codes are numbers
# Reads DRBD's state, writes its configuration, and runs its tools. The differences between DRBD 8.4 and 9 are here and in disk.sh.

resource_file=/etc/drbd.d/$resource.res
newline='
'

# attempt DESCRIPTION COMMAND...: runs the command, and reports its output as the reason if it fails.
attempt() {
	description=$1
	shift
	output=$("$@" 2>&1 </dev/null) && return
	log "$output"
	refuse $OCF_ERR_GENERIC "cannot $description: ${output%%"$newline"*}"
}

# Sets `summary` to the cause in the `output` of drbdadm. That may follow a line about the file, and precedes the failed command.
summarize_failure() {
	summary=$(printf '%s\n' "$output" | awk '
		/^Command .* terminated with exit code|shared-secret|^[^ ]*:[0-9]+: in resource .*:$|^[[:space:]]*$/ { next }
		{ $1 = $1; text = text (text ? " " : "") $0 }
		END { print text ? substr(text, 1, 200) : "drbdadm has failed" }')
}

# Only a loaded module has a version. Without one, this assumes the version that the kernel includes.
is_drbd8() {
	read -r _ module_version _ 2>/dev/null </proc/drbd || return 0
	[ "${module_version%%.*}" = 8 ]
}

# "systemctl stop drbd" unloads the module.
load_module() {
	[ -e /proc/drbd ] || attempt 'load the kernel module drbd' modprobe drbd
}

# Reports to the system log. Neither a handler nor a successful monitor has another way to reach the operator.
warn() {
	logger -t systole-volume -p daemon.warning "$resource: $1" || log "$1"
}

# Sets DRBD's facts for decisions.sh, and `is_up`. Fails if the state cannot be read.
read_state() {
	is_up='' role=Secondary disk=Diskless connection=StandAlone replication=Off peer_role=Unknown peer_disk=DUnknown
	suspended=no size_kib=0 unsynced_kib=0 written_kib=0 read_kib=0 pending_requests=0 verifying='' withheld=''
	recall_proof
	[ -e /proc/drbd ] || return 0
	[ -d "$runtime" ] || command -v drbdsetup >/dev/null || return 0
	events=$(drbdsetup events2 --now --statistics "$resource" </dev/null)
	case $events in *'exists -') ;; *) refuse $OCF_ERR_GENERIC "cannot read the state of $resource from drbdsetup" || return ;; esac
	for word in $events; do
		case $word in *:*) ;; *) object=$word ;; esac
		case $object/$word in
		resource/role:*) role=${word#*:} is_up=yes ;;
		resource/suspended:*) suspended=${word#*:} ;;
		connection/connection:*) connection=${word#*:} ;;
		connection/role:*) peer_role=${word#*:} ;;
		device/disk:*) disk=${word#*:} ;;
		device/size:*) size_kib=${word#*:} ;;
		device/written:*) written_kib=${word#*:} ;;
		device/read:*) read_kib=${word#*:} ;;
		device/lower-pending:*) pending_requests=${word#*:} ;;
		peer-device/replication:Verify?) replication=Established verifying=yes ;;
		peer-device/replication:*) replication=${word#*:} ;;
		peer-device/peer-disk:*) peer_disk=${word#*:} ;;
		peer-device/out-of-sync:*) unsynced_kib=${word#*:} ;;
		esac
	done
	recall_withheld
}

# Sets the facts that the handlers need, without drbdsetup. DRBD 8.4 runs one such command at a time, and some of them wait for a
# handler: "verify" for the writes that it suspends, and "disconnect" and "down" for the resynchronization that it delays.
read_state_in_handler() {
	is_drbd8 || { read_state; return; }
	recall_proof
	read -r connection role disk peer_disk suspended written_kib unsynced_kib <<END
$(awk -v minor="$minor:" '
	{ gsub(/[a-z]+:|\//, " ") }
	facts { print facts, $3, $NF; exit }
	$1 == minor && NF > 2 { facts = $2 " " $3 " " $5 " " $6 " " ($NF ~ /^s/ ? "fencing" : "no") }' /proc/drbd)
END
	is_number "$unsynced_kib" && read -r device_sectors <"/sys/block/drbd$minor/size" || return
	size_kib=$((device_sectors / 2))
	case $connection in Connected | *Sync* | WFBitMap? | Verify? | Ahead | Behind) connection=Connected ;; esac
	recall_withheld
}

# Runs drbdadm on this volume's file alone, so that a mistake in another resource's file does not matter.
administer() {
	drbdadm -c "$runtime/drbd.conf" "$@" "$resource"
}

# change_state COMMAND [OPTION]: calls drbdsetup directly, which is faster than drbdadm.
change_state() {
	if is_drbd8; then drbdsetup "$1" "$minor" $2; else drbdsetup "$1" "$resource" $2; fi
}

# peer_command COMMAND [OPTION...]: calls drbdsetup for the device and its peer.
peer_command() {
	verb=$1
	shift
	if is_drbd8; then drbdsetup "$verb" "$minor" "$@"; else drbdsetup "$verb" "$resource" $((1 - own_index)) 0 "$@"; fi
}

# Sets `generations` to the four identifiers of the attached disk, or to nothing.
read_generations() {
	IFS=: read -r current base younger older _ <<END
$(peer_command get-gi </dev/null)
END
	generations=${older:+$current:$base:$younger:$older}
}

# Does what "drbdadm up" does, except for everything that needs an IP address.
bring_up() {
	administer new-resource && administer new-minor || return
	is_drbd8 || { administer new-peer && administer peer-device-options; } || return
	administer attach
}

# connect_peer [OPTION]
connect_peer() {
	is_drbd8 || [ -e "$runtime/has-path" ] || { administer new-path && : >"$runtime/has-path"; } || return
	administer connect "$@"
}

# DRBD refuses a peer whose configuration has another algorithm, or none. It is therefore set only on an established connection,
# which passes it on to the peer, and both sides clear it when that connection has ended.
set_verify_algorithm() {
	attempt "prepare the verification of $resource" administer net-options --verify-alg=sha256
}

clear_verify_algorithm() {
	{ is_drbd8 && [ "$connection" = StandAlone ]; } || administer net-options --verify-alg=
}

# Makes DRBD copy the blocks that a verification has marked. DRBD 8.4 does so when the monitor has connected it again.
resynchronize_marked_blocks() {
	if is_drbd8; then administer disconnect ${strict:+--force}; else peer_command invalidate-remote --reset-bitmap=no; fi
}

# start_verification FIRST_MIB END_MIB
start_verification() {
	peer_command verify --start="$(($1 * 2048))s" --stop="$(($2 * 2048))s"
}

# host_section HOST ADDRESS INDEX DISK
host_section() {
	family=ipv4 address=$2 node_id=''
	case $2 in *:*) family=ipv6 address="[$2]" ;; esac
	is_drbd8 || node_id=" node-id $3;"
	section="on \"$1\" { address $family $address:$port; disk \"$4\";$node_id }"
}

# configuration_for DISK: sets `configuration`. It starts no process, because every monitor compares it with the file.
#
# A broken link suspends writes for at most ping-int plus ping-timeout, and a hung disk on the peer for ko-count times timeout.
configuration_for() {
	fencing=' fencing resource-and-stonith;'
	if is_drbd8; then
		disk_fencing=$fencing net_fencing='' options='' first_size=''
	else
		disk_fencing='' net_fencing=$fencing options=' auto-promote no;' first_size=''
		[ ! -e "$runtime/first-size" ] || first_size=" size ${size_mib}M;"
	fi
	read -r host_name </proc/sys/kernel/hostname
	host_section "$host_name" "$own_address" "$own_index" "$1"
	own_section=$section
	host_section "$peer" "$peer_address" $((1 - own_index)) /dev/null
	configuration="# Generated by ocf:systole:volume from the parameters of $primitive. Changes are overwritten.
resource $resource {
  device minor $minor;
  meta-disk internal;
  options { on-no-data-accessible io-error;$options }
  disk { on-io-error detach; c-plan-ahead 10; c-fill-target 1M; c-min-rate 10M; c-max-rate 400M;$disk_fencing$first_size }
  net {
    protocol C; cram-hmac-alg sha256; shared-secret \"$secret\";$net_fencing
    timeout 20; ping-int 3; ping-timeout 20; connect-int 3; ko-count 5; max-buffers 8000;
    after-sb-0pri disconnect; after-sb-1pri disconnect; after-sb-2pri disconnect;
  }
  handlers {
    fence-peer \". $runtime/environment; $agent_directory/volume fence-peer\";
    before-resync-source \". $runtime/environment; $agent_directory/volume resync-source\";
    before-resync-target \". $runtime/environment; $agent_directory/volume resync-target\";
  }
  $own_section
  $section
}
"
}

is_configuration_written() {
	written=''
	{ while IFS= read -r line; do written=$written$line$newline; done <"$resource_file"; } 2>/dev/null
	[ "$written" = "$configuration" ]
}

write_configuration() {
	check_secret || return
	(
		umask 077
		printf %s "$configuration" >"$resource_file.new" && mv "$resource_file.new" "$resource_file" &&
			printf 'global { usage-count no; }\ninclude "%s";\n' "$resource_file" >"$runtime/drbd.conf"
	) || refuse $OCF_ERR_GENERIC "cannot write $resource_file"
}

# The kernel starts the handlers with an almost empty environment.
write_handler_environment() {
	printf "export %s='%s'\n" OCF_RESKEY_name "$name" OCF_RESKEY_CRM_meta_on_node "$self" OCF_RESOURCE_INSTANCE "$instance" \
		OCF_RESKEY_copies "$OCF_RESKEY_copies" OCF_RESKEY_minor "$minor" OCF_RESKEY_port "$port" OCF_RESKEY_strict "$strict" \
		PATH "$PATH" HA_RSCTMP "$state_dir" SYSTOLE_SOCKET "$SYSTOLE_SOCKET" SYSTOLE_NODE "$SYSTOLE_NODE" >"$runtime/environment"
}

# A power cut leaves the files behind. If a later volume reused the port or device number, drbdadm would reject both.
remove_stale_configurations() {
	for file in /etc/drbd.d/systole-*.res; do
		other=${file#*/systole-}
		[ -d "$state_dir/volume-${other%.res}" ] || ! grep -qs '^# Generated by ocf:systole:volume' "$file" || rm -f "$file"
	done
}

# Sets `handler_problem` if the kernel would not call the handlers. It starts no process.
find_handler_problem() {
	handler_problem='' helper_setting=/sys/module/drbd/parameters/usermode_helper
	read -r helper 2>/dev/null <$helper_setting || return 0
	[ "${helper##*/}" = drbdadm ] && [ -x "$helper" ] && return
	handler_problem="the kernel does not call DRBD's handlers, because $helper_setting is \"$helper\" instead of the path of drbdadm"
}

check_handlers() {
	find_handler_problem
	[ -z "$handler_problem" ] || refuse $OCF_ERR_INSTALLED "$handler_problem"
}
