/** The node `b` with `ocf:systole:redis`, and files in place of the server's replies. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { until } from '../../../test/lab/command.ts';
import { redisAgent } from '../agents/redis/agent.ts';
import type { Connect, Reply } from '../agents/redis/connection.ts';
import { fakeDaemon } from '../contract/fake-daemon.ts';
import { reasonLine } from '../src/resident.ts';
import { callAgent } from './call-agent.ts';

/** The file HOST.COMMAND has one of these, an error that begins with a hyphen, or an answer. Without it, the answer is OK. */
export const [silent, closed, exits, computes] = ['(silent)', '(closed)', '(exits)', '(computes)'];

function cpuTicks(pid: number | undefined): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ');
  return Number(fields[13]) + Number(fields[14]);
}

async function replyOf(text: string, server: ChildProcess): Promise<Reply> {
  if (text === exits) server.kill();
  if (text === computes) {
    const before = cpuTicks(server.pid);
    await until('the server has computed', () => cpuTicks(server.pid) > before + 10, 20_000);
  }
  if (text.startsWith('(')) return { type: text === silent || text === computes ? 'silent' : 'closed', text: '' };
  return text.startsWith('-') ? { type: 'error', text: text.slice(1) } : { type: 'answer', text };
}

type Files = Readonly<Record<string, string>>;
export type Node = Awaited<ReturnType<typeof open>>;

export const info = (fields: object) =>
  Object.entries(fields)
    .map(([name, value]) => `${name}:${value}\r\n`)
    .join('');
export const fullId = (id: string) => id + '0'.repeat(32);
export const replica = { role: 'slave', master_host: '127.0.0.1', master_link_status: 'down', db0: 'keys=1,expires=0' };

/** `server` stands for the server's process, and prints a line when it is ready. */
export async function open(files: Files, server = 'echo; exec sleep 600') {
  const work = mkdtempSync(join(tmpdir(), 'systole-redis-'));
  const socket = fakeDaemon(work, 'b', ['a', 'b', 'c']);
  const child = spawn('sh', ['-c', server], { stdio: ['ignore', 'pipe', 'ignore'] });
  onTestFinished(() => {
    child.kill('SIGKILL');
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
    'redis.conf': `dir ${work}/data`,
    'data/dump.rdb': 'own data',
    'run/redis-db/pid': `${child.pid} ${started}`,
    record: 'term=2 offset=100 in-sync=a,b ids=new,old',
    ...files,
  };
  for (const [path, text] of Object.entries(all)) write(path, text);
  const read = (path: string) =>
    existsSync(join(work, path)) ? readFileSync(join(work, path), 'utf8').trim() : undefined;
  const connect: Connect = ({ host }) => ({
    close: () => undefined,
    send: (command) => {
      appendFileSync(join(work, 'commands'), `${command.join(' ')}\n`);
      return replyOf(read(`${host}.${command[0]}`) ?? 'OK', child);
    },
  });
  const act = async (action: string, meta: Files = {}, parameters: Files = {}) => {
    const variables = Object.entries({ on_node: 'b', clone_max: '3', ...meta });
    const environment = {
      PATH: `${work}:/usr/bin:/bin`,
      HA_RSCTMP: join(work, 'run'),
      SYSTOLE_STATE: join(work, 'state'),
      SYSTOLE_SOCKET: socket,
      OCF_RESOURCE_INSTANCE: 'db',
      OCF_RESKEY_config: join(work, 'redis.conf'),
      OCF_RESKEY_user: userInfo().username,
      ...Object.fromEntries(Object.entries(parameters).map(([name, value]) => [`OCF_RESKEY_${name}`, value])),
      ...Object.fromEntries(variables.map(([name, value]) => [`OCF_RESKEY_CRM_meta_${name}`, value])),
    };
    const timeoutMs = Number(meta['timeout'] ?? 20_000);
    const answer = await callAgent(redisAgent(connect), { args: [action], environment, timeoutMs });
    return { status: answer.code, stderr: [...answer.log, reasonLine(answer)].join('\n') };
  };
  return { work, socket, write, read, act, signal: async () => (await exited)[1] };
}
