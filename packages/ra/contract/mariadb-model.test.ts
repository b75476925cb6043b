/** The simulator's model of a synchronous server and a real MariaDB give the same answers to the replication core's driver. */
import { expect, test } from 'vitest';
import { until } from '../../../test/lab/command.ts';
import { skipIf } from '../../../test/support/needs.ts';
import { blankServer } from '../../simulator/src/world/databases/server-model.ts';
import { synchronousModel as model } from '../../simulator/src/world/databases/synchronous-model.ts';
import { memberOf } from '../agents/mariadb/driver.ts';
import { awaiting, perform } from '../drivers/replication/steps.ts';
import type { Driver, Steps } from '../src/replication/member.ts';
import { parseRecord } from './record-text.ts';
import { a, b, hasMariadb, Servers, timeoutMs } from './mariadb-servers.ts';

type Outcome = 'refused' | 'waiting' | 'acknowledged';

interface Pair {
  readonly drive: <Result>(node: string, steps: (driver: Driver) => Steps<Result>) => Promise<Result>;
  /** Without a standby that is connected. */
  readonly write: (node: string) => Promise<Outcome>;
  /** Returns whether the standby could connect. */
  readonly catchUp: (primary: string, standby: string) => Promise<boolean>;
  /** Whether the last write that waited has been acknowledged. It must have ended. */
  readonly isAcknowledged: (node: string) => Promise<boolean>;
  readonly restart: (node: string) => Promise<void>;
}

/** Both servers have the marker of a first promotion, and the commits of its monitors, as after a copy. */
async function modelled(offset: number): Promise<Pair> {
  let count = 0;
  const [first, second] = [blankServer(a), blankServer(b)];
  const peer = (node: string) => (node === a ? first : second);
  const host = {
    now: () => 0,
    newLineage: () => `id${(count += 1)}`,
    command: () => awaiting(Promise.resolve()),
    peer,
  };
  const drive: Pair['drive'] = (node, steps) =>
    perform(steps(model.driver(peer(node), host)), new AbortController().signal);
  model.start(first, host);
  await drive(a, (driver) => driver.promote());
  for (let written = 1; written < offset; written += 1) model.write(first, (count += 1), host);
  second.log = first.log;
  for (const server of [first, second]) model.start(server, host);
  return {
    drive,
    write(node) {
      if (!model.write(peer(node), (count += 1), host)) return Promise.resolve('refused');
      return Promise.resolve(model.acknowledge(peer(node)).length > 0 ? 'acknowledged' : 'waiting');
    },
    catchUp(primary, standby) {
      model.replicate(peer(primary), peer(standby), Infinity, host);
      return Promise.resolve(peer(standby).process?.isLinked === true);
    },
    isAcknowledged: (node) => Promise.resolve(model.acknowledge(peer(node)).length > 0),
    restart: (node) => Promise.resolve(model.start(peer(node), host)),
  };
}

async function real(): Promise<Pair> {
  const servers = await Servers.replicating([a, b]);
  await servers.must(a, 'demote');
  await servers.act(b, 'monitor');
  const drive: Pair['drive'] = (node, steps) =>
    servers.withServer(node, (server) => server.instance.perform(steps(memberOf(server).driver)));
  let last = Promise.resolve<Outcome>('refused');
  return {
    drive,
    write(node) {
      let outcome: Outcome | undefined;
      last = servers.insert(node).then(
        () => (outcome = 'acknowledged'),
        () => (outcome = 'refused'),
      );
      const isWaiting = async () =>
        (await servers.sql(node, 'SHOW PROCESSLIST')).some((row) => /semi-sync ACK/u.test(row['State'] ?? ''));
      return until('the write ends or waits', async () => outcome ?? ((await isWaiting()) && 'waiting'), timeoutMs);
    },
    async catchUp(primary, standby) {
      const position = (node: string) => servers.withServer(node, ({ local }) => local.value('@@gtid_binlog_pos'));
      const result = async () => {
        const [status] = await servers.sql(standby, 'SHOW SLAVE STATUS');
        if (status?.['Last_IO_Errno'] !== '0') return 'refused';
        return (
          status['Slave_IO_Running'] === 'Yes' && (await position(standby)) === (await position(primary)) && 'connected'
        );
      };
      return (await until('the standby has everything, or is refused', result, timeoutMs)) === 'connected';
    },
    isAcknowledged: async () => (await last) === 'acknowledged',
    async restart(node) {
      await servers.crash(node);
      // Without a primary's announcement, the agent leaves the server detached.
      await servers.must(node, 'start');
      await servers.monitorUntil([node], 'it has started', () => servers.attribute('db-position', node) !== 'loading');
    },
  };
}

