/** A fault for a pair of servers on the replication core: the CIB that prevails is from before the last failover. */
import { sleep } from '../../lab/command.ts';
import type { Fault } from '../faults.ts';
import { holdsWithin } from '../wait.ts';
import { expectWrites, turn, whileDead } from './steps.ts';

/** Longer than Redis may lose in a failover. */
const aloneMs = 20_000;
const bootMs = 90_000;

export const overrideQuorum: Fault = {
  name: 'quorum forced on the former primary',
  async inject(scene) {
    const { cluster, setup, active, standby, falseClaim } = scene;
    const prints = (node: string, script: string, pattern: RegExp): Promise<boolean> =>
      holdsWithin(bootMs, async () => pattern.test((await cluster.trySh(node, script)).stdout), 1000);
    await whileDead(scene, [active], async () => {
      await expectWrites(scene, 'after the failover');
      await sleep(aloneMs);
      await turn(scene, 'off', [standby]);
    });
    await whileDead(scene, [standby], async () => {
      await prints(active, 'systole status', /quorum proceed/u);
      await cluster.sh(active, 'systole --force quorum force');
      if (
        !(await prints(active, 'systole status', new RegExp(`waiting for ${standby}, which may have newer data`, 'u')))
      )
        falseClaim(`${active} does not wait for ${standby}`);
      // Without --force, it only shows the consequences.
      const { stdout, stderr } = await cluster.trySh(
        active,
        `sleep 3; systole service promote ${setup.resource} ${active} </dev/null`,
      );
      if (!(stdout + stderr).includes('was last current at'))
        falseClaim(`the age of the data is not shown: ${stdout}${stderr}`);
    });
    if (!(await prints(active, 'systole status', new RegExp(`${standby} \\(primary\\)`, 'u'))))
      falseClaim(`${standby} has the newest data, but was not promoted`);
  },
};
