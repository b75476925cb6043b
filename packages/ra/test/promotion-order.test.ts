/** A waiting move begins as soon as a replica is reported to be in sync, so its promotion score must be set by then. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { attributeTool } from '../contract/redis-pair.ts';
import { fullId, info, open, replica } from './redis-node.ts';

/** Records the score that is set when the report is sent. */
const reporter = `${attributeTool}
[ "$name=$value" != replication-db=in-sync ] || cat score@b >score-at-report`;

test.for([
  ['starts', 'start', {}],
  ['has caught up', 'monitor', { state: 'unpromoted', 'state.published': 'catching-up' }],
] as const)('a stateful replica that %s has its score before it reports', async ([, action, files]) => {
  const node = await open({ ...files, attrd_updater: reporter });
  const env = {
    PATH: `${node.work}:/usr/bin:/bin`,
    HA_RSCTMP: join(node.work, 'run'),
    SYSTOLE_SOCKET: join(node.work, 'socket'),
    OCF_RESOURCE_INSTANCE: 'db',
    OCF_RESKEY_state: join(node.work, 'state'),
    OCF_RESKEY_CRM_meta_on_node: 'b',
    OCF_RESKEY_CRM_meta_interval: '1000',
  };
  expect(spawnSync(join(import.meta.dirname, '../agents/stateful/stateful'), [action], { env }).status).toBe(0);
  expect(node.read('score-at-report')).toBe('5');
});

test('a Redis replica that wins an election has its score before it reports', async () => {
  const node = await open({
    attrd_updater: reporter,
    'db-position@a': '2 100 memory',
    'run/redis-db/synchronized': '',
    'run/redis-db/expected': '2',
    'score@b': '-INFINITY',
    '127.0.0.1.INFO': info({ ...replica, master_replid: fullId('new'), master_repl_offset: 100 }),
  });
  node.act('monitor');
  expect(node.read('score-at-report')).toBe('100');
});
