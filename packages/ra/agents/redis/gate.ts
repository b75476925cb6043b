/** Redis's gate: it refuses writes without `min-replicas-to-write` replicas. The agent alone decides that setting. */
import { silenceLimitMs } from '../../src/replication/standbys.ts';
import type { RedisServer } from './server.ts';

/** In the order in which they are set. */
const settingsFor = ({ settings }: RedisServer, required: number): ReadonlyMap<string, string> =>
  new Map([
    ['min-replicas-max-lag', String(silenceLimitMs / 1000)],
    ['min-replicas-to-write', String(Math.max(required, settings.isStrict ? 1 : 0))],
  ]);

/** Returns false if the server refuses the settings. */
export async function setGate(server: RedisServer, required: number): Promise<boolean> {
  for (const [name, value] of settingsFor(server, required)) {
    const reply = await server.send(['CONFIG', 'SET', name, value]);
    if (reply.type === 'error') return false;
    if (reply.type !== 'answer') throw new Error(await server.describe(reply));
  }
  server.instance.marks.set('gate', String(required));
  return true;
}

/** If a client or the parameter `strict` has changed the gate, the core sets it again, as it does after an interrupted change. */
export async function verifyGate(server: RedisServer): Promise<void> {
  const { marks } = server.instance;
  const { type, text } = await server.send(['CONFIG', 'GET', 'min-replicas-*']);
  const actual = new Map(text.matchAll(/(min-replicas-[\w-]+),(\d+)/gu).map(([, name, value]) => [name, value]));
  if (type !== 'answer' || actual.size === 0) return;
  const wanted = settingsFor(server, Number(marks.get('gate') ?? 0));
  const isOpen = [actual, wanted].every((one) => one.get('min-replicas-to-write') === '0');
  if (!isOpen && [...wanted].some(([name, value]) => actual.get(name) !== value)) marks.set('changing', '');
}
