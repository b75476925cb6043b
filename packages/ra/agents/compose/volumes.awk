# Reads the output of `compose config`, and prints the source of each writable mount that is stored on this node: a path, or the
# name of a volume. Compose 1 prints a mount as SOURCE:TARGET:MODE, and later versions as a mapping. `project` may be empty.

function unquoted(text) {
	gsub(/^["\047]|["\047]$/, "", text)
	return text
}

function finish_mount() {
	if (source != "" && !is_read_only) sources[source] = 1
	source = ""
	is_read_only = 0
}

{ text = $0; sub(/^ *(- )?/, "", text); value = text; sub(/^[a-z_]+: */, "", value); value = unquoted(value) }
/^[^ ]/ { section = $1 }
/^ ? ? ? ?[^ -]/ { finish_mount(); is_in_mounts = section == "services:" && $0 == "    volumes:" }

is_in_mounts && /^ *- / {
	finish_mount()
	if (text !~ /^[a-z_]+:( |$)/ && split(unquoted(text), part, ":") > 1) { source = part[1]; is_read_only = part[3] ~ /(^|,)ro(,|$)/ }
}
is_in_mounts && text ~ /^source: / { source = value }
is_in_mounts && text == "read_only: true" { is_read_only = 1 }

section == "volumes:" && /^  [^ ]/ { volume = $1; gsub(/[:"\047]/, "", volume) }
section == "volumes:" && /^    name: / { names[volume] = value }
section == "volumes:" && /^    driver: / && value != "local" { is_remote[volume] = 1 }
section == "volumes:" && /^      type: / && value ~ /^(nfs|cifs|smb|ceph|glusterfs|tmpfs)/ { is_remote[volume] = 1 }
section == "volumes:" && /^      device: / && value ~ /^\// { devices[volume] = value }

END {
	finish_mount()
	for (source in sources) {
		if (source in is_remote) continue
		if (source in devices) print devices[source]
		else if (source in names) print names[source]
		else print (source ~ /^\// || project == "" ? "" : project "_") source
	}
}
