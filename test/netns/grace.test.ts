import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { parentOf, processesOfMachine, sendSignal } from '../lab/processes.ts';
import { skipIf } from '../support/needs.ts';
import { root } from '../support/repository.ts';
import { notHere, openCluster } from './cluster.ts';

const nodes = ['n1', 'n2', 'n3'] as const;

/** The monitor of `db` is nearly always running, and `app` on another node has to stop whenever `db` does. */
const configuration = `
primitive power stonith:fence_netns params socket=POWER op monitor interval=60s
primitive db ocf:systole:dummy params delay=1000 op monitor interval=200ms timeout=4s
primitive app ocf:systole:dummy op monitor interval=1s
primitive state ocf:systole:stateful op monitor interval=1s role=Promoted op monitor interval=2s role=Unpromoted
clone states state meta promotable=true notify=true
order app-after-db Mandatory: db app
location db-on-n1 db 100: n1
location app-on-n2 app 100: n2
rsc_defaults resource-stickiness=200
property fencing-enabled=true
`;

/** Freezes every process of a machine, as a hypervisor does. Returns the function that resumes them. */
function pause(lab: Lab, node: string): () => void {
  const frozen = new Set<number>();
  const wrappers = new Set<number>();
  for (let size = -1; size !== frozen.size;) {
    size = frozen.size;
    for (const pid of processesOfMachine(lab.machine(node).pid)) {
      sendSignal(pid, 'SIGSTOP');
      frozen.add(pid);
      wrappers.add(parentOf(pid) ?? pid); // nsenter stops itself when its child stops
    }
  }
  return () => {
    for (const pid of [...frozen, ...wrappers]) sendSignal(pid, 'SIGCONT');
  };
}

const secondsLeft = async (lab: Lab, ask: string): Promise<number> =>
  Number(/fencing grace: (\d+)s left/.exec(await lab.systole(ask, 'status'))?.[1] ?? Number.NaN);

describe('a cluster with a fencing grace period', skipIf(notHere), () => {
  test('restarts nothing when a node or the DC pauses, and does not wait for one that is off', async () => {
    await using cluster = await openCluster(configuration, { settings: { initial_fencing_grace: '600s' } });
    const { lab } = cluster;
    expect(await cluster.runsOn('app')).toBe('n2');
    expect(await lab.systole('n1', 'configure', 'show')).toContain('fencing-grace=10min');
    const since = lab.log.length;

    for (const choose of [() => 'n1', (dc = 'n2') => dc]) {
      const node = choose((await cluster.status()).dc);
      const [other = ''] = nodes.filter((name) => name !== node);
      const resume = pause(lab, node);
      // Longer than the timeout of the monitor that was running.
      await lab.until('status counts the wait down', async () => (await secondsLeft(lab, other)) <= 595, 60_000, 500);
      resume();
      await lab.settled([other, ...nodes]);
    }
    const harm = lab.log
      .slice(since)
      .filter(({ msg }) => /\b(?:start|stop|promote|demote) of|failed|timed out/.test(msg));
    expect(harm.map(({ node, msg }) => `${node}: ${msg}`)).toEqual([]);
    expect(lab.power.log.filter(({ command }) => command === 'reboot' || command === 'off')).toEqual([]);

    await lab.powerOff('n1');
    await cluster.runsOn('db', 'n2', 'n1');
    expect(lab.log.map(({ msg }) => msg)).toContain('n1 is powered off according to power');
  }, 300_000);

  test('with fencing-reaction=stop, the daemon of a node that is cut off from storage exits', async () => {
    await using cluster = await openCluster(
      `primitive san stonith:fence_trial params socket=POWER conduct=FOLDER/san pcmk_host_list="n1 n2 n3" meta provides=unfencing
       property fencing-enabled=true fencing-reaction=stop`,
      {
        agents: [join(root, 'test', 'netns', 'agents')],
        // Like a storage device, it reports success and leaves the power on.
        beforeDaemons: (lab) => writeFile(join(lab.folder, 'san'), 'lies'),
      },
    );
    const { lab } = cluster;
    await lab.settled(nodes);
    const { ended } = lab.daemon('n3');
    await lab.systole('n1', '--force', 'node', 'fence', 'n3');
    expect(await ended).toMatchObject({ code: 100 });
    expect(lab.log.filter((line) => line['event'] === 'node.reset')).toEqual([]);
  }, 300_000);
});
