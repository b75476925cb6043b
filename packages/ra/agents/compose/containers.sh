# shellcheck shell=sh
# Finds the containers of the project. Compose labels each with the project's name and the directory of its first file.
#
# That directory changes when a release link is switched, so the start records it. Without a record, a search also finds a file in
# a subdirectory, and the release that a link pointed to earlier. The name alone is not enough: many projects are called "current".

label=com.docker.compose.project
active_states='^(running|paused|restarting|stopping)$'
# Set by an action that cannot rely on the record.
is_searching=
# "NAME DIRECTORY" for each project that a search has found.
found_projects=
# The same for those about which Compose has been asked, which takes up to a second.
judged_projects=

# has_only_vanished OUTPUT: whether an inspection failed only because containers were removed after they were listed. Logs other errors.
has_only_vanished() {
	printf '%s\n' "$1" | awk -F '\t' '
		NF > 1 || !NF { next }
		tolower($0) ~ /no such (container|object)/ { vanished = 1; next }
		{ print | "cat >&2"; failed = 1 }
		END { exit failed || !vanished }'
}

# Prints a line for each of these containers: ID, state, exit status, restart policy, service, health, start time, project and
# directory. A dash stands for a missing value. Containers of `compose run` are left out.
describe() {
	[ $# -gt 0 ] || return 0
	format='{{.Id}} {{.State.Status}} {{.State.ExitCode}} {{or .HostConfig.RestartPolicy.Name "no"}}'
	for name in service oneoff project project.working_dir; do
		format="$format {{or (index .Config.Labels \"com.docker.compose.$name\") \"-\"}}"
	done
	details=$("$engine" inspect --type container --format "$format	{{json .State}}" "$@" 2>&1) || has_only_vanished "$details" || return 1
	printf '%s\n' "$details" | awk -F '\t' '
		# The order of the keys varies. The quotes within the output of a check are escaped, so that cannot match.
		function value(key, pattern) {
			if (!match($2, "\"" key "\":\"(" pattern ")\"")) return "-"
			return substr($2, RSTART + length(key) + 4, RLENGTH - length(key) - 5)
		}
		NF > 1 && split($1, word, " ") >= 8 && tolower(word[6]) != "true" && !seen[word[1]]++ {
			directory = $1
			for (i = 1; i <= 7; i++) sub(/^[^ ]* /, "", directory)
			# Podman calls a container stopped until it has cleaned up after its exit.
			sub(/^stopped$/, "exited", word[2])
			health = value("Status", "healthy|unhealthy")
			print word[1], word[2], word[3], word[4], word[5], health, value("StartedAt", "[^\"]+"), word[7], directory
		}'
}

# Prints "NAME DIRECTORY" for the containers that Compose itself counts as the project's.
# shellcheck disable=SC2046 # one argument for each ID
projects_of_compose() {
	describe $(compose $((timeout_s / 4 + 1)) ps --all --quiet 2>/dev/null | grep -xE '[0-9a-f]{12,64}') | cut -d ' ' -f 8- | sort -u
}

is_within_project() {
	case $1/ in "$directory"/* | "$real"/*) return 0 ;; *) return 1 ;; esac
}

# Sets `link` to the last symbolic link in the project's path, and `release` to its target. Fails if there is none.
find_link() {
	link=$directory
	while [ ! -L "$link" ]; do
		case $link in /*/*) link=${link%/*} ;; *) return 1 ;; esac
	done
	release=$(readlink -f "$link")
}

# is_other_release RELEASE CANDIDATE: whether two directories side by side are named like releases of one application.
is_other_release() {
	[ "$1" != "$2" ] && [ "${1%/*}" = "${2%/*}" ] || return 1
	case ${1%/*} in */releases) return 0 ;; esac
	[ "$(printf '%s\n' "${1##*/}" "${2##*/}" | sed -E 's/[0-9a-f]{7,}|[0-9]+([.-][0-9]+)*/0/g' | uniq | wc -l)" = 1 ]
}

# was_linked DIRECTORY POLICY STARTED: whether the cluster started this container through the link, before it was switched.
was_linked() {
	candidate=${1#"${release%/*}"/}
	candidate=${release%/*}/${candidate%%/*}
	case $1/ in "$candidate${directory#"$link"}"/*) ;; *) return 1 ;; esac
	is_other_release "$release" "$candidate" || return 1
	[ "$2" = no ] || [ "$engine" = podman ] || return 1
	[ "$(date -d "$3" +%s 2>/dev/null || echo 0)" -le "$(stat -c %Y "$link")" ] || return 1
	# Another resource may run that release.
	! sed -n 's/^project [^ ]* //p' "$state_dir"/compose-*.record 2>/dev/null | grep -qxF -- "$1" || return 1
	for other in "${link%/*}"/*; do
		case ${other##*/} in prev* | old* | last* | rollback*) continue ;; esac
		[ ! -L "$other" ] || [ "$(readlink -f "$other")" != "$candidate" ] || return 1
	done
}

# Adds to `found_projects`. A subdirectory may hold an unrelated project, so Compose is asked about it.
search_projects() {
	release=
	[ ! -e "$state" ] || [ -e "$record" ] || find_link
	listing=$("$engine" ps --all --no-trunc --filter "label=$label" --format '{{.ID}} {{.Labels}}') || return 1
	# shellcheck disable=SC2046 # one argument for each ID
	nearby=$(describe $(printf '%s\n' "$listing" | grep -F -e "$directory/" -e "$real/" ${release:+-e "${release%/*}/"} | cut -d ' ' -f 1)) ||
		return 1
	has_subdirectory=
	while read -r id status _ policy _ _ started name path; do
		case $path in '' | "$directory" | "$real") continue ;; esac
		[ "${project:-$name}" = "$name" ] || continue
		! printf '%s\n' "$(known_projects)" "$judged_projects" | grep -qxF -- "$name $path" || continue
		if is_within_project "$path"; then
			has_subdirectory=yes judged_projects=$(printf '%s\n' "$judged_projects" "$name $path")
		elif [ -n "$release" ] && [ "$status" != exited ] && was_linked "$path" "$policy" "$started"; then
			found_projects=$(printf '%s\n' "$found_projects" "$name $path")
		fi
	done <<END
$nearby
END
	[ -z "$has_subdirectory" ] || found_projects=$(
		printf '%s\n' "$found_projects"
		projects_of_compose | while read -r name path; do ! is_within_project "$path" || printf '%s\n' "$name $path"; done
	)
}

known_projects() {
	printf '%s\n' "$found_projects"
	sed -n 's/^root /- /p; s/^project //p' "$record" 2>/dev/null
}

# Sets `containers` to the output of `describe`, and `active` to the IDs of those that are not stopped. Fails if the engine does
# not respond. Compose records the directory with or without symbolic links, depending on its version and on who ran it.
list_containers() {
	containers='' active='' ids=''
	real=$(readlink -f "$directory") || real=$directory
	[ -z "$is_searching" ] || search_projects || return 1
	any=
	while read -r name path; do
		[ -n "$path" ] || continue
		# A dash selects all projects in the directory, unless the parameter names one.
		case $name:$project:$any in -:*) name=$project any="$any|$path|" ;; *::*"|$path|"*) continue ;; esac
		found=$("$engine" ps --all --quiet --filter "label=$label.working_dir=$path" ${name:+--filter "label=$label=$name"} </dev/null) ||
			return 1
		ids=$ids${found:+ $found}
	done <<END
