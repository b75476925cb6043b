/** Situations of simulated MariaDB servers that several tests begin with. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect } from 'vitest';
import type { Comparison } from '../src/replication/member.ts';
import { tendPrimary } from '../src/replication/primary.ts';
import { parseRecord } from '../contract/record-text.ts';
import { tendStandby } from '../src/replication/standby.ts';
import { lineage, MariadbNodes } from './mariadb-node.ts';

/** `a` is the primary, and the standbys are in sync. */
export async function replicating(...standbys: readonly string[]): Promise<MariadbNodes> {
  const nodes = new MariadbNodes();
  Object.assign(nodes.server('a'), { id: lineage, isReadOnly: false });
  nodes.set('run-a/mariadb-db/promoted', '');
  await nodes.act('a', tendPrimary);
  for (const node of standbys) {
    await nodes.act(node, tendStandby);
    nodes.server('a').connect(`systole_replica_${node}`);
  }
  for (let round = 0; round < 3; round += 1) await nodes.act('a', tendPrimary);
  expect(parseRecord(nodes.record).members).toEqual(['a', ...standbys]);
  return nodes;
}

export function lose(nodes: MariadbNodes, node: string): void {
  nodes.servers.delete(node);
  for (const name of ['db-position', 'replication-db']) rmSync(`${nodes.work}/${name}@${node}`, { force: true });
}

export const compare = (nodes: MariadbNodes, node: string): Promise<Comparison> =>
  nodes.act(node, ({ driver }, _observed, { record }) =>
    driver.compare('a', { record, isMember: true, isSynchronized: false }),
  );

export function createFiles(directory: string, files: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(`${directory}/${path}`), { recursive: true });
    writeFileSync(`${directory}/${path}`, text);
  }
}

/** The server's process ends, but its files stay. */
export function restart(nodes: MariadbNodes, node: string): void {
  nodes.server(node).threads.clear();
  for (const mark of ['synchronized', 'following', 'threads', 'target'])
    rmSync(`${nodes.work}/run-${node}/mariadb-db/${mark}`, { force: true });
}
