# Reads the output of `compose config`, and prints the source of each writable mount that is stored on this node: a path, or the
# name of a volume. Compose 1 prints a mount as SOURCE:TARGET:MODE, and later versions as a mapping. `project` may be empty.

function unquoted(text) {
	if (text ~ /^\047/) gsub(/\047\047/, "\047", text)
	gsub(/^["\047]|["\047]$/, "", text)
	# Compose escapes a dollar sign, so that its output can be read again.
	gsub(/\$\$/, "$", text)
	return text
}

function finish_mount() {
	if (source != "" && !is_read_only) sources[source] = 1
	source = ""
	is_read_only = 0
}

function read_line(line,    text, value, part) {
	text = line
	sub(/^ *(- )?/, "", text)
	value = text
	sub(/^[a-z_]+: */, "", value)
	value = unquoted(value)
	if (line ~ /^[^ ]/) section = line
	if (line ~ /^ ? ? ? ?[^ -]/) {
		finish_mount()
		is_in_mounts = section == "services:" && line == "    volumes:"
	}
	if (is_in_mounts) {
		if (line ~ /^ *- /) {
			finish_mount()
			if (text !~ /^[a-z_]+:( |$)/ && split(unquoted(text), part, ":") > 1) { source = part[1]; is_read_only = part[3] ~ /(^|,)ro(,|$)/ }
		}
		if (text ~ /^source: /) source = value
		if (text == "read_only: true") is_read_only = 1
	} else if (section == "volumes:") {
		if (line ~ /^  [^ ]/) { volume = text; sub(/:.*/, "", volume); volume = unquoted(volume) }
		if (line ~ /^    name: /) names[volume] = value
		if (line ~ /^    driver: / && value != "local") is_remote[volume] = 1
		if (line ~ /^      type: / && value ~ /^(nfs|cifs|smb|ceph|glusterfs|tmpfs)/) is_remote[volume] = 1
		if (line ~ /^      device: / && value ~ /^\//) devices[volume] = value
	}
}

# YAML folds a long value at its spaces, and indents the rest further than the key or dash that the value belongs to.
{ match($0, /^ */); indent = RLENGTH }
pending != "" && pending !~ /:$/ && indent > owner { pending = pending " " substr($0, indent + 1); next }
{ read_line(pending); pending = $0; owner = indent + ($0 ~ /^ *- [^ \/]+:( |$)/ ? 2 : 0) }

END {
	read_line(pending)
	finish_mount()
	for (source in sources) {
		if (source in is_remote) continue
		if (source in devices) print devices[source]
		else if (source in names) print names[source]
		else print (source ~ /^\// || project == "" ? "" : project "_") source
	}
}
