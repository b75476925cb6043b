/** A waiting move begins as soon as a replica is reported to be in sync, so its promotion score must be set by then. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { fullId, info, open, replica } from './redis-node.ts';

/** Keeps each attribute in the file NAME@NODE. */
const attributeTool = `#!/bin/sh
cd "\${0%/*}"; node=$OCF_RESKEY_CRM_meta_on_node
while [ $# != 0 ]; do
  case $1 in -n) name=$2;; -t) node=cluster;; --promotion=*) name=score;; -U | -v) value=$2;; -A | -G | -D) mode=$1;; esac; shift
done
case $mode in
-A) for file in "$name"@*; do [ ! -e "$file" ] || echo "name=\\"$name\\" host=\\"\${file#*@}\\" value=\\"$(cat "$file")\\""; done;;
-G) cat "$name@$node" 2>/dev/null || echo none;;
-D) rm -f "$name@$node";;
*) printf %s "$value" >"$name@$node";;
esac`;

/** Records the score that is set when the report is sent. */
const reporter = `${attributeTool}
[ "$name=$value" != replication-db=in-sync ] || cat score@b >score-at-report`;

test.for([
  ['starts', 'start', {}],
  ['has caught up', 'monitor', { state: 'unpromoted', 'state.published': 'catching-up' }],
] as const)('a stateful replica that %s has its score before it reports', async ([, action, files]) => {
  const node = await open({ ...files, attrd_updater: reporter, crm_attribute: attributeTool });
  const env = {
    PATH: `${node.work}:/usr/bin:/bin`,
    HA_RSCTMP: join(node.work, 'run'),
    SYSTOLE_SOCKET: node.socket,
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
    'db-position@a': '2 100 memory',
    'run/redis-db/synchronized': '',
    'run/redis-db/expected': '2',
    'score@b': '-INFINITY',
    '127.0.0.1.INFO': info({ ...replica, master_replid: fullId('new'), master_repl_offset: 100 }),
  });
  await node.act('monitor');
  expect(node.read('changes')).toContain('score=100\nreplication-db=in-sync');
});
