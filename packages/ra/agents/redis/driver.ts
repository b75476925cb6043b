/** The replication core's driver for Redis and Valkey. */
import { messageOf } from '../../drivers/replication/instance.ts';
import { awaiting } from '../../drivers/replication/steps.ts';
import type { Driver, Member, Steps } from '../../src/replication/member.ts';
import { type RedisData, redisPosition, redisRelation } from '../../src/replication/redis-position.ts';
import { keepFiles, storedPosition, storePosition } from './files.ts';
import { setGate } from './gate.ts';
import { nowhere } from './info.ts';
import { replicateFrom } from './link.ts';
import { isInfo, type RedisServer } from './server.ts';

/** How long a server waits for the primary's history. Without it, the server's data is kept. */
const compareMs = 1000;
/** How long a switchover waits for a replica's own report, while writes are paused. */
const offsetMs = 250;

function driverOf(server: RedisServer): Driver {
  const order = (...command: readonly string[]): Steps => awaiting(server.order(...command));

  function* data(): Steps<RedisData> {
    const { info } = server;
    if (info === undefined) throw new Error('the server has not been observed');
    return { ...info, stored: yield* awaiting(storedPosition(server, info)) };
  }

  return {
    guarantee: 'asynchronous',
    *observe() {
      const result = yield* awaiting(server.readPromptly());
      if (isInfo(result)) return result;
      throw new Error(yield* awaiting(server.describe(result)));
    },
    *position(provenance) {
      return redisPosition(yield* data(), provenance);
    },
    checkpoint: (isDurable) => awaiting(storePosition(server, isDurable)),
    detach: () => order('REPLICAOF', ...nowhere),
    *promote() {
      // After a forced promotion, even an erased data set is the current one.
      if (server.info?.hasBacklog === false) server.instance.marks.delete('backlog');
      yield* order('REPLICAOF', 'NO', 'ONE');
    },
    *pauseWrites(limitMs) {
      // The replicas will be asked for their offsets. Clients should not wait for those TLS handshakes.
      yield* awaiting(Promise.all((server.info?.replicas ?? []).map(({ node }) => server.readOn(node, offsetMs))));
      yield* order('CLIENT', 'PAUSE', String(limitMs), 'WRITE');
    },
    resumeWrites: () => order('CLIENT', 'UNPAUSE'),
    setGate: ({ required }) => awaiting(setGate(server, required)),
    *offsetOf(node) {
      const other = yield* awaiting(server.readOn(node, offsetMs));
      return other?.lineage === server.info?.lineage && other?.isLoading === false ? other.offset : undefined;
    },
    *compare(primary, provenance) {
      const own = yield* data();
      const other = own.keys === 0 ? undefined : yield* awaiting(server.readOn(primary, compareMs));
      return { relation: redisRelation(own, provenance, other), offset: other?.offset ?? 0 };
    },
    keep: (kind, primary) => awaiting(keepFiles(server, kind, primary).then(() => undefined, messageOf)),
    // Redis decides by itself whether it needs a full copy.
    follow: (primary) => awaiting(replicateFrom(server, primary)),
    // A promotion gives it a lineage that the primary does not know. In a transaction, no client can write meanwhile.
    *disownHistory() {
      for (const command of [['MULTI'], ['REPLICAOF', 'NO', 'ONE'], ['REPLICAOF', ...nowhere], ['EXEC']])
        yield* order(...command);
    },
    explain: (problem, primary) => awaiting(problem === 'save' ? server.saveFailure() : server.linkFailure(primary)),
  };
}

export const memberOf = (server: RedisServer): Member => server.instance.member(driverOf(server), server.settings);
