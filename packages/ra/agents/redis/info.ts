/** Parses the reply to `INFO`. Releases add lines and fields anywhere, so unknown ones are ignored. */
import type { Server } from '../../src/replication/member.ts';
import type { RedisHistory } from '../../src/replication/redis-position.ts';
import type { Replica } from '../../src/replication/standbys.ts';

export interface Info extends Server, RedisHistory {
  readonly keys: number;
  /** It has one from its first replication until a full copy begins to replace its data. */
  readonly hasBacklog: boolean;
  /** How many it has begun to send, to all replicas. */
  readonly fullCopies: number;
  /** The address to which it connects. `upstream` is that node's name. */
  readonly upstreamHost: string | undefined;
  readonly upstreamPort: number;
  readonly aof: {
    readonly isEnabled: boolean;
    readonly isRewriting: boolean;
    readonly hasWriteError: boolean;
    readonly hasRewriteError: boolean;
    readonly bytes: number;
    readonly baseBytes: number;
  };
}

/** An idle primary sends a ping every 10 s. */
const silentLinkS = 11;
/** A replication ID is abbreviated by this many of its 40 digits. */
const omittedDigits = 32;
/** A replica of a port on which nothing can listen is read-only, and keeps its data. */
export const nowhere = ['127.0.0.1', '0'] as const;

const fieldsOf = (list: string): ReadonlyMap<string, string> =>
  new Map(list.matchAll(/([^,=]+)=([^,]*)/gu).map(([, name = '', value = '']) => [name, value]));

const numberIn = (text: string | undefined): number | undefined =>
  /^\d+$/u.test(text ?? '') ? Number(text) : undefined;

/** A node's last connection is its newest. */
function replicasIn(lists: readonly ReadonlyMap<string, string>[], port: number): readonly Replica[] {
  const byNode = new Map<string, Replica>();
  for (const fields of lists) {
    const [node, offset, lagS] = [fields.get('ip'), numberIn(fields.get('offset')), numberIn(fields.get('lag'))];
    const isStreaming = fields.get('state') === 'online' && numberIn(fields.get('port')) === port;
    if (isStreaming && node !== undefined && offset !== undefined && lagS !== undefined)
      byNode.set(node, { node, offset, silentMs: lagS * 1000 });
  }
  return [...byNode.values()];
}

/** Undefined if the text names no role. Only replicas that listen on `port` belong to the same database. */
export function parseInfo(text: string, port: number): Info | undefined {
  const lines = new Map(text.matchAll(/^(\w+):(.*)$/gmu).map(([, name = '', value = '']) => [name, value]));
  if (!lines.has('role')) return undefined;
  const number = (name: string): number => numberIn(lines.get(name)) ?? 0;
  const hasFailed = (name: string): boolean => (lines.get(name) ?? 'ok') !== 'ok';
  const lists = (pattern: RegExp): readonly ReadonlyMap<string, string>[] =>
    [...lines].filter(([name]) => pattern.test(name)).map(([, list]) => fieldsOf(list));
  const upstream =
    lines.get('master_host') === nowhere[0] && number('master_port') === 0 ? undefined : lines.get('master_host');
  const isLinked = lines.get('master_link_status') === 'up';
  return {
    isPrimary: lines.get('role') === 'master',
    isLoading: number('loading') !== 0,
    isCopying: number('master_sync_in_progress') !== 0,
    cannotSave: hasFailed('rdb_last_bgsave_status') || hasFailed('aof_last_write_status'),
    upstream,
    upstreamHost: upstream,
    upstreamPort: number('master_port'),
    link: isLinked ? (number('master_last_io_seconds_ago') > silentLinkS ? 'silent' : 'up') : 'down',
    lineage: lines.get('master_replid')?.slice(0, -omittedDigits) ?? '',
    offset: number('master_repl_offset'),
    previous: lines.get('master_replid2')?.slice(0, -omittedDigits) ?? '',
    previousEnd: number('second_repl_offset'),
    replicas: replicasIn(lists(/^slave\d+$/u), port),
    keys: lists(/^db\d+$/u).reduce((sum, fields) => sum + (numberIn(fields.get('keys')) ?? 0), 0),
    fullCopies: number('sync_full'),
    hasBacklog: number('repl_backlog_active') !== 0,
    aof: {
      isEnabled: number('aof_enabled') !== 0,
      isRewriting: number('aof_rewrite_in_progress') + number('aof_rewrite_scheduled') !== 0,
      hasWriteError: hasFailed('aof_last_write_status'),
      hasRewriteError: hasFailed('aof_last_bgrewrite_status'),
      bytes: number('aof_current_size'),
      baseBytes: number('aof_base_size'),
    },
  };
}
