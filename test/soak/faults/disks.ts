/** State disks that are slow, hung, full or read-only. */
import { FILLER, STATE_MEGABYTES, STATE_MOUNT } from '../rig/disks.ts';
import type { SoakNode } from '../rig/node.ts';
import { within } from '../timeout.ts';
import type { FaultKind } from './fault.ts';
import { stopGracefully } from './machines.ts';

/** A generous estimate of the consecutive flushes in one failover. */
const FLUSHES_PER_RECOVERY = 10;

/** Makes ext4 detect an error, on which it remounts itself read-only even while files are open for writing. */
const triggerError = `device=$(findmnt -no SOURCE ${STATE_MOUNT}) && echo soak >/sys/fs/ext4/\${device#/dev/}/trigger_fs_error`;

/** Returns the error output, or undefined if the script succeeded or the machine lost power meanwhile. */
async function runScript({ machine }: SoakNode, script: string): Promise<string | undefined> {
  if (!machine.isOn) return undefined;
  const { pid } = machine;
  const { code, stderr } = await machine.tryRun(['sh', '-c', script]);
  return code !== 0 && machine.isOn && machine.pid === pid ? stderr : undefined;
}

export const diskFaults: readonly FaultKind[] = [
  {
    name: 'slow-disk',
    weight: 4,
    role: 'degradation',
    inject: async ({ allow, node, hold, random, report }) => {
      const latencyMs = random.between(300, 5000);
      report.log(`${node.name} DISK completes writes every ${latencyMs} ms`);
      allow.diskDegrades(node.name);
      allow.recoverySlowsBy(FLUSHES_PER_RECOVERY * latencyMs);
      const end = hold();
      for (let hasEnded = false; !hasEnded;)
        await node.disks.device.frozenDuring(async () => (hasEnded = await within(latencyMs, end)));
    },
  },
  {
    name: 'hung-disk',
    weight: 2,
    role: 'degradation',
    inject: ({ allow, node, hold }) => {
      allow.diskDegrades(node.name);
      return node.disks.device.frozenDuring(hold);
    },
  },
  {
    name: 'full-disk',
    weight: 2,
    role: 'degradation',
    inject: async ({ allow, node, hold }) => {
      allow.diskDegrades(node.name);
      // Both commands end with ENOSPC. If the disk is read-only as well, the next boot removes the file.
      await runScript(node, `fallocate -l ${STATE_MEGABYTES}M ${FILLER}; cat /dev/zero >>${FILLER}`);
      await hold(1000);
      await runScript(node, `rm -f ${FILLER}`);
    },
  },
  {
    name: 'read-only-disk',
    weight: 1,
    role: 'degradation',
    inject: async (context) => {
      const { allow, node, hold } = context;
      allow.diskDegrades(node.name);
      const problem = await runScript(node, triggerError);
      if (problem !== undefined) throw new Error(`cannot make the disk of ${node.name} read-only: ${problem}`);
      await hold();
      // Only a reboot repairs it.
      await stopGracefully(context);
      allow.nodeFails(node.name);
      await node.powerOff();
      await node.powerOn();
    },
  },
];
