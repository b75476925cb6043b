/** A Redis server with an append-only file. An offset counts writes instead of bytes. */
import { type RedisData, redisPosition, redisRelation } from '@systole/ra/replication/redis-position';
import { silenceLimitMs } from '@systole/ra/replication/standbys';
import {
  appended,
  commonDriver,
  confirm,
  lengthOf,
  type ModelServer,
  newProcess,
  prefixOf,
  reach,
  redirect,
  type ServerModel,
  type ServerProcess,
} from './server-model.ts';

const dataOf = ({ log, stored }: ModelServer, { lineage, offset }: ServerProcess): RedisData => ({
  lineage,
  offset,
  keys: lengthOf(log),
  stored: stored && { ...stored, offset: stored.offset + Math.max(0, lengthOf(log) - stored.length) },
});

const canContinue = (source: ServerProcess, { lineage, offset }: ServerProcess): boolean =>
  source.hasBacklog &&
  (lineage === source.lineage
    ? offset <= source.offset
    : lineage === source.former.previous && offset < source.former.previousEnd);

export const redisModel: ServerModel = {
  guarantee: 'asynchronous',
  // The append-only file has neither a replication ID nor an offset.
  start(server, { newLineage }) {
    server.process = newProcess(newLineage(), 0);
  },
  write(server, id, { now }) {
    const { process } = server;
    if (process?.isPrimary !== true || now() < process.pausedUntil) return false;
    if (Object.values(process.replicas).filter(({ at }) => now() - at <= silenceLimitMs).length < process.gate.required)
      return false;
    server.log = appended(server.log, id, '');
    if (process.hasBacklog) process.offset += 1;
    process.waiting = [...process.waiting, server.log];
    return true;
  },
  acknowledge({ process }) {
    const waiting = process?.waiting ?? [];
    if (process !== undefined) process.waiting = [];
    return waiting;
  },
  replicate(primary, standby, limit, { now, newLineage }) {
    const [source, target] = [primary.process, standby.process];
    if (source?.isPrimary !== true || target === undefined) return;
    if (!canContinue(source, target)) {
      // The first replica creates the backlog, with a new ID.
      if (!source.hasBacklog)
        Object.assign(source, { lineage: newLineage(), former: { previous: '', previousEnd: 0 }, hasBacklog: true });
      standby.log = primary.log;
      standby.stored &&= { ...standby.stored, length: Infinity }; // the file is rewritten
      target.offset = source.offset;
    }
    const offset = Math.min(source.offset, target.offset + limit);
    standby.log = prefixOf(primary.log, lengthOf(primary.log) - (source.offset - offset));
    Object.assign(target, { lineage: source.lineage, offset, isLinked: true, hasBacklog: true });
    confirm(source, standby, now());
  },
  driver: (server, host) => ({
    ...commonDriver(server, host),
    guarantee: 'asynchronous',
    *position(provenance) {
      return redisPosition(dataOf(server, yield* reach(server, host, false)), provenance);
    },
    *checkpoint() {
      const { lineage, offset } = yield* reach(server, host, false);
      server.stored = { lineage, offset, keys: lengthOf(server.log), length: lengthOf(server.log) };
    },
    *promote() {
      const process = yield* reach(server, host);
      const former = { previous: process.lineage, previousEnd: process.offset + 1 };
      Object.assign(process, { isPrimary: true, lineage: host.newLineage(), former });
    },
    *setGate(gate) {
      (yield* reach(server, host)).gate = gate;
      return true;
    },
    *compare(primary, provenance) {
      const own = dataOf(server, yield* reach(server, host, false));
      const other = host.peer(primary)?.process;
      const relation = redisRelation(own, provenance, other && { lineage: other.lineage, ...other.former });
      return { relation, offset: other?.offset ?? 0 };
    },
    *follow(primary) {
      redirect(server, host, yield* reach(server, host), primary);
    },
  }),
};
