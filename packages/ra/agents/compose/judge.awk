# Judges a Compose project by its containers, in the format of `describe` in containers.sh.
#
# `lasting` lists the services that must never exit, `now` is the uptime in seconds, and `on_unhealthy` is the agent's parameter.
# RECORD in the environment has these lines:
#   root DIRECTORY           The project's directory at the start, without symbolic links
#   project NAME DIRECTORY   The labels of the containers that the cluster runs
#   replicas SERVICE COUNT   How many of the service's containers have not finished
#   ignored ID               A container that the start has left alone
#   healthy ID               A container that has passed its own health check
#   retry SERVICE            The service has a restart policy
#   starting UNTIL SINCE     The policies apply until UNTIL, unless the project has been stable since SINCE for `stable_s`
#
# Prints the verdict (ok, starting, degraded or failed) with its reason, then the IDs of the containers concerned, and then the new record.

function fail(id, text) {
	if (failure == "") { failure = text; failed_id = id }
}

function add(line) {
	if (!(line in written)) { written[line] = 1; lines[++line_count] = line }
}

BEGIN {
	stable_s = 10
	for (i = split(lasting, names); i > 0; i--) is_lasting[names[i]] = 1
	count = split(ENVIRON["RECORD"], recorded, "\n")
	for (i = 1; i <= count; i++) {
		split(recorded[i], word, " ")
		if (word[1] == "replicas") expected[word[2]] = word[3]
		else if (word[1] == "starting") { until = word[2]; since = word[3] }
		else if (word[1] != "") add(recorded[i])
		if (word[1] == "project") has_baseline = 1
	}
}

NF > 0 && !(("ignored " $1) in written) {
	rows[++row_count] = $0
	project = $0
	for (i = 1; i <= 7; i++) sub(/^[^ ]* /, "", project)
	projects[row_count] = "project " project
	if ($2 ~ /^(running|paused|restarting|stopping)$/ || (!has_baseline && until != "")) { add("project " project); is_recorded = 1 }
}

END {
	for (row = 1; row <= row_count; row++) {
		# The stopped containers of another release do not count.
		if ((has_baseline || is_recorded) && !(projects[row] in written)) continue
		split(rows[row], word, " ")
		id = word[1]; state = word[2]; status = word[3]; service = word[5]; health = word[6]
		last_id[service] = id
		has_finished = state == "exited" && status == 0
		has_crashed = state == "restarting" || (state == "exited" && status != 0 && (status <= 128 || status > 192))
		what = "service " service (state == "exited" ? " exited with status " status : " is " state)
		if (state == "running") {
			running[service]++
			if (health == "healthy") add("healthy " id)
			if (health == "unhealthy" && ("healthy " id) in written) {
				what = "service " service " has become unhealthy"
				if (on_unhealthy == "fail") fail(id, what)
				else { warning = what; warned_id = id }
			}
			# A check that has never passed may itself be broken, and a restart would not fix it.
			else if (health == "unhealthy") { warning = "service " service " has not passed its container's health check yet [code=check-failing]"; warned_id = id }
		} else if (has_finished && !(service in is_lasting)) {
			finished[service]++
		} else if (now < until + 0 && ("retry " service) in written && has_crashed) {
			running[service]++
			retrying = what " while the project is starting, and is restarted"
			if (state == "exited") restarts = restarts (restarts == "" ? "" : " ") id
		} else if (!has_finished) {
			fail(id, what)
		}
	}
	for (i = 1; i in names; i++) if (!running[names[i]]) fail(last_id[names[i]], "service " names[i] " is not running")
	for (service in expected) {
		if (running[service] + finished[service] < expected[service] + 0 && (short == "" || service < short)) short = service
	}
	if (short != "") fail("", "service " short " has " (running[short] + 0) " of its " expected[short] " containers running")

	if (retrying != "") since = now
	if (failure != "") print "failed " failure "\n" failed_id
	else if (retrying != "") print "starting " retrying "\n" restarts
	else if (warning != "") print "degraded " warning "\n" warned_id
	else print "ok\n"

	for (i = 1; i <= line_count; i++) print lines[i]
	if (now < until + 0 && now - since < stable_s) print "starting " until " " since
	if (!has_baseline) for (service in running) expected[service] = running[service]
	# A job that has finished may be removed.
	if (failure == "") for (service in expected) if (running[service] < expected[service] + 0) expected[service] = running[service]
	sorted = "sort"
	fflush()
	for (service in expected) if (expected[service] > 0) print "replicas " service " " expected[service] | sorted
	close(sorted)
}