$({ printf '%s\n' "- $directory" "- $real" && known_projects; } | awk '!seen[$0]++')
END
	# shellcheck disable=SC2086 # a list of IDs
	containers=$(describe $ids) || return 1
	active=$(printf '%s\n' "$containers" | awk -v active="$active_states" '$2 ~ active { print $1 }')
}

# Whether a container from outside the project's present directory is active.
runs_other_release() {
	printf '%s\n' "$containers" | awk -v active="$active_states" '$2 ~ active' | cut -d ' ' -f 9- | {
		while read -r path; do is_within_project "$path" || exit 0; done
		exit 1
	}
}

# Prints "volume PATH" for each writable, local directory that the containers mount. For a volume that the engine has named, as for an
# image's VOLUME line, it prints "anonymous-volume PATH", a tab, and the mount point in the container.
mounted_volumes() {
	ids=$(printf '%s\n' "$containers" | cut -d ' ' -f 1)
	[ -n "$ids" ] || return 0
	format='{{range .Mounts}}{{if .RW}}{{.Type}}	{{or .Name "-"}}	{{or .Source "-"}}	{{.Destination}}{{"\n"}}{{end}}{{end}}'
	# shellcheck disable=SC2086 # a list of IDs
	"$engine" inspect --type container --format "$format" $ids | while IFS='	' read -r type name source target; do
		case $type in
		bind) [ ! -d "$source" ] || printf 'volume %s\n' "$source" ;;
		volume)
			if printf '%s\n' "$name" | grep -qxE '[0-9a-f]{64}'; then
				printf 'anonymous-volume %s\t%s\n' "$source" "$target"
			# A volume with options is stored elsewhere, such as on an NFS server.
			elif [ "$("$engine" volume inspect --format '{{.Driver}} {{len .Options}}' "$name" </dev/null)" = 'local 0' ]; then
				printf 'volume %s\n' "$source"
			fi
			;;
		esac
	done
}
