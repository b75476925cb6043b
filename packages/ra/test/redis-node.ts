/** The node `b` with `ocf:systole:redis`, and a script in place of `redis-cli`. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { attributeTool, nodesTool } from '../contract/redis-pair.ts';

const agent = join(import.meta.dirname, '../agents/redis/redis');

/** Runs the script HOST.COMMAND if there is one, and otherwise answers OK. */
const client = `#!/bin/sh
cd "\${0%/*}"; host=$3; shift 5; echo "$*" >>commands
if [ -e "$host.$1" ]; then . "./$host.$1"; else echo OK; fi`;

type Files = Readonly<Record<string, string>>;
export type Node = Awaited<ReturnType<typeof open>>;

export const info = (fields: object) =>
  `printf '${Object.entries(fields)
    .map(([name, value]) => `${name}:${value}\\r\\n`)
    .join('')}'`;
export const fullId = (id: string) => id + '0'.repeat(32);
export const replica = { role: 'slave', master_host: '127.0.0.1', master_link_status: 'down', db0: 'keys=1,expires=0' };

/** `server` stands for the server's process, and prints a line when it is ready. */
export async function open(files: Files, server = 'echo; exec sleep 600') {
  const work = mkdtempSync(join(tmpdir(), 'systole-redis-'));
  const daemon = createServer().listen(join(work, 'socket'));
  const child = spawn('sh', ['-c', server], { stdio: ['ignore', 'pipe', 'ignore'] });
  onTestFinished(() => {
    child.kill('SIGKILL');
    daemon.close();
    rmSync(work, { recursive: true });
  });
  const exited = once(child, 'exit');
  await once(child.stdout, 'data');
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(work, path)), { recursive: true });
    writeFileSync(join(work, path), `${text}\n`, { mode: 0o755 });
  };
  const started = readFileSync(`/proc/${child.pid}/stat`, 'utf8').split(') ')[1]?.split(' ')[19];
  const all = {
    'redis-cli': client,
    attrd_updater: attributeTool,
    crm_attribute: attributeTool,
    crm_mon: nodesTool(['a', 'b', 'c']),
    'corosync-quorumtool': '#!/bin/sh\necho Flags: 2Node Quorate',
    'redis.conf': `dir ${work}/data`,
    'data/dump.rdb': 'own data',
    'run/redis-db/pid': `${child.pid} ${started}`,
    'systole_db_REPL_INFO@cluster': 'term=2 offset=100 in-sync=a,b ids=new,old',
    ...files,
  };
  for (const [path, text] of Object.entries(all)) write(path, text);
  const read = (path: string) =>
    existsSync(join(work, path)) ? readFileSync(join(work, path), 'utf8').trim() : undefined;
  const act = (action: string, meta = {}, parameters: Files = {}) => {
    const variables = Object.entries({ on_node: 'b', clone_max: '3', ...meta });
    const env = {
      PATH: `${work}:/usr/bin:/bin`,
      SERVER: String(child.pid),
      HA_RSCTMP: join(work, 'run'),
      SYSTOLE_SOCKET: join(work, 'socket'),
      OCF_RESOURCE_INSTANCE: 'db',
      OCF_RESKEY_config: join(work, 'redis.conf'),
      OCF_RESKEY_user: userInfo().username,
      ...Object.fromEntries(Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value])),
      ...Object.fromEntries(variables.map(([name, value]) => [`OCF_RESKEY_CRM_meta_${name}`, value])),
    };
    return spawnSync(agent, [action], { env, encoding: 'utf8' });
  };
  return { work, write, read, act, signal: async () => (await exited)[1] };
}
