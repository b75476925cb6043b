/** Assembles the executor of a remote node or bundle replica from its saved state, and runs it. */
import type { Server } from 'node:net';
import type { AgentPlaces } from '@systole/ra';
import { RemoteNode } from '@systole/remote/remote-node';
import { kernelEvents } from '@systole/linux/native/kernel-events';
import { nativeLaunch } from '@systole/linux/native/launch';
import { PreviousRun } from '@systole/linux/processes/previous-run';
import { readSecrets } from '@systole/linux/processes/secrets';
import { RecordStore } from '../storage/record-store.ts';
import { fileVersion, firstExisting } from '@systole/linux/system/bounded-files';
import { hasRebooted, rememberBoot } from '@systole/linux/system/boot';
import { systemClock } from '@systole/linux/system/clock';
import type { Logger } from '@systole/linux/system/log';
import { resetMachine } from '@systole/linux/system/machine-reset';
import { onStopRequest } from '@systole/linux/system/stop-request';
import { serveAgents } from './agent-socket.ts';
import { Executor } from './executor.ts';
import type { RemoteSettings } from './remote-file.ts';
import { TermRecord } from './term-record.ts';

interface ExecutorSetup {
  readonly settings: Pick<RemoteSettings, 'node' | 'state' | 'run' | 'socket' | 'onLost' | 'lostAfterMs'>;
  readonly places: AgentPlaces;
  readonly log: Logger;
  /** Starts accepting connections from members. */
  readonly listen: (executor: Executor) => Promise<Server>;
}

/** Resolves after SIGTERM or SIGINT. Rejects if an invariant is violated. */
export async function runExecutor({ settings, places, log, listen }: ExecutorSetup): Promise<void> {
  const store = await RecordStore.open(settings.state, (text) => log.error({ event: 'record.damaged' }, text));
  const previousRun = new PreviousRun(settings.run);
  const { resources, survivors, problems } = previousRun.read();
  for (const problem of problems) log.warn({ event: 'record.damaged' }, problem);
  const hasBooted = hasRebooted(settings.run);
  const term = new TermRecord({ store, run: settings.run, log });
  const record = await term.load(hasBooted);
  rememberBoot(settings.run);
  const launch = await nativeLaunch();
  const { calls: events } = await kernelEvents();

  const remote = new RemoteNode({
    node: settings.node,
    lrm: {
      places,
      probesAtOnce: 8,
      firstExisting,
      fileVersion,
      wallClock: systemClock.wall,
    },
    record,
    resources,
    survivors,
    hasRebooted: hasBooted,
    onLost: settings.onLost,
    lostAfterMs: settings.lostAfterMs,
    now: systemClock.now(),
  });
  const executor = new Executor({
    remote,
    clock: systemClock,
    log,
    previousRun,
    readSecrets,
    helpers: places.helpers,
    launch,
    kernelEvents: events,
    save: (obeyed) => term.save(obeyed),
    resetSelf: (reason) => {
      log.fatal({ event: 'node.reset' }, `resetting this machine: ${reason}`);
      const problem = resetMachine('reset');
      if (problem !== undefined) log.fatal({ event: 'node.reset' }, problem);
    },
  });
  const failed = executor.run();
  const agents = await serveAgents(settings.socket, async (body) => {
    const answer = await executor.ask(body);
    return typeof answer === 'string' ? answer : undefined;
  });
  const server = await listen(executor);
  await Promise.race([new Promise(onStopRequest), failed]);
  server.close();
  agents.close();
  executor.close();
  log.info({ event: 'remote.stopped' }, 'the executor has stopped; services on this machine keep running');
}
