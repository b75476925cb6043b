/** The agents for the executor cases, written to a temporary directory. */
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { AgentPlaces } from '@systole/ra';
import { ownPlaces } from '../support/executor.ts';

const lsbDummy = (state: string): string => `#!/bin/sh
f=${state}/lsb-dummy
case $1 in
start) : >$f ;;
stop) rm -f $f ;;
status) [ -e $f ] || exit 3 ;;
*) exit 3 ;;
esac
`;

/** A stand-in for `systemctl` whose units take a moment to start and stop. */
const systemctl = (state: string): string => `#!/bin/sh
verb=$1; shift
while [ "$1" != -- ] && [ -n "$1" ]; do shift; done
unit=$2
f=${state}/unit-$unit
case $verb:$unit in
daemon-reload:*) exit 0 ;;
*:this_is_fake*)
	[ $verb = show ] && printf 'LoadState=not-found\\nActiveState=inactive\\nDescription=\\n' && exit 0
	exit 5 ;;
show:*)
	state=inactive; [ -e $f ] && state=active
	printf 'LoadState=loaded\\nActiveState=%s\\nDescription=a test\\n' $state ;;
start:*) sleep 0.2; : >$f ;;
stop:*) sleep 0.2; rm -f $f ;;
esac
exit 0
`;

/** A compliant OCF agent. With `slow`, every action takes that many seconds and fails if it overlaps with another. */
const compliant = (state: string, slow: number): string => `#!/bin/sh
f=${state}/compliant-$OCF_RESOURCE_INSTANCE
if [ ${slow} -gt 0 ] && [ "$1" != meta-data ]; then
	mkdir $f.busy || exit 1
	sleep ${slow}
	rmdir $f.busy
fi
case $1 in
start) : >$f ;;
stop) rm -f $f ;;
monitor) [ -e $f ] || exit 7 ;;
meta-data) echo '<resource-agent name="c"><parameters/><actions/></resource-agent>' ;;
*) exit 3 ;;
esac
exit 0
`;

function program(path: string, text: string, mode = 0o755): void {
  writeFileSync(path, text);
  chmodSync(path, mode);
}

/** Creates the agent directories under `work`. The system's OCF agents remain available. */
export function testAgents(work: string): AgentPlaces {
  const state = join(work, 'state');
  const [lsb, helpers, ocf] = [join(work, 'init.d'), join(work, 'bin'), join(work, 'resource.d')];
  for (const folder of [state, lsb, helpers, join(ocf, 'trial')]) mkdirSync(folder, { recursive: true });
  program(join(lsb, 'LSBDummy'), lsbDummy(state));
  program(join(lsb, 'compliant'), lsbDummy(state).replace('lsb-dummy', 'lsb-compliant'));
  program(join(helpers, 'systemctl'), systemctl(state));
  program(join(ocf, 'trial', 'compliant'), compliant(state, 0));
  program(join(ocf, 'trial', 'slow'), compliant(state, 2));
  const own = ownPlaces();
  // The systemd driver, patched to use a test directory: this machine may have no systemd, or a real one.
  const systemdDriver = join(work, 'systemd-unit');
  const drivers = dirname(own.systemdDriver);
  for (const name of readdirSync(drivers).filter((one) => one.startsWith('systemd-'))) {
    const text = readFileSync(join(drivers, name), 'utf8');
    program(join(work, name), text.replaceAll('/run/systemd/system', state).replace('${0%/*}/..', dirname(drivers)));
  }
  program(join(helpers, 'systemd-run'), '#!/bin/sh\nexit 0\n');
  return { ...own, systemdDriver, lsb: [lsb], helpers, ocf: [ocf, ...own.ocf] };
}

/** Installs an agent for one case, and returns its type. */
export function caseAgent(places: AgentPlaces, type: string, script: string, mode: number): string {
  program(join(places.ocf[0] ?? '', 'trial', type), script, mode);
  return type;
}
