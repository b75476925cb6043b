/** Each daemon's part of the driven procedures, as `procedure-driver.ts` in `daemon` plays it. */
import type { ServiceSurveyRequest } from '@systole/api';
import { applyChange, diff, procedureOfRun, proceduresIn, withQuorum } from '@systole/cib';
import { interruptedRuns } from '@systole/diagnostics/outcome/interrupted-runs';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { defined } from '@systole/kernel';
import { isDriven } from '@systole/procedures/driven-record';
import type { NodeSurvey, Reply, Request } from '@systole/procedures/driven-requests';
import { Driver, stepOrigin } from '@systole/procedures/driven/driver';
import type { Task } from '@systole/procedures/task';
import { verifiedKinds } from '@systole/services/execution/verified-kinds';
import { type Procedure, runProcedure, sleep } from '../world/daemons/procedure.ts';
import type { Machine } from '../world/machines/machine.ts';
import { Terminal, type TerminalParts } from './terminal.ts';

/** The model of the machines on which a procedure acts outside the cluster's control. */
interface Outside {
  /** Returns the problem, if any. */
  readonly task: (machine: Machine, task: Task) => Procedure<string | undefined>;
  readonly survey: (machine: Machine, request: ServiceSurveyRequest) => NodeSurvey;
}

const DAEMON_TICK_MS = 100;
const QUERY_MS = 50;

export class DrivenProcedures {
  readonly #parts: TerminalParts;
  readonly #outside: Outside;
  #isStarted = false;

  constructor(parts: TerminalParts, outside: Outside) {
    this.#parts = parts;
    this.#outside = outside;
  }

  get unfinished(): string | undefined {
    return this.#parts.daemons.all.flatMap(([, { cib }]) => proceduresIn(cib?.status ?? {})).find(isDriven)?.command;
  }

  /** Runs without driven procedures are spared the ticks. */
  start(): void {
    if (!this.#isStarted) for (const one of this.#parts.machines.all) runProcedure(this.#daemon(one));
    this.#isStarted = true;
  }

  /** A survey reaches the members of the machine's partition. */
  *#fulfil(machine: Machine, request: Request): Procedure<Reply> {
    const { events, daemons, machines } = this.#parts;
    switch (request.type) {
      case 'survey': {
        const members = daemons.of(machine.id)?.daemon.node?.controller.state.members.map(({ name }) => name) ?? [];
        const surveys = machines.all
          .filter(({ id, name, isPaused }) => members.includes(name) && daemons.of(id) !== undefined && !isPaused)
          .map((one) => this.#outside.survey(one, request.survey));
        yield* sleep(events, QUERY_MS);
        return { surveys };
      }
      case 'logs':
        return { logs: [] };
      case 'cleanUp':
        for (const target of request.targets) {
          const cleanUp = { type: 'cleanUp', ...target, isWhole: false } as const;
          if (!(yield* new Terminal(this.#parts, machine.id).request(`cleanup ${target.resource}`, cleanUp))) return {};
        }
        return { isCleaned: true };
      case 'forecast': {
        const cib = daemons.of(machine.id)?.daemon.node?.cib;
        const after = cib && applyChange(cib, request.change);
        if (cib === undefined || after?.ok !== true) return {};
        const runs = interruptedRuns(cib, after.value, { now: machine.wall(), timeZone: 'UTC' });
        return { interrupted: runs.map(({ id }) => id) };
      }
      case 'settle':
        return { settled: settled(request.cib, { now: machine.wall(), timeZone: 'UTC' }) };
    }
  }

  /** Each procedure has a loop of its own, so that a slow request of one does not hold up another. */
  *#daemon(machine: Machine): Procedure {
    const { events, daemons } = this.#parts;
    const driven = new Set<string>();
    for (; ; yield* sleep(events, DAEMON_TICK_MS)) {
      const procedures = proceduresIn(daemons.of(machine.id)?.daemon.node?.cib.status ?? {}).filter(isDriven);
      for (const { runId } of procedures.filter((one) => !driven.has(one.runId))) {
        driven.add(runId);
        runProcedure(this.#drive(machine, runId, () => driven.delete(runId)));
      }
    }
  }

  *#drive(machine: Machine, runId: string, onEnd: () => void): Procedure {
    const { events, daemons } = this.#parts;
    const driver = new Driver(machine.name, verifiedKinds);
    const { number } = daemons.of(machine.id) ?? {};
    for (; ; yield* sleep(events, DAEMON_TICK_MS)) {
      const running = daemons.of(machine.id);
      const node = running?.number === number ? running?.daemon.node : undefined;
      const procedure = node && procedureOfRun(node.cib.status, runId);
      if (node === undefined || procedure === undefined) return onEnd();
      const { quorum, isAgreed } = node.controller.state;
      if (machine.isPaused || quorum !== 'held' || !isAgreed) continue;
      const cib = withQuorum(node.cib, true);
      const remaining = node.isClusterIdle ? [] : node.remainingActions;
      const present = { now: machine.wall(), timeZone: 'UTC' };
      const next = driver.next({ cib, present, remaining, addressOf: (name) => name }, runId);
      if (next === undefined) continue;
      const { key } = next;
      if ('task' in next)
        driver.report({ key, ...defined({ problem: yield* this.#outside.task(machine, next.task) }) });
      else if ('request' in next) driver.report({ key, reply: yield* this.#fulfil(machine, next.request) });
      else {
        const command = `${procedure.command}: ${procedureOfRun(next.cib.status, runId)?.step ?? 'released'}`;
        const origin = stepOrigin(procedure, verifiedKinds) ?? ({ type: 'other' } as const);
        const request = { type: 'change', change: diff(cib, next.cib), user: 'root', command, origin } as const;
        yield* new Terminal(this.#parts, machine.id).request(command, request);
      }
    }
  }
}