/** Lineages are numbered in the order of their appearance. */
async function history({ drive, write, catchUp, isAcknowledged, restart }: Pair): Promise<readonly unknown[]> {
  const [lines, lineages]: [unknown[], string[]] = [[], []];
  const look = async (when: string): Promise<void> => {
    for (const node of [a, b]) {
      const { replicas, lineage, isPrimary, upstream, link, offset } = await drive(node, (driver) => driver.observe());
      if (!lineages.includes(lineage)) lineages.push(lineage);
      const confirmed = replicas.map((one) => [one.node, one.offset]);
      lines.push({ when, node, isPrimary, upstream, link, offset, confirmed, lineage: lineages.indexOf(lineage) });
    }
  };
  const provenance = (terms: number) => {
    const record = parseRecord(`term=${terms} ids=${lineages.slice(0, terms).toReversed().join()}`);
    return { record, isMember: true, isSynchronized: false };
  };
  const compare = async (when: string, node: string, other: string): Promise<void> => {
    const { relation, offset } = await drive(node, (driver) => driver.compare(other, provenance(lineages.length)));
    lines.push({ when, relation, offset });
  };
  const gate = (node: string, required: number, ...admitted: readonly string[]) =>
    drive(node, (driver) => driver.setGate({ admitted, required }));
  const follow = async (standby: string, primary: string): Promise<void> => {
    await compare('before it follows', standby, primary);
    await drive(standby, (driver) => driver.follow(primary, false));
    lines.push(['it connects', await catchUp(primary, standby)]);
  };

  await look('detached');
  await compare('without a primary', b, a);
  lines.push(['a standby writes', await write(a)]);
  await drive(a, (driver) => driver.promote());
  await gate(a, 0);
  lines.push(['a primary writes alone', await write(a)]);
  await gate(a, 1);
  lines.push(['a primary needs a standby', await write(a)]);
  await follow(b, a);
  await gate(a, 1, b);
  await follow(b, a);
  lines.push(['a voter acknowledges', await isAcknowledged(a), await drive(a, (driver) => driver.offsetOf(b))]);
  await look('connected');
  await gate(a, 1);
  lines.push(['a former voter is connected', await write(a)]);
  await gate(a, 0);
  lines.push(['the gate opens', await isAcknowledged(a)]);
  await gate(a, 1);
  lines.push(['it closes', await write(a)]);
  for (const node of [a, b]) await drive(node, (driver) => driver.detach());
  lines.push(['a demotion acknowledges', await isAcknowledged(a)]);
  await restart(a);
  await drive(b, (driver) => driver.promote());
  await look('failed over');
  for (const node of [a, b])
    for (const terms of [2, 3])
      lines.push([node, terms, await drive(node, (driver) => driver.position(provenance(terms)))]);
  await compare('diverged', a, b);
  return lines;
}

test('the model behaves like MariaDB', { ...skipIf(hasMariadb.unmet), timeout: 240_000 }, async () => {
  const servers = await real();
  const { offset } = await servers.drive(a, (driver) => driver.observe());
  expect(await history(await modelled(offset))).toEqual(await history(servers));
});
