/** The agents for the executor cases, written to a temporary directory. */
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AgentPlaces } from '@systole/ra';
import { metadata } from '../../packages/ra/drivers/systemd/metadata.ts';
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

/** A stand-in for the driver of systemd units, whose units take a moment to start and stop. */
const unitDriver = (state: string): string => `#!/bin/sh
f=${state}/unit-$2
case $1:$2 in
meta-data:*) name=\${2%.service}; cat <<END
${metadata('$name', 'a test')}END
	;;
start:this_is_fake*) exit 5 ;;
start:*) sleep 0.2; : >$f ;;
stop:*) sleep 0.2; rm -f $f ;;
monitor:* | status:*) [ -e $f ] || exit 7 ;;
*) exit 3 ;;
esac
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
  program(join(ocf, 'trial', 'compliant'), compliant(state, 0));
  program(join(ocf, 'trial', 'slow'), compliant(state, 2));
  const own = ownPlaces();
  // This machine may have no systemd, or a real one. `netns/systemd.test.ts` tests the real driver.
  const systemdDriver = join(work, 'systemd-unit');
  program(systemdDriver, unitDriver(state));
  return { ...own, systemdDriver, lsb: [lsb], helpers, ocf: [ocf, ...own.ocf] };
}

/** Installs an agent for one case, and returns its type. */
export function caseAgent(places: AgentPlaces, type: string, script: string, mode: number): string {
  program(join(places.ocf[0] ?? '', 'trial', type), script, mode);
  return type;
}
