/**
 * Exercises a witness before it is added. Its vote is not requested until a node fails, so a server that cannot vote
 * would otherwise go unnoticed, while two-node mode no longer applies.
 */
import { randomInt, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { nodeIdOf } from '@systole/kernel';
import { errorText } from '@systole/linux/system/error-text';
import type { DiskAnswer } from '@systole/node';
import { checkNewWitness } from '@systole/quorum';
import type { DaemonConfiguration } from '../../configuration/configuration.ts';
import type { DiskThreadData, DiskThreadRequest } from './disk-thread.ts';
import { type HttpWitnessAddress, HttpWitnessClient } from './http-client.ts';
import { httpWitnessAddress } from './quorum-settings.ts';

type Settings = Pick<DaemonConfiguration, 'quorum' | 'wireName' | 'node' | 'nodes' | 'environment'>;

/** All nodes check at the same time. One whose write conflicts with another's backs off, and tries again this long. */
const conflictsForMs = 10_000;
const backoffMaxMs = 1000;
/** The timeout for a disk, which includes the wait for the node that initializes it. */
const diskTimeoutMs = 10_000;
const diskPollMs = 200;

/** Returns the reason why this node cannot use the witness, if there is one. A disk's contents are not changed. */
export async function witnessProblem(settings: Settings): Promise<string | undefined> {
  const { device } = settings.quorum;
  if (device?.disk !== undefined) return onDisk(device.disk, settings, (ask) => ask({ type: 'check' }));
  const address = device && httpWitnessAddress(device, settings.environment);
  return address && explained(address.url, await httpProblem(address, settings.wireName));
}

/**
 * The first node initializes a witness disk. The others wait until they can read that, which proves that the disk is
 * shared. Returns the reason if that fails.
 */
export async function prepareWitness(settings: Settings): Promise<string | undefined> {
  const { quorum, node, nodes } = settings;
  if (quorum.device?.disk === undefined) return undefined;
  const names = [...new Set([node, ...nodes])].toSorted();
  return onDisk(quorum.device.disk, settings, async (ask) => {
    if (node === names[0]) return ask({ type: 'make', nodes: names.map(nodeIdOf) });
    for (let waitedMs = 0; waitedMs < diskTimeoutMs / 2; waitedMs += diskPollMs) {
      if ((await ask({ type: 'readAll' })) === undefined) return undefined;
      await sleep(diskPollMs);
    }
    return `what ${names[0]} has written does not appear on it; the path must lead to the same shared disk on all nodes`;
  });
}

const explained = (place: string, problem: string | undefined): string | undefined =>
  problem && `cannot use the witness ${place}: ${problem}`;

async function httpProblem(address: HttpWitnessAddress, cluster: string): Promise<string | undefined> {
  const client = new HttpWitnessClient(address);
  const deadline = AbortSignal.timeout(conflictsForMs);
  for (;;) {
    const check = checkNewWitness(cluster, randomUUID());
    let next = check.next();
    while (next.done !== true) next = check.next(await client.request(next.value));
    if (next.value?.kind !== 'conflict' || deadline.aborted) return next.value?.problem;
    await sleep(randomInt(backoffMaxMs));
  }
}

/** Resolves with the reason if the request fails. */
type AskDisk = (request: DiskThreadRequest) => Promise<string | undefined>;

/** The disk is accessed in a thread of its own, because its path may hang. */
async function onDisk(
  path: string,
  { wireName: cluster, node }: Settings,
  use: (ask: AskDisk) => Promise<string | undefined>,
): Promise<string | undefined> {
  const thread = new Worker(new URL('./disk-thread.ts', import.meta.url), {
    name: 'witness',
    workerData: { path, cluster, self: nodeIdOf(node) } satisfies DiskThreadData,
  });
  const signal = AbortSignal.timeout(diskTimeoutMs);
  try {
    const problem = await use(async (request) => {
      thread.postMessage(request);
      const [answer] = (await once(thread, 'message', { signal })) as [DiskAnswer];
      return answer.type === 'failed' ? answer.problem : undefined;
    });
    return explained(path, problem);
  } catch (error) {
    return explained(path, signal.aborted ? `timeout after ${diskTimeoutMs / 1000} s` : errorText(error));
  } finally {
    void thread.terminate();
  }
}
