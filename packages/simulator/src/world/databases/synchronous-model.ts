/** A server with semi-synchronous replication and durable logs. A promotion writes a marker, which begins the new lineage. */
import { termOf } from '@systole/ra/replication/record';
import {
  appended,
  commonDriver,
  confirm,
  contains,
  disconnect,
  lengthOf,
  type Log,
  type ModelServer,
  newProcess,
  prefixOf,
  reach,
  redirect,
  type ServerModel,
} from './server-model.ts';

function setLog(server: ModelServer, log: Log): void {
  server.log = log;
  if (server.process !== undefined)
    Object.assign(server.process, { lineage: log?.lineage ?? '', offset: lengthOf(log) });
}

export const synchronousModel: ServerModel = {
  guarantee: 'synchronous',
  start(server) {
    server.process = newProcess(server.log?.lineage ?? '', lengthOf(server.log));
  },
  write(server, id, { now }) {
    const { process } = server;
    if (process?.isPrimary !== true || now() < process.pausedUntil) return false;
    const entry = appended(server.log, id, process.lineage);
    setLog(server, entry);
    process.waiting = [...process.waiting, entry];
    return true;
  },
  acknowledge({ process }) {
    if (process === undefined) return [];
    const { waiting, gate, replicas } = process;
    const confirmed =
      gate.required === 0 ? Infinity : Math.max(0, ...Object.values(replicas).map(({ offset }) => offset));
    process.waiting = waiting.filter(({ length }) => length > confirmed);
    return waiting.filter(({ length }) => length <= confirmed);
  },
  replicate(primary, standby, limit, { now }) {
    const [source, target] = [primary.process, standby.process];
    if (source?.isPrimary !== true || target === undefined) return;
    if (!source.gate.admitted.includes(standby.node) || !contains(primary.log, standby.log))
      return disconnect(primary, standby);
    setLog(standby, prefixOf(primary.log, lengthOf(standby.log) + limit));
    target.isLinked = true;
    confirm(source, standby, now());
  },
  driver: (server, host) => ({
    ...commonDriver(server, host),
    guarantee: 'synchronous',
    // Nothing was acknowledged in a lineage that was never recorded.
    *position({ record, isSynchronized }) {
      yield* reach(server, host, false);
      let known = server.log;
      while (known !== undefined && termOf(record, known.lineage) === 0) known = known.previous;
      const source = isSynchronized ? 'memory' : 'snapshot';
      return { term: known ? termOf(record, known.lineage) : 0, offset: lengthOf(known ?? server.log), source };
    },
    *checkpoint() {
      yield* reach(server, host, false);
    },
    *promote() {
      (yield* reach(server, host)).isPrimary = true;
      setLog(server, appended(server.log, 0, host.newLineage()));
    },
    *setGate(gate) {
      const process = yield* reach(server, host);
      process.gate = gate;
      process.replicas = Object.fromEntries(
        Object.entries(process.replicas).filter(([node]) => gate.admitted.includes(node)),
      );
      return true;
    },
    *compare(primary) {
      yield* reach(server, host, false);
      const other = host.peer(primary);
      if (other?.process?.isPrimary !== true) return { relation: 'unknown', offset: 0 };
      return { relation: contains(other.log, server.log) ? 'contained' : 'diverged', offset: lengthOf(other.log) };
    },
    *follow(primary, rebuild) {
      redirect(server, host, yield* reach(server, host), primary);
      if (rebuild) setLog(server, undefined);
    },
  }),
};
