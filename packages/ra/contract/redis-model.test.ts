/** The simulator's model of Redis and a real server give the same answers to the replication core's driver. */
import { expect, test } from 'vitest';
import { until } from '../../../test/lab/command.ts';
import { skipIf } from '../../../test/support/needs.ts';
import { redisModel } from '../../simulator/src/world/databases/redis-model.ts';
import { blankServer } from '../../simulator/src/world/databases/server-model.ts';
import { memberOf } from '../agents/redis/driver.ts';
import { awaiting, perform } from '../drivers/replication/steps.ts';
import type { Driver, Steps } from '../src/replication/member.ts';
import { parseRecord } from './record-text.ts';
import { a, b, hasRedis, Pair } from './redis-pair.ts';

interface Servers {
  readonly drive: <Result>(node: string, steps: (driver: Driver) => Steps<Result>) => Promise<Result>;
  readonly write: (node: string) => Promise<boolean>;
  readonly catchUp: (primary: string, standby: string) => Promise<void>;
  readonly restart: (node: string) => Promise<void>;
}

let writes = 0;

function modelled(): Servers {
  const [first, second] = [blankServer(a), blankServer(b)];
  const peer = (node: string) => (node === a ? first : second);
  const host = {
    now: () => 0,
    newLineage: () => `id${(writes += 1)}`,
    command: () => awaiting(Promise.resolve()),
    peer,
  };
  for (const server of [first, second]) redisModel.start(server, host);
  return {
    drive: (node, steps) => perform(steps(redisModel.driver(peer(node), host)), new AbortController().signal),
    write: (node) => Promise.resolve(redisModel.write(peer(node), (writes += 1), host)),
    catchUp: (primary, standby) => Promise.resolve(redisModel.replicate(peer(primary), peer(standby), Infinity, host)),
    restart: (node) => Promise.resolve(redisModel.start(peer(node), host)),
  };
}

async function real(): Promise<Servers> {
  // A ping would advance the offset.
  const pair = await Pair.open('appendonly yes\nappendfsync always\nrepl-ping-replica-period 3600\nrepl-timeout 7200');
  for (const node of [a, b]) await pair.must(node, 'start');
  const observe = (node: string) =>
    pair.withServer(node, (server) => server.instance.perform(memberOf(server).driver.observe()));
  return {
    drive: (node, steps) =>
      pair.withServer(node, async (server) => {
        await server.read();
        return await server.instance.perform(steps(memberOf(server).driver));
      }),
    write: async (node) => (await pair.redis(node, 'SET', `key${(writes += 1)}`, '1')) === 'OK',
    catchUp: async (primary, standby) => {
      const isComplete = async (): Promise<boolean> => {
        const [{ offset, replicas }, { link }] = [await observe(primary), await observe(standby)];
        const isSaved = (await pair.redis(standby, 'INFO')).includes('aof_rewrite_in_progress:0');
        return link === 'up' && replicas[0]?.offset === offset && isSaved;
      };
      await until('the replica has everything', isComplete, 60_000, 200);
    },
    restart: async (node) => {
      await pair.crash(node);
      await pair.must(node, 'start');
    },
  };
}

/** Lineages are numbered in the order of their appearance. */
async function history({ drive, write, catchUp, restart }: Servers): Promise<readonly unknown[]> {
  const [lines, lineages]: [unknown[], string[]] = [[], []];
  const look = async (when: string): Promise<void> => {
    for (const node of [a, b]) {
      const { isPrimary, upstream, link, lineage } = await drive(node, (driver) => driver.observe());
      if (!lineages.includes(lineage)) lineages.push(lineage);
      lines.push({ when, node, isPrimary, upstream, link, lineage: lineages.indexOf(lineage) });
    }
  };
  const locate = async (when: string, node: string, other: string, isSynchronized: boolean): Promise<void> => {
    const record = parseRecord(`term=${lineages.length} ids=${lineages.toReversed().join()}`);
    const provenance = { record, isMember: true, isSynchronized };
    const { source } = await drive(node, (driver) => driver.position(provenance));
    lines.push({ when, source, relation: (await drive(node, (driver) => driver.compare(other, provenance))).relation });
  };
  await look('started');
  lines.push(['a replica writes', await write(a)]);
  await drive(a, (driver) => driver.promote());
  lines.push(['a primary writes', await write(a)]);
  await look('promoted');
  await drive(b, (driver) => driver.follow(a, false));
  await catchUp(a, b);
  await look('connected');
  for (const required of [2, 1, 0]) {
    await drive(a, (driver) => driver.setGate({ admitted: [], required }));
    lines.push([`a primary that needs ${required} replicas writes`, await write(a)]);
  }
  await catchUp(a, b);
  const { offset } = await drive(a, (driver) => driver.observe());
  lines.push(['the replica reports the same offset', (await drive(a, (driver) => driver.offsetOf(b))) === offset]);
  await drive(b, (driver) => driver.detach());
  await drive(b, (driver) => driver.promote());
  await look('split');
  await locate('before it has diverged', a, b, true);
  await write(a);
  await locate('after it has diverged', a, b, true);
  await drive(a, (driver) => driver.detach());
  await drive(a, (driver) => driver.follow(b, true));
  await catchUp(b, a);
  await look('rejoined');
  await drive(a, (driver) => driver.checkpoint(true));
  await restart(a);
  await locate('restarted', a, b, false);
  await look('restarted');
  return lines;
}

test('the model behaves like Redis', { ...skipIf(hasRedis.unmet), timeout: 120_000 }, async () => {
  expect(await history(modelled())).toEqual(await history(await real()));
});
